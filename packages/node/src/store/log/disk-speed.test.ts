import { expect, test } from "vitest";
import { DiskSpeed } from "./disk-speed.ts";

/** How many of 100 syncs run on another thread, where each is measured 1.5 ms longer. */
function syncsOnThread(speed: DiskSpeed, diskMillis: number): number {
  let count = 0;
  for (let sync = 0; sync < 100; sync += 1) {
    count += Number(speed.isSlow);
    speed.add(diskMillis + (speed.isSlow ? 1.5 : 0));
  }
  return count;
}

test("a slow disk is synced on another thread, and on the event loop again once it is quick", () => {
  const speed = new DiskSpeed();
  expect([0.4, 5, 5, 0.4].map((millis) => syncsOnThread(speed, millis))).toEqual([0, 91, 100, 8]);
});
