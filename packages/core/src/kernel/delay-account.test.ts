import { expect, test } from "vitest";
import { DelayAccount } from "./delay-account.ts";

/** The number of delays, one in each period, after which a limit of 1,000 is reached; 0 if it never is. */
function delaysUntilLimit(delay: number, period: number): number {
  const account = new DelayAccount(1_000);
  const reached = Array.from({ length: 1_000 }, (_, i) => account.charge(i * period, i * period + delay));
  return reached.indexOf(true) + 1;
}

test("short delays add up unless they take less than an eighth of the time", () => {
  expect([100, 200, 400, 800].map((period) => delaysUntilLimit(100, period))).toEqual([10, 12, 18, 0]);
});

test("overlapping delays count once", () => {
  expect(delaysUntilLimit(500, 100)).toBe(6);
});

test("a long outage is forgiven as soon as a short one", () => {
  const account = new DelayAccount(1_000);
  expect([account.charge(0, 1e6), account.charge(1e6 + 2_000, 1e6 + 2_010)]).toEqual([true, false]);
});
