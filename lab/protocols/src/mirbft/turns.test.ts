import { leaderAt, nextTurn } from "@destiny/core/agreement/leaders";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import { defaultParameters } from "@destiny/core/parameters";
import { expect, test } from "vitest";
import { ownerOf, Turns } from "./turns.ts";

const clientOf = (bucket: number): string =>
  `${"c".repeat(29)}${String.fromCharCode(Math.floor(bucket / 256), bucket % 256)}c`;

test("2: leaders propose in turn, and each finds its next slot", () => {
  const leaders = [0, 2, 3];
  expect([1, 2, 3, 4].map((seq) => leaderAt(leaders, seq))).toEqual([0, 2, 3, 0]);
  for (let after = 0; after < 7; after += 1) {
    for (const replica of leaders) {
      const next = nextTurn(leaders, replica, after);
      expect(leaderAt(leaders, next)).toBe(replica);
      expect(next - after).toBeGreaterThan(0);
      expect(next - after).toBeLessThanOrEqual(3);
    }
  }
  expect(nextTurn(leaders, 1, 0)).toBe(Number.POSITIVE_INFINITY);
});

test("3: a client has one owner at a time, and every leader in turn", () => {
  for (const bucket of [0, 1, 255, 256, 65_535]) {
    const owners = [0, 1, 2].map((turn) => ownerOf(clientOf(bucket), turn, [0, 2, 3]));
    expect([...owners].sort()).toEqual([0, 2, 3]);
    expect(ownerOf(clientOf(bucket), 3, [0, 2, 3])).toBe(owners[0]);
  }
});

test("3: at first a client belongs to the replica that it asks first", () => {
  for (const bucket of [0, 5, 1000]) {
    expect(ownerOf(clientOf(bucket), 0, [0, 1, 2, 3, 4, 5, 6])).toBe(bucket % 7);
  }
});

test.each([4, 7, 97, 301])("7: n = %i: a checkpoint comes before anybody has used up its window", (n) => {
  for (const orderWindow of [8, 256]) {
    const { window, checkpointPeriod, length } = new Turns(
      n,
      defaultParameters(n, { orderWindow, checkpointPeriod: orderWindow / 2 }),
    );
    expect(checkpointPeriod + n).toBeLessThanOrEqual(proposalWindowOf(window));
    expect(length).toBeGreaterThanOrEqual(2 * n);
  }
});

test("3: turns cover the log without gaps", () => {
  const turns = new Turns(4, defaultParameters(4, { orderWindow: 16, checkpointPeriod: 4 }));
  expect([turns.of(1), turns.of(turns.length), turns.of(turns.length + 1)]).toEqual([0, 0, 1]);
  expect([turns.lastOf(0), turns.lastOf(1)]).toEqual([turns.length, 2 * turns.length]);
});

test("3: if buckets do not rotate, the first turn has no end", () => {
  const turns = new Turns(19, defaultParameters(19), { slotsEach: 64, rotates: false });
  expect(turns.window).toBe(64 * 19);
  expect(turns.of(1_000_000)).toBe(0);
  expect(turns.lastOf(0)).toBe(Number.POSITIVE_INFINITY);
});
