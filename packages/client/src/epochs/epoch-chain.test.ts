import { decodeHandover, encodeHandover } from "@destiny/core/wire/members/handover";
import { digestOf } from "@destiny/crypto/hash/sha256";
import {
  describeEpoch,
  EpochKeys,
  FIRST_KEYS,
  IDENTITY,
  scriptedHandover,
  withoutEpochs,
} from "@destiny/testkit/client/scripted-epochs";
import { expect, test } from "vitest";
import {
  type ClusterDescription,
  clusterDescriptionToJson,
  parseClusterDescription,
} from "../cluster-description.ts";
import { EpochChain } from "./epoch-chain.ts";
import { HandoverError } from "./errors.ts";
import { mayVouch } from "./vouching.ts";

const second = new EpochKeys("second", 5);
const third = new EpochKeys("third");
const first = describeEpoch(0, FIRST_KEYS);
const toSecond = scriptedHandover({ next: describeEpoch(1, second), slot: 100, certifiers: FIRST_KEYS });
const ending = { next: describeEpoch(2, third), slot: 250, certifiers: second };
const toThird = scriptedHandover(ending);

test("a chain follows handovers, and keeps the keys of each epoch", async () => {
  const chain = new EpochChain(first);
  await Promise.all([1, 2].map(() => chain.extend({ handovers: [toSecond, toSecond, toThird] })));
  expect(chain.handovers).toEqual([toSecond, toThird]);
  expect(chain.current).toMatchObject({ epoch: 2, slotsBefore: 250, replyScheme: third.scheme });
  expect(chain.describe(1)?.faults.n).toBe(5);
  const file = JSON.stringify(clusterDescriptionToJson(chain.current));
  expect(parseClusterDescription(JSON.parse(file))).toEqual(chain.current);
});

async function newest(): Promise<ClusterDescription> {
  const chain = new EpochChain(first);
  await chain.extend({ handovers: [toSecond, toThird] });
  return chain.current;
}

test("an epoch's keys certify no slot after its end, also if the description does not list the epoch", async () => {
  const whole = await newest();
  const lastSlots = (trusted: ClusterDescription) =>
    [0, 1, 2, 3].map((epoch) => [100, 101, 250, 251].findLast((slot) => mayVouch(trusted, epoch, slot)));
  expect(lastSlots(whole)).toEqual([100, 250, 251, 251]);
  expect(lastSlots({ ...whole, earlier: whole.earlier?.slice(1) })).toEqual([100, 250, 251, 251]);
  expect(lastSlots({ ...whole, earlier: undefined })).toEqual([250, 250, 251, 251]);
});

test("a second handover by the keys of an ended epoch is refused if a trusted description contradicts it", async () => {
  const trusted = await newest();
  const chain = new EpochChain(first, trusted);
  const refuses = (handover: Uint8Array, by = chain) =>
    expect(by.extend({ handovers: [handover] })).rejects.toThrow("contradicts client.json");
  const later = scriptedHandover({ next: describeEpoch(1, second), slot: 251, certifiers: FIRST_KEYS });
  await refuses(later);
  await refuses(later, new EpochChain(first, { ...trusted, earlier: undefined }));
  await refuses(scriptedHandover({ next: describeEpoch(1, third), slot: 100, certifiers: FIRST_KEYS }));
  await chain.extend({ handovers: [toSecond] });
  const { administrators } = first;
  await refuses(scriptedHandover({ ...ending, next: { ...ending.next, administrators } }));
  await chain.extend({ handovers: [toThird] });
  expect(chain.current).toEqual(trusted);
});

const [admin] = second.administrators;
const genuine = decodeHandover(toThird, digestOf);
const { approved } = genuine;
const otherDescription = decodeHandover(toSecond, digestOf).approved.change.description;
const unsigned = approved.approvals.map((approval) => ({ ...approval, signature: new Uint8Array(64) }));

test.each<[string, Uint8Array, RegExp]>([
  ["all retired keys", scriptedHandover({ ...ending, certifiers: FIRST_KEYS }), /not certified/],
  ["the keys that it names itself", scriptedHandover({ ...ending, certifiers: third }), /not certified/],
  [
    "retired administrators",
    scriptedHandover({ ...ending, approvers: FIRST_KEYS.administrators }),
    /not approved/,
  ],
  [
    "its own administrators",
    scriptedHandover({ ...ending, approvers: third.administrators }),
    /not approved/,
  ],
  ["too few approvals", scriptedHandover({ ...ending, approvers: [admin as never] }), /not approved/],
  ["one approval twice", scriptedHandover({ ...ending, approvers: [admin, admin] as never }), /not approved/],
  [
    "approvals without signatures",
    encodeHandover({ ...genuine, approved: { ...approved, approvals: unsigned } }),
    /not approved/,
  ],
  [
    "another description than the approved one",
    encodeHandover({
      ...genuine,
      approved: { ...approved, change: { ...approved.change, description: otherDescription } },
    }),
    /not approved/,
  ],
  ["a changed slot", encodeHandover({ ...genuine, slot: 251 }), /not certified/],
  ["a slot before the epoch", scriptedHandover({ ...ending, slot: 100 }), /not approved/],
  ["a gap", scriptedHandover({ ...ending, next: describeEpoch(3, third) }), /missing/],
  [
    "the description of another epoch",
    scriptedHandover({ ...ending, next: describeEpoch(7, third), epoch: 2 }),
    /another cluster or epoch/,
  ],
  [
    "the description of another cluster",
    scriptedHandover({ ...ending, next: { ...ending.next, cluster: digestOf() } }),
    /another cluster/,
  ],
  ["missing bytes", toThird.subarray(0, 100), /decoded/],
])("a handover with %s is refused, and the true one is followed afterwards", async (_, forged, reason) => {
  const chain = new EpochChain(first);
  const refusal = await chain.extend({ handovers: [toSecond, forged] }).catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(HandoverError);
  expect((refusal as Error).message).toMatch(reason);
  expect(chain.epoch).toBe(1);
  await chain.extend({ handovers: [toThird] });
  expect(chain.epoch).toBe(2);
});

test("an early client.json of a plain cluster takes keys and administrators from the genesis with its digest, and from no other", async () => {
  const chain = new EpochChain(withoutEpochs({ ...first, replyScheme: { kind: "plain" } }));
  const identity = Uint8Array.from([...IDENTITY, 32]);
  await expect(chain.extend({ identity, handovers: [toSecond] })).rejects.toThrow("fetch a new client.json");
  const oneHost = scriptedHandover({
    next: describeEpoch(1, second),
    slot: 9,
    certifiers: FIRST_KEYS,
    approvers: FIRST_KEYS.administrators.slice(2),
  });
  await expect(chain.extend({ identity: IDENTITY, handovers: [oneHost] })).rejects.toThrow("not approved");
  await chain.extend({ identity: IDENTITY, handovers: [toSecond] });
  expect(chain.current.replyScheme).toEqual(second.scheme);
});
