import { CreditStage } from "@destiny/testkit/client/credit-stage";
import { expect, test } from "vitest";
import { DeadlineError } from "../client-errors.ts";

test("a session neither reminds nor moves while bytes arrive, and does both on time afterwards", () => {
  const usual = new CreditStage(3);
  usual.send();
  const stage = new CreditStage(3);
  stage.send();
  stage.isReceiving = true;
  stage.pass(60_000);
  expect(stage.takeKinds()).toEqual([]);
  stage.isReceiving = false;
  expect(stage.untilMove()).toBe(usual.untilMove());
});

test("a call's deadline does not grow, and the next call leaves a coordinator that sends only other bytes", () => {
  const stage = new CreditStage(3);
  stage.isReceiving = true;
  const ticket = stage.submit(1, 10_000);
  expect(stage.until(() => stage.outcome(ticket) !== undefined)).toBe(10_000);
  expect(stage.error(ticket)).toBeInstanceOf(DeadlineError);
  stage.submit(2, 10_000);
  expect(stage.untilMove()).toBeLessThan(200);
});
