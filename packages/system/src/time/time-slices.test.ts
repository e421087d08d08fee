import { expect, onTestFinished, test, vi } from "vitest";
import { TimeSlices } from "./time-slices.ts";

test("two queues with backlogs each get twice the time of a sync, and do not prolong each other", () => {
  let now = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const queues = [new TimeSlices(), new TimeSlices()];
  const lengths: number[] = [];
  for (const syncMillis of [0, 10, 10, 0]) {
    now += syncMillis;
    for (const slices of queues) {
      const start = now;
      slices.begin();
      while (!slices.interrupts()) now += 1;
      lengths.push(now - start);
    }
  }
  expect(lengths).toEqual([3, 3, 21, 21, 21, 21, 3, 3]);
});
