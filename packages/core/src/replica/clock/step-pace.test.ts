import { expect, test } from "vitest";
import { StepPace } from "./step-pace.ts";

test("a replica pauses for half as long as the last round took, and not for a clock that is set back", () => {
  const pace = new StepPace();
  expect([pace.millisUntilReading(1, 1_000), pace.millisUntilReading(1, 1_250)]).toEqual([250, 0]);
  expect(pace.millisUntilReading(2, 1_290)).toBe(20);
  expect(pace.millisUntilReading(3, 60_000)).toBe(250);
  expect(pace.millisUntilReading(3, 5)).toBe(0);
});

test("between the rounds of a job, a replica pauses for as long as the last round took", () => {
  const pace = new StepPace();
  pace.millisUntilReading(1, 1_000, true);
  expect(pace.millisUntilReading(2, 1_290, true)).toBe(40);
});
