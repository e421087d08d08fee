import { DeadlineError, OverloadedError, RefusedError } from "@destiny/client/client-errors";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { drawCrowdPlan, FAULTS, faultyOf, TRIGGERS } from "./crowd-plan.ts";
import { type Call, Ledger } from "./ledger.ts";
import { Recovery } from "./recovery.ts";

test.each([
  [1, undefined, []],
  [0, new OverloadedError(), []],
  [1, new DeadlineError("late", true), []],
  [1, new OverloadedError(), ["refused calls that executed: 1"]],
  [1, new DeadlineError("late", false), ["refused calls that executed: 1"]],
  [1, new RefusedError(RefusalCode.NotAdmitted, [0, 1], "removed", true), []],
  [1, new RefusedError(RefusalCode.NotAdmitted, [0, 1]), ["refused calls that executed: 1"]],
  [0, undefined, ["answered calls that did not execute: 1"]],
  [2, undefined, ["repeated executions: 1"]],
])("the ledger judges %i executions of a call that ends with %s", async (executions, error, violations) => {
  const ledger = new Ledger(() => 1);
  const store = ledger.watch({ apply: (operation: Uint8Array) => operation });
  await ledger.call(10, async (operation) => {
    for (let done = 0; done < executions; done += 1) store.apply(operation);
    if (error) throw error;
  });
  expect(ledger.violations()).toEqual(violations);
});

/** One call in each second, after a trigger that ends at 10 s. */
function recoveryOf(changeAt: (began: number) => Partial<Call> | false): Recovery {
  const calls = Array.from(
    { length: 60 },
    (_, began): Call => ({
      began,
      executed: began,
      ended: began,
      outcome: "answered",
      ...changeAt(began),
    }),
  );
  return new Recovery(calls, { calmed: 10, prompt: 2, spare: 2 });
}

test("a recovery begins after the last late or refused call, and must last", () => {
  expect(recoveryOf(() => false).took(20)).toBe(0);
  expect(recoveryOf(() => false).took(19)).toBeNull();
  expect(recoveryOf((began) => began < 30 && { ended: began + 3 }).took(60)).toBe(20);
  expect(recoveryOf((began) => began === 50 && { outcome: "refused" }).took(60)).toBeNull();
});

test("only a backlog that executes adds to the time for a recovery", () => {
  expect(recoveryOf(() => ({ executed: 60 })).allowed).toBe(20);
  expect(recoveryOf(() => ({ executed: Infinity })).allowed).toBe(15);
});

test("plans have every trigger and fault and the largest sizes, and keep what is given", () => {
  const plans = Array.from({ length: 200 }, (_, seed) => drawCrowdPlan(seed, { rtt: 7 }));
  expect(new Set(plans.map(({ trigger }) => trigger))).toEqual(new Set(TRIGGERS));
  expect(new Set(plans.map(({ fault }) => fault))).toEqual(new Set(FAULTS));
  expect(plans.some(({ replicas }) => replicas === 19) && plans.some(({ users }) => users === 5_000)).toBe(
    true,
  );
  expect(
    plans.filter((plan) => plan.rtt !== 7 || (plan.fault !== "none" && faultyOf(plan).length === 0)),
  ).toEqual([]);
});
