import { expect, test } from "vitest";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { defaultParameters } from "../../../parameters.ts";
import { Delays } from "./delays.ts";

test("only the coordinator that has blocked execution is bypassed, and only for 20 s", () => {
  let millis = 0;
  const context = { self: 0, faults: FaultModel.hybrid(3), parameters: defaultParameters(3), superior: {} };
  const instances = { order: { primary: 0 }, of: () => ({ hasDecided: () => false }) };
  const delays = new Delays({
    context: { ...context, monotonicClock: () => millis },
    state: { instances, assignments: { hasAny: true } },
    recipe: { disseminate: {} },
    port: { setTimer: () => {} },
  } as never);
  const bypassedAt = (time: number): number[] => {
    millis = time;
    return [1, 2].filter((instance) => delays.mustAwaitDecision(instance, 2));
  };
  delays.execution.onBlocked({ type: "reference", instance: 2, seq: 1 });
  millis = 500;
  delays.execution.onDecided(2, 1);
  expect([500, 20_499, 20_500].map(bypassedAt)).toEqual([[2], [2], []]);
});
