import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { Value } from "@destiny/core/wire/value";
import { digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { PrimeAcks, PrimeBatch, PrimePull, PrimeSummary } from "./messages.ts";
import { PreOrdering } from "./pre-ordering.ts";
import { Repair } from "./repair.ts";
import { Summaries } from "./summaries.ts";

const N = 4;
const WINDOW = 8;
const faults = FaultModel.byzantine(N);

function batchOf(coordinator: number, number: number, command = 1, valid = true): PrimeBatch {
  const fields = { client: "c".repeat(32), timestamp: command, operations: [new Uint8Array(1)] };
  const request = Request.create(fields, hash, () => new Uint8Array(64));
  request.valid = valid;
  return PrimeBatch.of({ coordinator, number, value: encodeBatch([request], hash), assignments: [] }, hash);
}

/** Replica 0 of four, with its effects in a list. */
class Stage {
  readonly effects: Effect[] = [];
  readonly preOrdering: PreOrdering;
  readonly summaries = new Summaries(faults);
  readonly repair: Repair;
  ordered: readonly number[] = [0, 0, 0, 0];

  constructor() {
    const outbox = { push: (effect: Effect) => void this.effects.push(effect) };
    const ports = Array.from({ length: N }, (_, coordinator) => new Port(outbox, coordinator));
    const ways = { self: 0, faults, port: new Port(outbox, COMPOSITION), ports };
    this.preOrdering = new PreOrdering({
      ...ways,
      hash,
      observer: undefined,
      window: WINDOW,
    });
    const { preOrdering, summaries } = this;
    this.repair = new Repair({ ...ways, preOrdering, summaries, ordered: () => this.ordered });
  }

  /** These replicas acknowledge the batch, or say that a quorum has. */
  ack({ coordinator, number, digest: name }: PrimeBatch, from: readonly number[], isCertified = false): void {
    const acks = new PrimeAcks([{ coordinator, number, digest: name, isCertified }]);
    for (const replica of from) this.preOrdering.onAcks(replica, acks);
  }

  /** What was sent since this was last asked: to whom, and what. */
  take(): readonly (readonly [number | "all", object])[] {
    const sent: (readonly [number | "all", object])[] = [];
    for (const effect of this.effects.splice(0)) {
      if (effect.type === "send") sent.push([effect.to, effect.message]);
      else if (effect.type === "broadcast") sent.push(["all", effect.message]);
    }
    return sent;
  }
}

test("prime.md 3: a batch is certified when it is here and a quorum has acknowledged it; its coordinator has by sending it", () => {
  const { preOrdering, effects } = new Stage();
  const batch = batchOf(1, 1);
  expect(preOrdering.onBatch(1, batch)).toBeNull();
  expect(effects.map(({ type }) => type)).toEqual(["persist"]);
  expect(preOrdering.reached).toEqual([0, 0, 0, 0]);
  const acks = new PrimeAcks([{ coordinator: 1, number: 1, digest: batch.digest, isCertified: false }]);
  expect(preOrdering.onAcks(1, acks)).toBe(false);
  expect(preOrdering.reached).toEqual([0, 0, 0, 0]);
  expect(preOrdering.onAcks(2, acks)).toBe(true);
  expect(preOrdering.reached).toEqual([0, 1, 0, 0]);
});

test("prime.md 3: a replica acknowledges one batch for each number, and only from its coordinator", () => {
  const stage = new Stage();
  const first = batchOf(1, 1, 1);
  const second = batchOf(1, 1, 2);
  expect(stage.preOrdering.onBatch(2, first)).toBeNull();
  stage.preOrdering.sendAcks();
  expect(stage.take()).toEqual([]);
  stage.preOrdering.onBatch(1, first);
  expect(stage.preOrdering.onBatch(1, second)).toBe(Misbehaviour.Equivocation);
  stage.preOrdering.sendAcks();
  const ack = new PrimeAcks([{ coordinator: 1, number: 1, digest: first.digest, isCertified: false }]);
  expect(stage.take()).toEqual([
    [1, ack], // It may have forgotten the first one.
    ["all", ack],
  ]);
});

test("prime.md 3: nobody acknowledges malformed batches, and commands that no client has signed", () => {
  const { preOrdering, effects } = new Stage();
  expect(preOrdering.onBatch(1, batchOf(1, 1, 1, false))).toBe(Misbehaviour.BadValue);
  const value = Value.of(Uint8Array.of(1, 2, 3), hash);
  const malformed = PrimeBatch.of({ coordinator: 1, number: 1, value, assignments: [] }, hash);
  expect(preOrdering.onBatch(1, malformed)).toBe(Misbehaviour.BadValue);
  expect(effects).toEqual([]);
});

test("prime.md 3: a summary names the last batch before the first gap", () => {
  const stage = new Stage();
  const batches = [1, 2, 3].map((number) => batchOf(2, number));
  for (const batch of batches) stage.preOrdering.onBatch(2, batch);
  for (const batch of [batches[2], batches[0]]) stage.ack(batch as PrimeBatch, [1]);
  expect(stage.preOrdering.reached[2]).toBe(1);
  stage.ack(batches[1] as PrimeBatch, [1]);
  expect(stage.preOrdering.reached[2]).toBe(3);
});

test("prime.md 7: f + 1 replicas that have seen a quorum are believed, in place of what was acknowledged here", () => {
  const stage = new Stage();
  const ours = batchOf(3, 1, 1);
  const theirs = batchOf(3, 1, 2);
  stage.preOrdering.onBatch(3, ours);
  stage.ack(theirs, [1], true);
  stage.preOrdering.onBatch(2, theirs);
  expect(stage.preOrdering.reached[3]).toBe(0);
  stage.ack(theirs, [2], true);
  expect(stage.preOrdering.reached[3]).toBe(0);
  stage.take();
  stage.preOrdering.onBatch(2, theirs);
  expect(stage.preOrdering.reached[3]).toBe(1);
});

test("prime.md 3: a coordinator may be ahead by a checkpoint, and numbers beyond that are not kept", () => {
  const { preOrdering, effects } = new Stage();
  expect(preOrdering.onBatch(1, batchOf(1, 2 * WINDOW + 1))).toBeNull();
  expect(effects).toEqual([]);
  preOrdering.cover([0, 1, 0, 0]);
  preOrdering.onBatch(1, batchOf(1, 2 * WINDOW + 1));
  expect(effects).toHaveLength(1);
  preOrdering.onBatch(1, batchOf(1, 1));
  expect(effects).toHaveLength(1);
});

test("prime.md 7: a replica asks for what a decided slot needs, and one more replica for the batch each time", () => {
  const stage = new Stage();
  stage.ordered = [0, 0, 1, 0];
  expect(stage.repair.tick(0)).toBe(true);
  expect(stage.take()).toEqual([]);
  const wanted = [{ coordinator: 2, number: 1 }];
  const asked = (): readonly boolean[] => {
    stage.repair.tick(0);
    const pulls = stage.take().filter(([, message]) => message instanceof PrimePull);
    expect(pulls.map(([, message]) => (message as PrimePull).wanted)).toEqual([wanted, wanted, wanted]);
    return pulls.map(([, message]) => (message as PrimePull).values);
  };
  expect(asked().filter(Boolean)).toHaveLength(1);
  expect(asked().filter(Boolean)).toHaveLength(2);
});

test("prime.md 7: who is asked says what it knows, and sends certified batches alone", () => {
  const stage = new Stage();
  const certified = batchOf(2, 1);
  const open = batchOf(2, 2);
  for (const batch of [certified, open]) stage.preOrdering.onBatch(2, batch);
  stage.ack(certified, [1]);
  stage.take();
  stage.repair.onPull(3, new PrimePull({ wanted: [{ coordinator: 2, number: 1 }], values: true }));
  const answers = [certified, open].map(({ coordinator, number, digest: name }) => {
    return { coordinator, number, digest: name, isCertified: name === certified.digest };
  });
  expect(stage.take()).toEqual([
    [3, certified],
    [3, new PrimeAcks(answers)],
  ]);
});

test("prime.md 7: own batches go again to those that have not acknowledged them", () => {
  const stage = new Stage();
  const own = batchOf(0, 1);
  stage.preOrdering.begin(own);
  stage.ack(own, [2]);
  expect(stage.preOrdering.reached[0]).toBe(0);
  stage.repair.tick(1);
  stage.repair.tick(1);
  expect(stage.take()).toEqual([
    [1, own],
    [3, own],
  ]);
  stage.ack(own, [1]);
  expect(stage.preOrdering.reached[0]).toBe(1);
});

test("prime.md 7: a summary is said again until its batches are ordered", () => {
  const stage = new Stage();
  const batch = batchOf(1, 1);
  stage.preOrdering.onBatch(1, batch);
  stage.ack(batch, [2]);
  const summary = new PrimeSummary({
    signer: 0,
    start: 1,
    reached: stage.preOrdering.reached,
    signature: new Uint8Array(1),
  });
  stage.summaries.add(summary);
  stage.repair.tick(0);
  expect(stage.take()).toEqual([]);
  stage.repair.tick(0);
  expect(stage.take()).toEqual([["all", summary]]);
  stage.ordered = [0, 1, 0, 0];
  expect(stage.repair.tick(0)).toBe(false);
  expect(stage.take()).toEqual([]);
});

test("prime.md 8: a number is disputed if others have another batch, and it stays without a quorum", () => {
  const stage = new Stage();
  const own = batchOf(0, 1);
  stage.preOrdering.begin(own);
  const other = { coordinator: 0, number: 1, digest: digest("forgotten"), isCertified: false };
  stage.preOrdering.onAcks(2, new PrimeAcks([other]));
  expect(stage.repair.isDisputed(1)).toBe(false);
  for (let i = 0; i < 9; i += 1) stage.repair.tick(1);
  expect(stage.repair.isDisputed(1)).toBe(true);
  expect(stage.repair.isDisputed(70_000)).toBe(false);
  stage.ack(own, [1, 3]);
  expect(stage.repair.isDisputed(1)).toBe(false);
});

test("prime.md 7: a pull request that names a coordinator many times is answered once", () => {
  const stage = new Stage();
  const batch = batchOf(2, 1);
  stage.preOrdering.onBatch(2, batch);
  stage.take();
  const name = { coordinator: 2, number: 1 };
  stage.repair.onPull(3, new PrimePull({ wanted: new Array(1_000).fill(name), values: false }));
  expect(stage.take()).toEqual([[3, new PrimeAcks([{ ...name, digest: batch.digest, isCertified: false }])]]);
});
