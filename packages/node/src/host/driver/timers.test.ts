import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { Timers } from "./timers.ts";

const MILLI = 1_000;
const HOUR = 3_600_000 * MILLI;

let timers: Timers;
afterEach(() => {
  timers.close();
  vi.restoreAllMocks();
});

/** Opens the timers, and returns the list of those that have fired, as "instance.timer". */
function open(onFire: () => void = () => {}): string[] {
  const fired: string[] = [];
  timers = new Timers((instance, timer) => {
    fired.push(`${instance}.${timer}`);
    onFire();
  });
  return fired;
}

test("timers fire in the order of their deadlines, except those that were cancelled or restarted", async () => {
  const fired = open();
  timers.set(9, 9, HOUR);
  timers.set(65_535, 1, 60 * MILLI);
  timers.set(0, 2, 5 * MILLI);
  timers.set(0, 3, MILLI);
  timers.set(0, 4, MILLI);
  timers.cancel(0, 3);
  timers.set(0, 4, HOUR);
  await expect.poll(() => fired.length === 2).toBe(true);
  expect(fired).toEqual(["0.2", "65535.1"]);
});

test("a timer does not fire at the deadline of one that was cancelled", async () => {
  let firedAt = 0;
  open(() => {
    firedAt = performance.now();
  });
  timers.set(0, 1, MILLI);
  timers.cancel(0, 1);
  const start = performance.now();
  timers.set(0, 1, 30 * MILLI);
  await expect.poll(() => firedAt > 0).toBe(true);
  expect(firedAt - start).toBeGreaterThanOrEqual(29);
});

test("a timer that is due does not fire if the timer before it cancels it", async () => {
  const fired = open(() => timers.cancel(0, 2));
  timers.set(0, 1, 0);
  timers.set(0, 2, 0);
  await expect.poll(() => fired.length > 0).toBe(true);
  await sleep(5);
  expect(fired).toEqual(["0.1"]);
});

test("a timer that is set and cancelled for each slot uses one timer of Node", async () => {
  open();
  const spy = vi.spyOn(globalThis, "setTimeout");
  for (let slot = 0; slot < 100; slot += 1) {
    timers.set(0, 1, HOUR);
    await nextTurn();
    timers.cancel(0, 1);
  }
  expect(spy).toHaveBeenCalledTimes(1);
});

test("a timer that is cancelled in the turn that has set it uses no timer of Node", async () => {
  open();
  const spy = vi.spyOn(globalThis, "setTimeout");
  timers.set(0, 1, MILLI);
  timers.cancel(0, 1);
  await nextTurn();
  expect(spy).not.toHaveBeenCalled();
});

test("a due timer waits for a backlog of input, which can cancel it", async () => {
  const fired: number[] = [];
  let turns = 0;
  timers = new Timers(
    (_, timer) => fired.push(timer),
    () => {
      turns += 1;
      if (turns === 2) timers.cancel(0, 1);
      return turns < 2;
    },
  );
  timers.set(0, 1, MILLI);
  timers.set(0, 2, MILLI);
  await expect.poll(() => fired.length > 0).toBe(true);
  expect(fired).toEqual([2]);
});

test("a timer fires after a second if the backlog of input never ends", async () => {
  const start = performance.now();
  await new Promise((resolve) => {
    timers = new Timers(resolve, () => true);
    timers.set(0, 1, MILLI);
  });
  expect(performance.now() - start).toBeGreaterThan(990);
});
