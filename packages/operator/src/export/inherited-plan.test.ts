import { newClusterParameters } from "@destiny/core/parameters";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { exportOf } from "@destiny/testkit/node/exported-epoch";
import { expect, test } from "vitest";
import { termsAfter } from "./restore.ts";
import type { RestoreDecisions } from "./restore-decisions.ts";

const idOf = (digit: number): string => digit.toString(16).padStart(64, "0");
const [CLIENT, STOLEN, AUDITOR, ISSUER, ADA, BOB] = [idOf(1), idOf(2), idOf(3), idOf(4), idOf(5), idOf(6)];
const { current: old } = await makeSurvey({
  name: "shop",
  protocol: "dqsbft",
  replicas: 6,
  schemes: { commits: "multisig", replies: "multisig" },
  admission: [CLIENT, STOLEN],
  issuers: { acme: ISSUER },
  history: { readers: "auditors", auditors: [AUDITOR] },
  access: [{ clients: [CLIENT, STOLEN], read: [""], write: [] }],
  administrators: { keys: [ADA, BOB], threshold: 2 },
  parameters: {
    slowReplicas: 1,
    suspicionDelay: 7_000_000,
    quotaBytes: 2 ** 33,
    shares: { [CLIENT]: 2 ** 20 },
  },
});
const terms = (from: ReturnType<typeof exportOf>, chosen: RestoreDecisions = {}) =>
  termsAfter(from, chosen, () => undefined);
const withLater = (changes: Partial<Genesis>) => exportOf(old, { ...old, epoch: 1, ...changes });
const knowing = (later: object) => ({ ...exportOf(old), later: { ...exportOf(old).later, ...later } });

test("a restored cluster differs from the exported one only in the keys that it generates", async () => {
  const settingsOf = ({ replicas, schemes, admission, ...rest }: Genesis) => ({
    ...rest,
    size: replicas.length,
    kinds: Object.values(schemes).map((scheme) => scheme?.kind),
    admission: { ...admission, clients: "clients" in admission && admission.clients.slice(-2) },
  });
  const { genesis } = await makeCluster(await terms(exportOf(old)));
  expect(settingsOf(genesis)).toEqual(settingsOf(old));
});

test("an export without a quota does not get the default one, which its data may exceed", async () => {
  const { quotaBytes: _, ...parameters } = old.parameters;
  const { genesis } = await makeCluster(await terms(exportOf({ ...old, parameters })));
  expect(genesis.parameters).toEqual(parameters);
});

test("an option replaces its own setting, and what cannot go with it", async () => {
  const plan = await terms(exportOf(old), {
    protocol: "dqpbft",
    replicas: 10,
    parameters: { quotaBytes: 2 ** 34 },
  });
  const { genesis } = await makeCluster({ ...plan, schemes: { commits: "list", replies: "list" } });
  const { checkpointPeriod } = newClusterParameters(10);
  expect(genesis.parameters).toMatchObject({
    slowReplicas: 0,
    checkpointPeriod,
    suspicionDelay: 7_000_000,
    quotaBytes: 2 ** 34,
  });
});

test.each([
  ["a later client.json", { newest: 1 }],
  ["a handover that cannot be used", { unused: { path: "epochs/1", why: "it is damaged" } }],
])("after %s, the operator decides about the keys", async (_, later) => {
  const from = knowing(later);
  await expect(terms(from)).rejects.toThrow(/--keep-keys.*--drop-keys/);
  await expect(terms(from, { admission: "anyone" })).rejects.toThrow("--keep-keys");
  expect(await terms(from, { keepKeys: true })).toMatchObject({
    admission: expect.arrayContaining([STOLEN]),
    issuers: { acme: ISSUER },
  });
  const listed = JSON.stringify(await terms(from, { admission: [CLIENT] }), (name, value) =>
    name === "removedClients" ? undefined : value,
  );
  expect([CLIENT, STOLEN, AUDITOR, ISSUER].filter((key) => listed.includes(key))).toEqual([CLIENT]);
});

test("dropped keys leave a cluster that admits nobody else, also if the export admitted anyone", async () => {
  const open = exportOf({
    ...old,
    access: undefined,
    admission: { type: "anyone", issuers: { acme: ISSUER } },
  });
  const { admission, issuers, history } = await terms(open, { dropKeys: true });
  expect([admission, issuers, history?.auditors]).toEqual([[], {}, []]);
});

test("a client.json from before the export says nothing about later removals", async () => {
  const from = { ...knowing({ knownUntil: 2 }), genesis: { ...old, epoch: 2 } };
  await expect(terms(from)).rejects.toThrow("older than the export");
});

test("a client.json of the export's own epoch does not show that no key was removed later", async () => {
  const alone = knowing({ knownUntil: 0, newest: 0, hasReplicaRecord: false });
  await expect(terms(alone)).rejects.toThrow(/client.json alone.*--keep-keys.*--drop-keys/);
  expect((await terms(alone, { keepKeys: true })).admission).toContain(STOLEN);
});

test("later administrators and access rules are neither taken nor undone without an option", async () => {
  const replaced = withLater({ administrators: { keys: [ADA], threshold: 1 } });
  await expect(terms(replaced, { keepKeys: true })).rejects.toThrow("--admins");
  const narrowed = withLater({ access: [{ clients: [CLIENT, STOLEN], read: ["public/"], write: [] }] });
  await expect(terms(narrowed)).rejects.toThrow("--access FILE");
  expect((await terms(narrowed, { keepKeys: true })).access).toEqual(old.access);
});

test("a first quota that was set after the export applies", async () => {
  const withQuota = (quotaBytes?: number) => ({ ...old, parameters: { ...old.parameters, quotaBytes } });
  const from = exportOf(withQuota(), { ...withQuota(2 ** 33), epoch: 1 });
  expect((await terms(from)).parameters?.quotaBytes).toBe(2 ** 33);
});

test("a history that was closed after the export stays closed, and one that was opened does too", async () => {
  const open = { ...old, history: undefined };
  for (const from of [exportOf(open, { ...old, epoch: 1 }), withLater({ history: undefined })])
    expect((await terms(from)).history?.readers).toBe("auditors");
  expect((await terms(exportOf(open))).history?.readers).toBe("clients");
});

test("external signers are not replaced by embedded ones unasked", async () => {
  const replicas = old.replicas.map((each) => ({
    ...each,
    signer: { ...each.signer, external: true as const },
  }));
  const hybrid = exportOf({
    ...old,
    protocol: "destiny",
    replicas,
    parameters: { ...old.parameters, slowReplicas: 0 },
  });
  await expect(terms(hybrid)).rejects.toThrow("destiny assemble --from");
  expect(await terms(hybrid, { protocol: "dqpbft" })).toMatchObject({ protocol: "dqpbft", replicas: 6 });
});
