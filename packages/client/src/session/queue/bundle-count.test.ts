import { expect, test } from "vitest";
import { BundleCount } from "./bundle-count.ts";

test("bundles grow while replies are quick, shrink when they are late, and begin anew after a burst", () => {
  const count = new BundleCount();
  const after = (millis: number, calls?: number): number => {
    for (let reply = 0; reply < 8; reply += 1) count.onReply(calls ?? count.max, 1_000 * millis);
    return count.max;
  };
  expect([after(300), after(800), after(300, 1), after(800), after(1_200), after(300)]).toEqual([
    512, 512, 32, 32, 8, 512,
  ]);
});
