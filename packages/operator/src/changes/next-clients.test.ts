import { dirname, join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { KEY_VALUE, KeyValue } from "@destiny/core/key-value/key-value";
import { withState } from "@destiny/core/service/interface/with-state";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { withNames } from "@destiny/node/genesis/client-names";
import { isClientChange, policyTestOf } from "@destiny/node/genesis/client-policy";
import { decodeDescription, encodeDescription } from "@destiny/node/genesis/description";
import { parseGenesis } from "@destiny/node/genesis/read-genesis";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { exportOf } from "@destiny/testkit/node/exported-epoch";
import { expect, test } from "vitest";
import { termsAfter } from "../export/restore.ts";
import { readSubmitterKey, submitterSeed } from "./cluster-folder.ts";
import { draftNext } from "./draft.ts";
import { withGateways } from "./gateway-keys.ts";
import { isInForce } from "./intent.ts";
import { type ClientsIntent, removedClientsOf } from "./next-clients.ts";
import { propose } from "./plan.ts";
import { describeClientChanges } from "./review/client-difference.ts";
import { describeDifference } from "./review/difference.ts";
import type { Survey } from "./survey.ts";

const idOf = (fill: number): string => publicKeyOf(new Uint8Array(32).fill(fill));
const ALICE = idOf(1);
const BOB = idOf(2);
const CAROL = idOf(3);
const RULES = [
  { clients: [ALICE, BOB], read: ["public/"], write: [] },
  { clients: [BOB], read: [], write: [""] },
];
const listed = await makeSurvey({ replicas: 3, admission: [ALICE, BOB], access: RULES });
const open = await makeSurvey({ replicas: 3 });
const OWN = publicKeyOf(submitterSeed(listed));
const gateways = listed.current.replicas.map(({ gatewayKey }) => gatewayKey);

const add = (...clients: string[]): ClientsIntent => ({ type: "add-clients", clients });
const only = (...clients: string[]): ClientsIntent => ({ type: "add-clients", clients, only: true });
const remove = (...clients: string[]): ClientsIntent => ({ type: "remove-clients", clients });
const draft = (survey: Survey, change: ClientsIntent) => draftNext(survey, { type: "clients", change });
const after = (survey: Survey, change: ClientsIntent): Survey => surveyAfter(survey, draft(survey, change));
const holds = ({ epochs, current }: Survey, change: ClientsIntent): boolean =>
  isInForce(epochs, current, { type: "clients", change });

function shown(survey: Survey, change: ClientsIntent): string[] {
  const next = draft(survey, change);
  expect(decodeDescription(encodeDescription(next))).toEqual(next);
  expect([holds(survey, change), holds(surveyAfter(survey, next), change)]).toEqual([false, true]);
  const [, ...lines] = describeDifference(survey.current, propose(survey, next, {}));
  return lines.map((line) => line.trim());
}

test("administrators see each key that is added or removed, and the rights that go with it", () => {
  expect(shown(listed, add(CAROL, CAROL, ALICE, ...gateways))).toEqual([`client ${CAROL} is added`]);
  expect(shown(listed, remove(BOB))).toEqual([
    `client ${BOB} is removed`,
    `access rules: client ${BOB} loses read "public/", write "" (all keys)`,
  ]);
  expect(shown(listed, only(BOB, CAROL))).toEqual([
    `client ${CAROL} is added`,
    `client ${OWN} is removed`,
    `client ${ALICE} is removed`,
    `access rules: client ${ALICE} loses read "public/"`,
  ]);
});

test("administrators see each right that a client gains or loses", () => {
  const rules = [
    { clients: [ALICE, present(gateways[1], "a gateway")], read: ["public/"], write: [] },
    { clients: ["anyone"], read: [], write: ["inbox/"] },
  ];
  expect(shown(listed, { type: "access", rules })).toEqual([
    'access rules: the gateway of replica 1 gains read "public/"',
    'access rules: anyone gains write "inbox/"',
    `access rules: client ${BOB} loses read "public/", write "" (all keys)`,
  ]);
  expect(shown(listed, { type: "access", rules: undefined })).toEqual([
    expect.stringMatching(/^WARNING.*dropped/),
  ]);
  expect(shown(open, { type: "access", rules: RULES })[0]).toContain("whatever they do not grant is denied");
  expect(shown(listed, { type: "access", rules: RULES.toReversed() })).toEqual([
    expect.stringContaining("grant the same"),
  ]);
  const reordered = RULES.map((rule) => ({ ...rule, clients: rule.clients.toReversed() }));
  expect(holds(listed, { type: "access", rules: reordered })).toBe(true);
});

test("a cluster that admits anyone excludes keys, admits them again, and switches to a list", async () => {
  expect(holds(open, add(BOB))).toBe(true);
  expect(shown(open, remove(BOB))).toEqual([`client ${BOB} is removed`]);
  const closed = after(open, remove(BOB));
  expect(shown(closed, add(BOB))).toEqual([`client ${BOB} is added`]);
  expect(draft(closed, add(BOB)).admission).toEqual({ type: "anyone" });
  const replaced = draftNext(closed, { type: "replace", member: 0, card: await makeCard(open, "db7") });
  expect(replaced.admission).toEqual({ type: "anyone", removed: [BOB] });
  expect(shown(closed, only(ALICE))).toEqual([
    "the cluster admits only listed keys, in place of anyone: all other keys are removed",
    ...[0, 1, 2].map((member) => `the gateway of replica ${member} is added to the list`),
    `client ${ALICE} is added to the list`,
  ]);
});

test("a cluster that opens to anyone keeps out the keys that were removed", () => {
  const without = after(listed, remove(BOB));
  expect(removedClientsOf(without.epochs, without.current)).toEqual([BOB]);
  expect(shown(without, { type: "admit-anyone" })).toEqual([
    "WARNING: the cluster admits anyone, in place of a list of keys",
    `client ${BOB} stays removed`,
  ]);
});

test.each<[string, Survey, ClientsIntent]>([
  ["is not on the cluster's list", listed, remove(BOB, CAROL)],
  ["gateway of replica 1: give that replica new keys", listed, remove(present(gateways[1], "a gateway"))],
  ["gateway of replica 0", open, remove(present(open.current.replicas[0], "a member").gatewayKey)],
  ["no client would be left", listed, remove(ALICE, BOB, OWN)],
  ["no client would be left", listed, only(...gateways)],
  ["no access rule would be left", listed, remove(ALICE, BOB)],
  ["first run destiny clients add", after(listed, remove(BOB)), { type: "access", rules: RULES }],
  ["first run destiny clients add", after(open, remove(BOB)), { type: "access", rules: RULES }],
])("a change is refused with a remedy: %s", (words, survey, change) => {
  expect(() => draft(survey, change)).toThrow(words);
});

test("a gateway's key can submit a change, and a removed key is not used for that", () => {
  const seed = readSubmitterKey(join(dirname(listed.clientFile), "replica-1"));
  expect(publicKeyOf(submitterSeed(listed, seed))).toBe(gateways[1]);
  expect(publicKeyOf(submitterSeed(after(open, remove(BOB)), new Uint8Array(32).fill(2)))).not.toBe(BOB);
});

test("a restored cluster has the clients of the exported epoch", async () => {
  const restored = async ({ current }: Survey) =>
    (await makeCluster(await termsAfter(exportOf(current), {}, () => undefined))).genesis;
  expect((await restored(after(open, remove(BOB)))).admission).toEqual({ type: "anyone", removed: [BOB] });
  const { admission, access } = await restored(after(after(listed, remove(BOB)), add(CAROL)));
  const clients = admission.type === "list" ? admission.clients : [];
  expect([ALICE, BOB, CAROL].map((key) => clients.includes(key))).toEqual([true, false, true]);
  expect(access).toEqual([{ ...RULES[0], clients: [ALICE] }]);
});

test("a program with one store for all epochs has the rules of each epoch", () => {
  const versions = new ServiceVersions(new KeyValue(), { log: () => undefined });
  expect(versions.open(listed.current).mayReadEvents).toBeDefined();
  expect(
    versions.open(after(listed, { type: "access", rules: undefined }).current).mayReadEvents,
  ).toBeUndefined();
});

test("a replica whose service cannot take access rules is not ready for them", () => {
  const store = new KeyValue();
  const versions = new ServiceVersions(withState(store, store.state), {
    log: () => undefined,
    assumed: KEY_VALUE,
  });
  versions.open(open.current);
  expect(versions.readiness(draft(open, add(BOB)))).toBeNull();
  expect(versions.readiness(draft(open, { type: "access", rules: RULES }))).toContain(
    "only for the built-in",
  );
});

const addAs = (key: string, name: string): ClientsIntent => ({
  type: "add-clients",
  clients: [key],
  names: { [key]: name },
});
const named = after(listed, addAs(ALICE, "acme"));

test("a change of names shows administrators each name, and whether it exists already", () => {
  expect(shown(named, addAs(CAROL, "acme"))).toEqual([
    `client ${CAROL} "acme" is added`,
    `client ${CAROL} gets the existing name "acme"`,
  ]);
  expect(shown(named, addAs(ALICE, "birch"))).toEqual([
    `client ${ALICE} loses the name "acme"`,
    `client ${ALICE} gets the new name "birch"`,
  ]);
  expect(shown(open, addAs(BOB, "birch"))).toEqual([`client ${BOB} gets the new name "birch"`]);
});

test("a change of names alone is a change of clients, which needs no particular member", () => {
  expect(isClientChange(listed.current, named.current)).toBe(true);
});

test("a key keeps its name through other changes, its removal and a restore, until the name is dropped", async () => {
  for (const change of [add(ALICE, CAROL), only(BOB), remove(ALICE), { type: "admit-anyone" } as const])
    expect(draft(named, change).admission.names).toEqual({ [ALICE]: "acme" });
  const removed = after(named, remove(ALICE));
  const terms = await termsAfter(
    exportOf(removed.current),
    { admission: [BOB], clientNames: { [BOB]: "acme" } },
    () => undefined,
  );
  expect(terms.clientNames).toEqual({ [ALICE]: "acme", [BOB]: "acme" });
  const drop = { type: "remove-clients", clients: [ALICE], dropsNames: true } as const;
  expect(shown(removed, drop)).toEqual([`client ${ALICE} loses the name "acme"`]);
  expect(draft(removed, drop).admission).not.toHaveProperty("names");
});

test("a member's new gateway key gets the name of its former one", () => {
  const old = present(gateways[0], "a gateway");
  const { current } = after(listed, addAs(old, "acme"));
  const replicas = current.replicas.map((each) => (each.id === 0 ? { ...each, gatewayKey: CAROL } : each));
  expect(withGateways(current, { ...current, replicas }).admission.names).toEqual({
    [old]: "acme",
    [CAROL]: "acme",
  });
});

test.each([
  ["admits anyone", open],
  ["admits anyone later", listed],
])("a replaced gateway key that has a name is refused by a cluster that %s", (_, survey) => {
  const old = present(survey.current.replicas[0], "a replica").gatewayKey;
  const before = after(survey, addAs(old, "acme"));
  const next = draft(before, add(BOB));
  const replicas = next.replicas.map((each) => (each.id === 0 ? { ...each, gatewayKey: CAROL } : each));
  const replaced = surveyAfter(before, withGateways(before.current, { ...next, replicas }));
  const { admission } = survey === open ? replaced.current : draft(replaced, { type: "admit-anyone" });
  expect([old, CAROL].map(policyTestOf(admission))).toEqual([false, true]);
});

test("a restored cluster that admits anyone refuses the named keys of old gateways and removed clients", async () => {
  const old = present(open.current.replicas[0], "a replica").gatewayKey;
  const removedAfter = async ({ current }: Survey) =>
    (await termsAfter(exportOf(current), { admission: "anyone" }, () => undefined)).removedClients;
  expect(await removedAfter(after(open, addAs(old, "acme")))).toEqual([old]);
  expect(await removedAfter(after(named, remove(ALICE)))).toEqual([ALICE]);
});

test("a misleading name is refused in a draft, and shown with a warning in an edited change", () => {
  expect(() => draft(named, addAs(BOB, "Acme"))).toThrow('"acme" and "Acme" look alike');
  const admission = withNames(listed.current.admission, { [BOB]: "acme\u202e" });
  expect(describeClientChanges(listed.current, { ...listed.current, admission })).toEqual([
    expect.stringContaining("WARNING: the name"),
    `client ${BOB} gets the new name "acme\\u202e"`,
  ]);
});

test("a description is refused with an id as a name", () => {
  const admission = withNames(listed.current.admission, { [BOB]: ALICE });
  expect(() => parseGenesis({ ...listed.current, admission })).toThrow("must not look like the id");
});
