import { expect, test } from "vitest";
import { BatchPacer } from "./batch-pacer.ts";
import type { Effect } from "./effects.ts";
import { Port } from "./port.ts";

const DELAY = 5;
const busy = { full: false, idle: false };
const idle = { ...busy, idle: true };

function made(): { pacer: BatchPacer; delays: number[] } {
  const delays: number[] = [];
  const push = (effect: Effect): void => void (effect.type === "set-timer" && delays.push(effect.delay));
  return { pacer: new BatchPacer(new Port({ push }, 0), 1, DELAY), delays };
}

/** The first of all, which is under way from here on. */
function begin(pacer: BatchPacer): void {
  expect(pacer.ready({ count: 1, ...idle })).toBe(true);
  pacer.proposed(1);
}

test("while a proposal is under way, the next one waits for one delay: far replicas take many to answer", () => {
  const { pacer, delays } = made();
  begin(pacer);
  expect(pacer.ready({ count: 1, ...busy })).toBe(false);
  expect(delays).toEqual([DELAY]);
  pacer.onTimer();
  expect(pacer.ready({ count: 1, ...busy })).toBe(true);
});

test("those who are answered are waited for: as many as were in play, or until the delay is over", () => {
  const { pacer } = made();
  begin(pacer);
  expect(pacer.ready({ count: 2, ...busy })).toBe(false);
  expect(pacer.ready({ count: 2, ...idle })).toBe(false);
  expect(pacer.ready({ count: 3, ...idle })).toBe(true);
  expect(pacer.ready({ count: 2, ...idle })).toBe(false);
  pacer.onTimer();
  expect(pacer.ready({ count: 2, ...idle })).toBe(true);
});

test("a full proposal never waits", () => {
  const { pacer } = made();
  begin(pacer);
  expect(pacer.ready({ count: 1, ...busy, full: true })).toBe(true);
});
