import { performance } from "node:perf_hooks";
import { expect, test } from "vitest";
import { DiskWaits } from "./disk-waits.ts";

test("waits are frequent while many recent reads are slow", () => {
  let now = 0;
  const waits = new DiskWaits(() => now);
  const afterReads = (count: number, slowEvery: number): boolean => {
    for (let read = 1; read <= count; read += 1) waits.onRead(now - (read % slowEvery === 0 ? 0.2 : 0.004));
    return waits.areFrequent;
  };

  expect([afterReads(10_000, 100), afterReads(10_000, 10)]).toEqual([false, true]);
  expect([afterReads(5_000, 1_000), afterReads(5, 1)]).toEqual([false, true]);
  now += 10_000;
  expect(waits.areFrequent).toBe(false);
});

test("reads are timed while the clock is forbidden to a service", () => {
  const installed = Object.getOwnPropertyDescriptor(performance, "now");
  performance.now = () => expect.unreachable();
  try {
    expect(new DiskWaits().now()).toBeGreaterThan(0);
  } finally {
    if (installed === undefined) Reflect.deleteProperty(performance, "now");
    else Object.defineProperty(performance, "now", installed);
  }
});
