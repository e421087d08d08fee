import { expect, test } from "vitest";
import { CollectorChoice } from "./collector-choice.ts";

/** A client that has read through replica 1 in 100 ms, and then through its new coordinator 2. */
function moved(millis: number): CollectorChoice {
  const choice = new CollectorChoice();
  choice.onAnswered(1, 100, 100);
  expect(choice.choose(2), "a new coordinator is measured first").toBe(2);
  choice.onAnswered(2, millis, millis);
  return choice;
}

test("reads return to a former coordinator only if it is clearly nearer", () => {
  expect([50, 110, 200].map((millis) => moved(millis).choose(2))).toEqual([2, 2, 1]);
});

test("a former coordinator loses the reads when it fails or becomes slower, but not for a long answer", () => {
  const [failed, slow, long] = [moved(200), moved(200), moved(200)];
  failed.onFailed(1);
  slow.onAnswered(1, 600, 600);
  long.onAnswered(1, 600, 0);
  expect([failed, slow, long].map((choice) => choice.choose(2))).toEqual([2, 2, 1]);
});
