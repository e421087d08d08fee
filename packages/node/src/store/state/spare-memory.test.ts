import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SpareMemory } from "./spare-memory.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function afterBurst(canDiscard: boolean) {
  const discard = vi.fn((_: Uint8Array) => canDiscard);
  const spare = new SpareMemory(8, discard);
  const arrays = Array.from({ length: 5 }, () => spare.take());
  for (const array of arrays) spare.giveBack(array);
  return { spare, arrays, discard };
}

test("the memory of a burst is discarded, but not what a steady load needs", () => {
  const { spare, arrays, discard } = afterBurst(true);

  for (let second = 0; second < 30; second += 1) {
    for (const array of [spare.take(), spare.take()]) spare.giveBack(array);
    vi.advanceTimersByTime(1_000);
  }

  expect(discard.mock.calls.map(([array]) => arrays.indexOf(array))).toEqual([0, 1, 2]);
  expect([spare.take(), spare.take(), spare.take()].map((array) => arrays.includes(array))).toEqual([
    true,
    true,
    false,
  ]);
});

test("memory that cannot be discarded is used again", () => {
  const { spare, arrays } = afterBurst(false);

  vi.advanceTimersByTime(60_000);

  expect(arrays.every(() => arrays.includes(spare.take()))).toBe(true);
});
