import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import { noop } from "@destiny/core/wire/peers/batch";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { DecodeError } from "@destiny/core/wire/reader";
import { Value } from "@destiny/core/wire/value";
import { digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { encodeFiller } from "./contribution.ts";
import { decodePart } from "./part.ts";
import { shuffled } from "./round-order.ts";
import { Rounds, slotsPerCheckpoint } from "./rounds.ts";

const N = 3;

/** Some batch. */
function batch(number: number): Value {
  return Value.of(Uint8Array.of(1, 0, 0, 0, number), hash);
}

function filler(rounds: number): Value {
  return encodeFiller(rounds, [], hash);
}

/** Rounds of three instances, and what they did. */
class Stage {
  readonly done: string[] = [];
  readonly checkpoints: number[] = [];
  readonly rounds: Rounds;

  constructor({ period = 100, slots = 100 }: { period?: number; slots?: number } = {}) {
    this.rounds = new Rounds({
      n: N,
      hash,
      checkpointPeriod: period,
      slotsPerCheckpoint: slots,
      superior: {
        execute: ({ seq, coordinator }, slot) => void this.done.push(`${seq}: ${coordinator}.${slot}`),
        assign: ({ nonce }) => void this.done.push(`move ${nonce}`),
        isCheckpointDue: () => false,
        checkpoint: (seq) => void this.checkpoints.push(seq),
      },
    });
  }

  /** Decides these values in the next slots of an instance. */
  decide(instance: number, ...values: Value[]): this {
    for (const value of values) {
      this.rounds.decide(instance, this.rounds.lane(instance).decided.seq, value);
      this.rounds.run();
    }
    return this;
  }
}

test("rcc.md 3: a round is executed once every instance has decided its part", () => {
  const stage = new Stage().decide(0, batch(1), batch(2)).decide(1, filler(2));
  expect(stage.done).toEqual([]);
  stage.decide(2, noop(hash));
  expect(stage.done).toEqual(["1: 0.1"]);
  stage.decide(2, batch(3));
  expect([...stage.done].sort()).toEqual(["1: 0.1", "2: 0.2", "2: 2.2"]);
});

test("rcc.md 3: rounds in which no slot begins have no number", () => {
  const stage = new Stage();
  for (const instance of [0, 1, 2]) stage.decide(instance, filler(900), batch(instance));
  expect(stage.rounds.executed).toBe(2);
  expect(stage.rounds.goal).toBe(901);
  expect([...stage.done].sort()).toEqual(["2: 0.2", "2: 1.2", "2: 2.2"]);
});

test("rcc.md 3: whoever skips far ahead holds up nobody, and joins where it said", () => {
  const stage = new Stage().decide(1, filler(3), batch(1));
  for (const instance of [0, 2]) stage.decide(instance, batch(2), filler(2));
  expect([...stage.done].sort()).toEqual(["1: 0.1", "1: 2.1"]);
  stage.decide(0, filler(1)).decide(2, filler(1));
  expect(stage.done.at(-1)).toBe("3: 1.2");
});

test("rcc.md 3: what a view drops is forgotten, and what is decided stays", () => {
  const { rounds } = new Stage();
  rounds.accept(1, 1, batch(1));
  rounds.accept(1, 2, filler(5));
  rounds.accept(1, 3, batch(2));
  rounds.decide(1, 1, batch(1));
  const lane = rounds.lane(1);
  expect(lane.accepted).toEqual({ seq: 4, round: 8, goal: 7 });
  lane.reopen();
  expect(lane.accepted).toEqual({ seq: 2, round: 2, goal: 1 });
  rounds.accept(1, 2, batch(3));
  expect(lane.accepted).toEqual({ seq: 3, round: 3, goal: 2 });
  rounds.decide(1, 2, filler(9));
  expect(lane.accepted).toEqual({ seq: 3, round: 11, goal: 1 });
});

test("rcc.md 4: the order within a round depends on every digest, and each order comes up as often", () => {
  const counts = new Map<string, number>();
  for (let i = 0; i < 2400; i += 1) {
    const order = shuffled(["a", "b", "c", "d"], [digest("1"), digest(`${i}`)], hash).join("");
    counts.set(order, (counts.get(order) ?? 0) + 1);
  }
  expect(counts.size).toBe(24);
  // Chi-square with 23 degrees of freedom: 49.7 is exceeded once in a thousand times.
  const chiSquare = [...counts.values()].reduce((sum, count) => sum + (count - 100) ** 2 / 100, 0);
  expect(chiSquare).toBeLessThan(49.7);
});

test("rcc.md 4: no place is fixed in rounds of hundreds", () => {
  const items = Array.from({ length: 301 }, (_, index) => index);
  const fixed = items.filter((item, place) =>
    [1, 2, 3, 4].every((seed) => shuffled(items, [digest(`${seed}`)], hash)[place] === item),
  );
  expect(fixed).toEqual([]);
});

test("rcc.md 6: a checkpoint is due after so many rounds, or slots of one instance", () => {
  const byRounds = new Stage({ period: 2 });
  for (const instance of [0, 1, 2]) byRounds.decide(instance, ...[1, 2, 3, 4].map(batch));
  expect(byRounds.checkpoints).toEqual([2, 4]);
  const bySlots = new Stage({ slots: 3 }).decide(1, filler(9)).decide(2, filler(9));
  bySlots.decide(0, ...[1, 2, 3, 4].map(batch));
  expect(bySlots.checkpoints).toEqual([3]);
});

test("rcc.md 6: another replica goes on from the checkpoint, in the middle of a filler", () => {
  const first = new Stage().decide(0, filler(5)).decide(1, batch(1)).decide(2, batch(2));
  const part = decodePart(first.rounds.snapshot(), N);
  expect(part).toEqual({ executed: 1, cut: [1, 1, 1], rounds: [6, 2, 2] });
  const second = new Stage();
  second.rounds.decide(1, 2, batch(3));
  second.rounds.restore(part);
  second.decide(2, batch(4));
  expect([...second.done].sort()).toEqual(["2: 1.2", "2: 2.2"]);
  expect(() => decodePart(first.rounds.snapshot(), N + 1)).toThrow(DecodeError);
});

test("rcc.md 7: moves are executed in their round", () => {
  const fields = { client: digest("1"), coordinator: 2, nonce: 3, signature: new Uint8Array(64) };
  const stage = new Stage().decide(0, encodeFiller(4, [new AssignRequest(fields)], hash));
  expect(stage.rounds.goal).toBe(1);
  stage.decide(1, filler(1)).decide(2, filler(1));
  expect(stage.done).toEqual(["move 3"]);
});

test.each([16, 64, 256])("6: half of a window of %i slots is free when a checkpoint is due", (window) => {
  expect(proposalWindowOf(window) - slotsPerCheckpoint(window)).toBeGreaterThanOrEqual(window / 2);
});
