import { OperationKind } from "@destiny/core/service/interface/operation";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { encodeOutcome, rootOfReply } from "@destiny/core/wire/clients/reply";
import { readStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import {
  describeEpoch,
  EpochKeys,
  FIRST_KEYS,
  IDENTITY,
  PREAMBLE,
  REPORT,
  scriptedHandover,
  withoutEpochs,
} from "@destiny/testkit/client/scripted-epochs";
import { expect, test } from "vitest";
import { checkReceipt, toReceipt } from "../evidence/receipt.ts";
import { toVerifiedReply, type VerifiedReply } from "../proofs/verified-reply.ts";
import { verifyRead } from "../reads/certified-reader.ts";
import { verifyReply } from "../verify-reply.ts";
import { EpochChain } from "./epoch-chain.ts";
import type { PageSource } from "./epoch-follower.ts";
import { EpochVerifiers } from "./epoch-proofs.ts";
import { fetchLineage, lineageOf } from "./own-lineage.ts";

const second = new EpochKeys("second");
const first = withoutEpochs(describeEpoch(0, FIRST_KEYS));
// Epoch 2 keeps the keys of epoch 1.
const handovers = [
  scriptedHandover({ next: describeEpoch(1, second), slot: 100, certifiers: FIRST_KEYS }),
  scriptedHandover({ next: describeEpoch(2, second), slot: 200, certifiers: second }),
];
const chain = new EpochChain(first);
await chain.extend({ identity: IDENTITY, handovers });
const newest = chain.current;
const epochs = lineageOf(chain);
const operation = Uint8Array.of(OperationKind.Command, 7);
const asked = { client: digestOf(), timestamp: 5, operations: [operation] };

function replyBy(keys: EpochKeys, seq: number): VerifiedReply {
  const stamp = { operation: digestOf(operation), time: 1 };
  const reply = keys.proven(asked, seq, [encodeOutcome({ ok: true, result: Uint8Array.of(1), stamp })]);
  return toVerifiedReply(reply, { ...reply, root: rootOfReply(reply, digestOf) ?? "" });
}

function receiptOf(reply: VerifiedReply): unknown {
  return JSON.parse(
    JSON.stringify(toReceipt(Buffer.from(first.cluster, "latin1").toString("hex"), operation, reply)),
  );
}

test("a receipt of a later epoch verifies against the first client.json by the handovers that changed the keys", async () => {
  expect(epochs?.handovers).toHaveLength(1);
  const reply = replyBy(second, 300);
  const plain = { ...first, replyScheme: { kind: "plain" } } as const;
  for (const cluster of [first, plain, newest])
    expect(await checkReceipt(receiptOf({ ...reply, epochs }), cluster)).toMatchObject({ seq: 300 });
  await expect(checkReceipt(receiptOf(reply), first)).rejects.toThrow("does not cover");
  expect(await verifyReply(reply, newest)).toBe(true);
});

test("a forged handover leads to no keys", async () => {
  const forger = new EpochKeys("forger");
  const forged = scriptedHandover({ next: describeEpoch(1, forger), slot: 100, certifiers: forger });
  const lineage = { ...epochs, handovers: [Buffer.from(forged).toString("base64")] };
  expect(await verifyReply({ ...replyBy(forger, 150), epochs: lineage }, first)).toBe(false);
});

test("retired keys cannot give a known epoch other host keys", async () => {
  const next = describeEpoch(1, second);
  const withHosts = (digit: string) => ({ ...next, hostKeys: next.replicas.map(() => digit.repeat(64)) });
  const follow = (named: typeof next, trusted: typeof next) =>
    new EpochChain(first, { ...trusted, slotsBefore: 100 }).extend({
      identity: IDENTITY,
      handovers: [scriptedHandover({ next: named, slot: 100, certifiers: FIRST_KEYS })],
    });
  await follow(withHosts("a"), withHosts("a"));
  await follow(withHosts("a"), next);
  await expect(follow(withHosts("b"), withHosts("a"))).rejects.toThrow("contradicts client.json");
});

test("retired keys vouch up to the end of their epoch, and for no later slot", async () => {
  expect(await checkReceipt(receiptOf(replyBy(FIRST_KEYS, 100)), newest)).toMatchObject({ seq: 100 });
  expect(await verifyReply(replyBy(FIRST_KEYS, 101), newest)).toBe(false);
  expect(await verifyReply({ ...replyBy(FIRST_KEYS, 101), epochs }, first)).toBe(false);
  expect(await verifyReply(replyBy(second, 50), newest)).toBe(true);
});

test("a client takes an ended epoch's proof only up to its end, and only for a request that it sent before it knew of the end", async () => {
  const proofs = new EpochVerifiers(first);
  const counts = async (keys: EpochKeys, seq: number, since: number): Promise<boolean> => {
    const reply = keys.proven(asked, seq);
    return (await proofs.prove(reply, rootOfReply(reply, digestOf) ?? "", since)) !== null;
  };
  const underWay = counts(FIRST_KEYS, 101, 0);
  proofs.enter(newest);
  expect(await underWay).toBe(false);
  expect(await counts(FIRST_KEYS, 100, 0)).toBe(true);
  expect(await counts(FIRST_KEYS, 100, 1)).toBe(false);
  expect(await counts(second, 100, 0)).toBe(true);
  await proofs.close();
});

test("a saved read counts under retired keys only for a slot of their epoch", async () => {
  const question = Uint8Array.of(1);
  const answer = Uint8Array.of(2);
  const statement = readStatement(PREAMBLE, subjectOf(1, question, digestOf), digestOf(answer));
  const readBy = (keys: EpochKeys) => ({ topic: 1, question, answer, certificate: keys.certify(statement) });
  expect(await verifyRead(newest, { ...readBy(FIRST_KEYS), slot: 100 })).toBe(true);
  expect(await verifyRead(newest, { ...readBy(FIRST_KEYS), slot: 101 })).toBe(false);
  expect(await verifyRead(newest, readBy(FIRST_KEYS))).toBe(false);
  expect(await verifyRead(first, readBy(second))).toBe(false);
  expect(await verifyRead(first, { ...readBy(second), epochs })).toBe(true);
});

test("a client that began in a later epoch gets the handovers from the genesis, from a machine whose handovers hold", async () => {
  const serving =
    (served: readonly Uint8Array[]): PageSource =>
    async (after) => ({
      identity: IDENTITY,
      epoch: served.length,
      handovers: served.slice(after, after + 1),
      report: REPORT,
    });
  const liars = [
    serving([]),
    serving([scriptedHandover({ next: describeEpoch(1, second), slot: 100, certifiers: second })]),
  ];
  const { signal } = new AbortController();
  expect(await fetchLineage(newest, [...liars, serving(handovers)], signal)).toEqual(epochs);
  await expect(fetchLineage(newest, liars, signal)).rejects.toThrow();
});
