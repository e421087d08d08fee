import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { defaultParameters, newClusterParameters } from "@destiny/core/parameters";
import { decodeDescription, encodeDescription } from "@destiny/node/genesis/description";
import { memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { makeCard, makeSurvey, surveyAfter } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { draftNext } from "./draft.ts";
import { addressesOf, type Intent, isInForce } from "./intent.ts";
import { seatsOf, withSeats } from "./seats.ts";

const five = await makeSurvey({ replicas: 5 });
const card = await makeCard(five, "db7");
const members = ({ replicas }: Genesis): number[] => replicas.map(memberOf);
const gateways = ({ replicas }: Genesis): string[] => replicas.map(({ gatewayKey }) => gatewayKey);

test("a replaced member keeps its number, the others keep all, and the description is as members expect it", () => {
  const next = draftNext(five, { type: "replace", member: 2, card });
  expect(decodeDescription(encodeDescription(next))).toEqual(next);
  expect([next.epoch, clusterOf(next)]).toEqual([1, clusterOf(five.current)]);
  const { format: _f, cluster: _c, signature: _s, ...seat } = card;
  expect(seatsOf(next)).toEqual(seatsOf(five.current).with(2, { ...seat, member: 2 }));
});

test("remove moves the last member into the gap, and add never gives a number again", () => {
  const four = draftNext(five, { type: "remove", member: 1 });
  expect(members(four)).toEqual([0, 4, 2, 3]);
  expect(seatsOf(four)[1]).toEqual(seatsOf(five.current)[4]);
  expect([four.schemes.commits.threshold, four.schemes.replies.threshold]).toEqual([3, 2]);
  const later = surveyAfter(five, four);
  const three = surveyAfter(later, draftNext(later, { type: "remove", member: 4 }));
  expect(members(draftNext(three, { type: "add", card }))).toEqual([0, 3, 2, 5]);
  expect(() => draftNext(three, { type: "remove", member: 0 })).toThrow("2 replicas cannot run destiny");
  expect(() => draftNext(three, { type: "remove", member: 1 })).toThrow("the members are 0, 2, 3");
});

test("the default window follows the number of members, and a chosen one stays", async () => {
  const intent = { type: "remove", member: 4 } as const;
  const [usual, smaller] = [4, 5].map((n) => newClusterParameters(n).disseminationWindow);
  expect(usual).not.toBe(smaller);
  expect(draftNext(five, intent).parameters.disseminationWindow).toBe(usual);
  const short = await makeSurvey({ replicas: 5, parameters: { checkpointPeriod: 64 } });
  expect(draftNext(short, intent).parameters.disseminationWindow).toBe(
    defaultParameters(4).disseminationWindow,
  );
  const chosen = await makeSurvey({ replicas: 5, parameters: { disseminationWindow: 32 } });
  expect(draftNext(chosen, intent).parameters.disseminationWindow).toBe(32);
});

test("the rights of gateways follow the members", async () => {
  const access = [{ clients: ["gateways"], read: [""], write: [] }];
  const made = await makeSurvey({ replicas: 4, admission: [], access });
  const [first = ""] = gateways(made.current);
  const own = { clients: [first], read: [], write: ["first/"] };
  const current = { ...made.current, access: [...(made.current.access ?? []), own] };
  const closed = { ...made, current, epochs: [current] };
  const fresh = await makeCard(closed, "db7");
  const drafts = (
    [{ type: "replace", member: 0 }, { type: "add" }, { type: "remove", member: 0 }] as const
  ).map((intent) => draftNext(closed, { ...intent, card: fresh } as Intent));
  for (const next of drafts) {
    expect(next.access?.[0]?.clients.toSorted()).toEqual(gateways(next).toSorted());
    expect(next.admission.type === "list" && next.admission.clients.length).toBe(next.replicas.length + 1);
  }
  expect(drafts.map((next) => next.access?.[1]?.clients)).toEqual([[fresh.gatewayKey], [first], undefined]);
});

test("a readmitted signer takes the place of the one in the description", () => {
  const signer = { ...card.signer, shareKey: card.commitKey.publicKey, shareProof: "" };
  const next = draftNext({ ...five, signers: [null, signer] }, { type: "remove", member: 4 });
  expect(seatsOf(next)[1]).toMatchObject({ signer: card.signer, commitKey: card.commitKey });
});

test("a threshold key for replies survives a move, and gives way to the standby keys when members change", async () => {
  const survey = await makeSurvey({ schemes: { commits: "list", replies: "threshold" } });
  const [a, b, fresh] = await Promise.all([
    makeCard(survey, "a"),
    makeCard(survey, "b"),
    makeCard(survey, "c"),
  ]);
  const moved = draftNext(survey, { type: "move", member: 0, addresses: fresh });
  expect([moved.replicas[0]?.mesh, moved.schemes]).toEqual([fresh.mesh, survey.current.schemes]);
  const intent = { type: "replace", member: 1, card: fresh } as const;
  const next = draftNext({ ...survey, standbyKeys: [a.replyKey, null, b.replyKey] }, intent);
  expect(next.schemes.replies).toEqual({
    kind: "multisig",
    threshold: 2,
    members: [a.replyKey, fresh.replyKey, b.replyKey],
  });
  expect(() => draftNext({ ...survey, standbyKeys: [a.replyKey] }, intent)).toThrow(
    "replica 2 has not reported",
  );
  const dealt = await makeSurvey({ replicas: 4, schemes: { commits: "threshold", replies: "list" } });
  expect(() => draftNext(dealt, { type: "remove", member: 0 })).toThrow("cannot change");
});

test("the fast path has its own threshold, and no list grows beyond a certificate", async () => {
  const survey = await makeSurvey({ replicas: 4, protocol: "dqsbft" });
  expect(
    draftNext(survey, { type: "add", card: await makeCard(survey, "db7") }).schemes.fast?.threshold,
  ).toBe(5);
  const many = (genesis: Genesis, length: number) => () =>
    withSeats(genesis, Array(length).fill(present(seatsOf(genesis)[0], "a seat")));
  expect(many(survey.current, 17)).not.toThrow();
  expect(many(survey.current, 18)).toThrow("too long with 18 replicas");
  expect(many(five.current, 32)).not.toThrow();
  expect(many(five.current, 33)).toThrow("too long");
});

test("cards of another cluster, with used keys, with a taken address or of another machine are refused", async () => {
  const foreign = { ...card, cluster: "0".repeat(64) };
  expect(() => draftNext(five, { type: "add", card: foreign })).toThrow("another cluster");
  const joined = surveyAfter(five, draftNext(five, { type: "add", card }));
  const left = surveyAfter(joined, draftNext(joined, { type: "remove", member: 5 }));
  expect(() => draftNext(left, { type: "add", card })).toThrow("replica 5 in epoch 1");
  const neighbour = await makeCard(five, "127.0.0.1", 21_000);
  expect(() => draftNext(five, { type: "add", card: neighbour })).toThrow("share the address");
  expect(() => draftNext(five, { type: "rotate", member: 0, card: neighbour })).toThrow("another address");
  const same = { ...neighbour, ...five.current.replicas.map(addressesOf)[0] };
  expect(draftNext(five, { type: "rotate", member: 0, card: same }).replicas[0]?.hostKey).toBe(
    neighbour.hostKey,
  );
  expect(() => draftNext(five, { type: "rotate", member: 0, card })).toThrow("use destiny replace");
});

test.each([{ featureLevel: 8 }, { featureLevel: 9, storageLevel: 5 }])(
  "a cluster with %j must be migrated before any change",
  (levels) => {
    const current = { ...five.current, parameters: { ...five.current.parameters, ...levels } };
    for (const intent of [{ type: "upgrade" }, { type: "remove", member: 0 }] as const)
      expect(() => draftNext({ ...five, epochs: [current] }, intent)).toThrow("destiny migrate --check");
  },
);

test("an upgrade raises the level to the newest, and gives a cluster its first administrator", async () => {
  const service = { name: "shop", version: "1" };
  const made = await makeSurvey({ replicas: 4, service, parameters: { featureLevel: 9 } });
  const { administrators: _, ...current } = made.current;
  const old = { ...made, epochs: [current] };
  const first = { keys: [card.hostKey], threshold: 1 };
  expect(draftNext(old, { type: "upgrade" }, first)).toMatchObject({
    parameters: { featureLevel: NEWEST_FEATURE_LEVEL },
    administrators: first,
  });
  expect(() => draftNext(old, { type: "upgrade", featureLevel: 8 }, first)).toThrow("cannot lower");
  expect(() => draftNext(old, { type: "upgrade", featureLevel: 99 }, first)).toThrow("install a newer");
  const other = { name: "bank", version: "2" };
  expect(() => draftNext(old, { type: "upgrade", service: other }, first)).toThrow("same service");
});

test("a description that fits no operation is refused", () => {
  const current = { ...five.current, founding: "x".repeat(600_000) };
  expect(() => draftNext({ ...five, epochs: [current] }, { type: "upgrade" })).toThrow("may have 524288");
});

test.each<Intent>([
  { type: "replace", member: 1, card },
  { type: "add", card },
  { type: "remove", member: 1 },
  { type: "move", member: 1, addresses: card },
  { type: "admins", administrators: { keys: [card.hostKey], threshold: 1 } },
  { type: "upgrade", service: { name: "shop", version: "2" } },
])("$type is in force after its change, and not before", (intent) => {
  const after = surveyAfter(five, draftNext(five, intent));
  expect([five, after].map(({ epochs, current }) => isInForce(epochs, current, intent))).toEqual([
    false,
    true,
  ]);
});
