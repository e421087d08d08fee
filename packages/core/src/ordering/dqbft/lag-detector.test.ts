import { expect, test } from "vitest";
import { LagDetector } from "./lag-detector.ts";

/** Every D-instance but 0 decides a slot at once, so many times. */
function others(lagDetector: LagDetector, rounds: number, first = 1): void {
  for (let seq = first; seq < first + rounds; seq += 1) {
    for (const instance of [1, 2, 3]) {
      lagDetector.onHeader(instance, seq);
      lagDetector.onDecided(instance, seq);
    }
  }
}

test("H35: a D-instance whose slots stay open while others decide many is slow, and no other is", () => {
  const lagDetector = new LagDetector(4);
  lagDetector.onHeader(0, 1);
  others(lagDetector, 5);
  expect(lagDetector.isSlow(0)).toBe(false);
  others(lagDetector, 20, 6);
  expect([0, 1, 2, 3].map((instance) => lagDetector.isSlow(instance))).toEqual([true, false, false, false]);
});

test("a D-instance stays slow while its slots are late, and recovers when they are on time", () => {
  const lagDetector = new LagDetector(4);
  for (let seq = 1; seq <= 20; seq += 1) {
    lagDetector.onHeader(0, seq);
    others(lagDetector, 30, seq * 30);
    lagDetector.onDecided(0, seq);
  }
  expect(lagDetector.isSlow(0)).toBe(true);
  for (let seq = 21; seq <= 60; seq += 1) {
    lagDetector.onHeader(0, seq);
    lagDetector.onDecided(0, seq);
  }
  expect(lagDetector.isSlow(0)).toBe(false);
});

test("one loaded D-instance is not slow, whatever its pipeline", () => {
  const lagDetector = new LagDetector(4);
  for (let seq = 1; seq <= 400; seq += 1) {
    lagDetector.onHeader(0, seq);
    if (seq > 16) lagDetector.onDecided(0, seq - 16);
  }
  expect(lagDetector.isSlow(0)).toBe(false);
});

test("the lag detector forgets slots that a view change drops", () => {
  const lagDetector = new LagDetector(4);
  lagDetector.onHeader(0, 1);
  others(lagDetector, 20);
  expect(lagDetector.isSlow(0)).toBe(true);
  lagDetector.forget(0);
  expect(lagDetector.isSlow(0)).toBe(false);
});
