import { expect, test } from "vitest";
import { DecisionDeadlines, RECOVERY_MIN } from "./decision-deadlines.ts";

function deadlinesOf(punctual: readonly number[]): DecisionDeadlines {
  const port = { setTimer: () => undefined, cancelTimer: () => undefined };
  const deadlines = new DecisionDeadlines({ port, firstTimer: 100, deadline: 1_000 });
  for (const instance of punctual) meet(deadlines, instance, 1);
  return deadlines;
}

function meet(deadlines: DecisionDeadlines, instance: number, times: number): void {
  for (let i = 0; i < times; i += 1) {
    deadlines.start(instance, 1);
    deadlines.onDecided(instance, 1);
  }
}

function miss(deadlines: DecisionDeadlines, instance: number): void {
  deadlines.start(instance, 1);
  expect([deadlines.onTimer(instance), deadlines.onTimer(instance)]).toEqual([false, true]);
  deadlines.onDecided(instance, 1);
}

test("a late D-instance is slow until it meets many deadlines in a row, and twice as many after a relapse", () => {
  const deadlines = deadlinesOf([1, 2]);
  for (const needed of [RECOVERY_MIN, 2 * RECOVERY_MIN]) {
    miss(deadlines, 0);
    meet(deadlines, 0, needed - 1);
    expect([deadlines.isSlow(0), deadlines.isSlow(1)]).toEqual([true, false]);
    meet(deadlines, 0, 1);
    expect(deadlines.isSlow(0)).toBe(false);
  }
});

test("no D-instance is slow while most are late", () => {
  const deadlines = deadlinesOf([0, 1, 2]);
  miss(deadlines, 0);
  miss(deadlines, 1);
  expect([0, 1, 2].some((instance) => deadlines.isSlow(instance))).toBe(false);
});

test("the only D-instance with clients is never slow", () => {
  const deadlines = deadlinesOf([]);
  miss(deadlines, 0);
  expect(deadlines.isSlow(0)).toBe(false);
});

/**
 * The D-instances that are slow after each has decided 100 slots, every slot in the time given for its
 * D-instance.
 */
function slowAmong(decisionTimes: readonly number[]): number[] {
  let timer = 0;
  const setTimer = (_: number, delay: number): void => {
    timer += delay;
  };
  const port = { setTimer, cancelTimer: () => undefined };
  const deadlines = new DecisionDeadlines({ port, firstTimer: 100, deadline: 1_000 });
  for (let slot = 1; slot <= 100; slot += 1) {
    for (const [instance, time] of decisionTimes.entries()) {
      timer = 0;
      deadlines.start(instance, slot);
      while (timer < time && !deadlines.onTimer(instance));
      deadlines.onDecided(instance, slot);
    }
  }
  return [...decisionTimes.keys()].filter((instance) => deadlines.isSlow(instance));
}

test("a D-instance is slow only above three times the median of all, and above the shortest deadline", () => {
  expect(slowAmong([800, 900, 950, 1_200, 2_000])).toEqual([]);
  expect(slowAmong([800, 900, 950, 1_200, 4_000])).toEqual([4]);
  expect(slowAmong([10, 10, 10, 900, 1_100])).toEqual([4]);
});

test("a slot gets three round trips, also if other D-instances decide without one", () => {
  let allowed = 0;
  const setTimer = (_: number, delay: number): void => {
    allowed += delay;
  };
  const port = { setTimer, cancelTimer: () => {} };
  const deadlines = new DecisionDeadlines({ port, firstTimer: 0, deadline: 40, transit: { roundTrip: 100 } });
  deadlines.start(0, 1);
  expect([deadlines.onTimer(0), deadlines.onTimer(0), allowed]).toEqual([false, true, 300]);
});
