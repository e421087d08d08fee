import { DiskWait, diskWaits } from "@destiny/system/files/writing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DiskHealth, type StoreFailure } from "./disk-health.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Watches a write that never ends, and returns the failures that are reported. */
function stalled(): StoreFailure[] {
  const failures: StoreFailure[] = [];
  new DiskHealth((failure) => void failures.push(failure)).watch(new Promise(() => {}), () => {});
  return failures;
}

test("a disk that does not answer for a minute has failed", async () => {
  const failures = stalled();
  await vi.advanceTimersByTimeAsync(59_000);
  expect(failures).toEqual([]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(failures.map(({ message }) => message)).toEqual([
    expect.stringMatching(/no answer to a write for 60 s/),
  ]);
});

test("time in which the process was stopped does not count", async () => {
  const failures = stalled();
  await vi.advanceTimersByTimeAsync(4_000);
  // An hour passes at once: what was due in it is due once.
  const now = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => now + 3_600_000);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(failures).toEqual([]);
  vi.restoreAllMocks();
});

test("the watchdog sees the age of a timed write until the write ends", async () => {
  void new DiskHealth(() => {}).timed(new Promise((resolve) => setTimeout(resolve, 12_500)));
  await vi.advanceTimersByTimeAsync(12_000);
  expect(diskWaits[DiskWait.BackgroundSeconds]).toBe(11);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(diskWaits[DiskWait.BackgroundSeconds]).toBe(0);
});
