import { expect, test } from "vitest";
import { SuspectedLeaders } from "./suspected-leaders.ts";

test("5: a leader that stalled an epoch is suspected for two turns, and twice as long each further time", () => {
  const suspected = new SuspectedLeaders(0, 1, new Set());
  suspected.onLate(3, 17);
  expect(suspected.has(3, 0)).toBe(false);
  suspected.onLeft(0);
  expect([0, 1, 2].map((turn) => suspected.has(3, turn))).toEqual([true, true, false]);
  suspected.onLate(3, 40);
  suspected.onLeft(2);
  expect([2, 5, 6].map((turn) => suspected.has(3, turn))).toEqual([true, true, false]);
});

test("5: a late leader that has delivered is not suspected", () => {
  const suspected = new SuspectedLeaders(0, 1, new Set());
  suspected.onLate(3, 17);
  suspected.onDone(17);
  suspected.onLeft(0);
  expect(suspected.has(3, 0)).toBe(false);
});

test("5: a reason more does not lengthen a doubt", () => {
  const suspected = new SuspectedLeaders(0, 1, new Set());
  suspected.add(3, 0);
  suspected.add(3, 1);
  expect(suspected.has(3, 2)).toBe(false);
});

test("5: a replica could lead if it is up to date, neither silent nor doubted", () => {
  const silent = new Set<number>();
  const suspected = new SuspectedLeaders(0, 1, silent);
  expect(suspected.isWell(3, 0)).toBe(false);
  suspected.onStatus(3, true);
  expect(suspected.isWell(3, 0)).toBe(true);
  silent.add(3);
  expect(suspected.isWell(3, 0)).toBe(false);
  silent.clear();
  suspected.add(3, 0);
  expect(suspected.isWell(3, 2)).toBe(false);
  suspected.onStatus(3, true);
  expect([suspected.isWell(3, 0), suspected.isWell(3, 2)]).toEqual([false, true]);
  suspected.onStatus(3, false);
  expect(suspected.isWell(3, 2)).toBe(false);
});

test("5: of more than f who are doubted, an epoch begins without those of whom there was last a reason", () => {
  const silent = new Set<number>();
  const suspected = new SuspectedLeaders(0, 1, silent);
  const leftOut = (): number[] => [0, 1, 2, 3].filter((replica) => suspected.isLeftOut(replica, 0));
  suspected.add(3, 0);
  expect(leftOut()).toEqual([3]);
  suspected.add(1, 0);
  suspected.add(0, 0);
  expect(leftOut()).toEqual([1]);
  suspected.onLate(3, 48);
  suspected.onLeft(0);
  expect(leftOut()).toEqual([3]);
  silent.add(2);
  expect(leftOut()).toEqual([2, 3]);
});
