import { MessageChannel } from "node:worker_threads";
import { expect, onTestFinished, test, vi } from "vitest";
import { Countdown, runningMillis } from "./running-time.ts";

const STILL_MILLIS = 1_500;

/** As a stopped or paused process: nothing runs, and the system's clock goes on. */
function standStill(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STILL_MILLIS);
}

test("time in which the process stood still does not count", () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate", "clearImmediate"] });
  const start = Math.ceil(performance.now());
  const clock = vi.spyOn(performance, "now").mockReturnValue(start);
  onTestFinished(() => {
    clock.mockRestore();
    vi.useRealTimers();
  });
  const running = runningMillis();
  const called: string[] = [];
  const long = new Countdown(1_000, () => called.push("long"));
  new Countdown(20, () => called.push("short"));
  new Countdown(20, () => called.push("stopped")).stop();
  // Every timer is overdue by the system's clock.
  clock.mockReturnValue(start + STILL_MILLIS);
  vi.advanceTimersByTime(STILL_MILLIS);
  expect(runningMillis() - running).toBe(250);
  expect(called).toEqual(["short"]);
  long.stop();
});

test("a countdown ends after the input that came before its end", async () => {
  const order: string[] = [];
  const { port1, port2 } = new MessageChannel();
  port1.on("message", () => order.push("input"));
  const ended = new Promise<void>((resolve) => {
    new Countdown(10, () => {
      order.push("end");
      resolve();
    });
  });
  port2.postMessage("a message");
  standStill();
  await ended;
  port1.close();
  expect(order).toEqual(["input", "end"]);
});

test("the clock does not go back when fake timers are installed and removed", () => {
  const readings = [runningMillis()];
  vi.useFakeTimers({ toFake: ["performance"] });
  readings.push(runningMillis());
  vi.advanceTimersByTime(86_400_000);
  readings.push(runningMillis());
  vi.useRealTimers();
  readings.push(runningMillis());
  for (const [index, reading] of readings.entries())
    expect(reading).toBeGreaterThan((readings[index - 1] ?? 0) - 0.001);
});

test("under fake timers the clock has whole values, whatever the real clock showed before", () => {
  runningMillis();
  vi.useFakeTimers({ toFake: ["performance"] });
  const reading = runningMillis();
  vi.useRealTimers();
  expect(reading).toSatisfy(Number.isInteger);
});
