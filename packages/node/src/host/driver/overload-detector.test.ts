import { expect, test } from "vitest";
import { OverloadDetector } from "./overload-detector.ts";

/** A replica whose event loop is active for one part of the time, and which has a processor for another. */
function replica(): { crowded(active: number, processor: number, millis?: number): boolean } {
  const passed = { elapsed: 0, processor: 0, active: 0 };
  const overload = new OverloadDetector({
    elapsed: () => passed.elapsed,
    processor: () => passed.processor,
    active: () => passed.active,
  });
  return {
    crowded(active, processor, millis = 5_000) {
      passed.elapsed += millis;
      passed.active += active * millis;
      passed.processor += processor * millis;
      return overload.crowded;
    },
  };
}

test("a replica is crowded when its event loop is busy nearly all the time, until it is clearly less busy", () => {
  const it = replica();
  expect(it.crowded(0.8, 1)).toBe(false);
  expect(it.crowded(0.95, 1.2)).toBe(true);
  expect(it.crowded(0.7, 0.9)).toBe(true);
  expect(it.crowded(0.5, 0.9)).toBe(false);
});

test("a replica is not overloaded if it only waits for a processor, or if other threads use one", () => {
  expect(replica().crowded(0.95, 0.5)).toBe(false);
  expect(replica().crowded(0.5, 1.8)).toBe(false);
});

test("a busy moment is not measured by itself", () => {
  const it = replica();
  expect(it.crowded(1, 1, 100)).toBe(false);
  expect(it.crowded(0.1, 0.1)).toBe(false);
});
