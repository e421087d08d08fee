import { expect, test } from "vitest";
import { BundlePacer, returningBytesOf } from "./bundle-pacer.ts";

/** A pacer after the reply to so many operations of 100 bytes, and after turns without a new operation. */
function afterReply(operations: number) {
  const turns: (() => void)[] = [];
  const timers = new Set<() => void>();
  const state = { sends: 0 };
  class Countdown {
    readonly stop: () => void;
    constructor(_millis: number, callback: () => void) {
      timers.add(callback);
      this.stop = () => timers.delete(callback);
    }
  }
  const pacer = new BundlePacer(
    { runningMillis: () => 0, atEndOfTurn: (callback) => turns.push(callback), Countdown },
    () => {
      state.sends += 1;
    },
  );
  const sendsAfterTurns = (): number => {
    while (turns.length > 0) turns.shift()?.();
    return state.sends;
  };
  pacer.gather(returningBytesOf(operations, 100 * operations));
  sendsAfterTurns();
  return { pacer, timers, sendsAfterTurns };
}

test("after a reply to ten remote callers, the next request leaves when nine have called again", () => {
  const { pacer, timers, sendsAfterTurns } = afterReply(10);
  pacer.onQueued(false, 800);
  expect(sendsAfterTurns()).toBe(0);
  pacer.onQueued(false, 100);
  expect([sendsAfterTurns(), timers.size]).toEqual([1, 0]);
});

test("if the answered callers do not call again, a timer sends the next request", () => {
  const { timers, sendsAfterTurns } = afterReply(10);
  expect(sendsAfterTurns()).toBe(0);
  for (const fire of timers) fire();
  expect(sendsAfterTurns()).toBe(1);
});

test("after a reply to two callers, the next request waits for no caller", () => {
  expect(afterReply(2).sendsAfterTurns()).toBe(1);
});
