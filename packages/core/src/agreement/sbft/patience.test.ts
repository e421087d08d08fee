import { expect, test } from "vitest";
import { MISSES_MAX, Patience, patienceOf, TICKS_MAX } from "./patience.ts";

const asked = (patience: Patience, times: number): readonly boolean[] =>
  Array.from({ length: times }, () => patience.waits());

test("a collector waits for the fast path until it has missed that path often enough", () => {
  const patience = new Patience();
  for (let i = 1; i < MISSES_MAX; i += 1) patience.onSlowDecision();
  expect(asked(patience, 20).every((waits) => waits)).toBe(true);
});

test("after so many misses in a row only every so manieth slot waits (sbft.md 4)", () => {
  const patience = new Patience();
  for (let i = 0; i < 3 * MISSES_MAX; i += 1) patience.onSlowDecision();
  const waits = asked(patience, 4 * MISSES_MAX);
  expect(waits.filter((each) => each)).toHaveLength(4);
  expect(waits.slice(0, MISSES_MAX - 1).every((each) => !each)).toBe(true);
});

test("one slot that is decided fast ends that, and begins the count anew", () => {
  const patience = new Patience();
  for (let i = 0; i < MISSES_MAX; i += 1) patience.onSlowDecision();
  expect(patience.waits()).toBe(false);
  patience.onFastDecision();
  expect(patience.waits()).toBe(true);
  patience.onSlowDecision();
  expect(patience.waits()).toBe(true);
});

test("a collector waits longer if all shares arrive just too late, and less if they never arrive", () => {
  const patience = new Patience();
  expect(patience.ticks).toBe(1);
  for (let i = 0; i < 10; i += 1) patience.doubleWait();
  expect(patience.ticks).toBe(TICKS_MAX);
  patience.onSlowDecision();
  expect(patience.ticks).toBe(TICKS_MAX / 2);
  for (let i = 0; i < 10; i += 1) patience.onSlowDecision();
  expect(patience.ticks).toBe(1);
});

test("the instances of one replica share their record of missing peers, and other replicas do not", () => {
  const [one, other] = [new Set<number>(), new Set<number>()];
  for (let i = 0; i < MISSES_MAX; i += 1) patienceOf(one).onSlowDecision();
  expect(patienceOf(one).waits()).toBe(false);
  expect(patienceOf(other).waits()).toBe(true);
});
