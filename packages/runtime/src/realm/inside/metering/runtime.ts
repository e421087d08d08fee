import { isProxy } from "node:util/types";
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { fixFunctionGuard, functionGuard } from "@destiny/core/service/values/function-guard";
import { markObject } from "@destiny/core/service/values/inherited-members";
import { RUNTIME } from "../../../instrumentation/insertions.ts";
import { rewordMessage } from "../../engine-messages.ts";
import { countSizeSteps } from "../../metering/counting.ts";
import { countingGuard } from "../../metering/counting-guard.ts";
import { noteThrown } from "../../metering/meter.ts";
import { explainAbsent } from "../listed/errors.ts";
import { OWN_GUARD } from "../prices/own-functions.ts";
import { PRICES_RUNTIME } from "../prices/runtime.ts";
import { STEPS } from "../prices/sizes.ts";
import { enter, Frame, leave, levelsOf, step } from "./counters.ts";
import { countedSource, instrumentGeneratedFunctions } from "./generated-functions.ts";

/** Making an error with its stack, and throwing it. */
const THROW_STEPS = 500;
/** The memory of a suspended function. */
const FRAME_STEPS = 100;

/** Whether the optional chain that is being evaluated has met null or undefined. */
let isChainCut = false;

function errorSteps(error: unknown): number {
  // For the message of a TypeError, V8 parses the failing function again. For invalid JSON, V8 makes a script.
  if (error instanceof TypeError) return 16 * THROW_STEPS;
  return (error instanceof SyntaxError ? 4 : 2) * THROW_STEPS;
}

/** What instrumented code calls. A function that takes the value of an expression returns that value. */
export const METERING_RUNTIME: object = {
  step,
  enter,
  leave,
  levelsOf,
  ...PRICES_RUNTIME,
  mark: (value: unknown) => markObject(value),
  frame(steps: number, levels: number): Frame {
    countSizeSteps(FRAME_STEPS * levels);
    return new Frame(steps, levels);
  },
  source: (given: unknown, source: unknown) =>
    given === Reflect.get(globalThis, "eval") ? countedSource(source) : source,
  caught(steps: number, error: unknown): void {
    noteThrown(error);
    explainAbsent(error);
    countSizeSteps(STEPS.character * rewordMessage(error));
    step(THROW_STEPS + steps);
    countSizeSteps(errorSteps(error));
  },
  link(value: unknown): unknown {
    isChainCut = value === null || value === undefined;
    return value;
  },
  inChain(
    receiver: unknown,
    name: string,
    through: (receiver: unknown, name: string) => unknown,
    isLast: boolean,
  ): object | undefined {
    if (!isChainCut) return { $destiny: through(receiver, name) };
    isChainCut = !isLast;
    return undefined;
  },
  /** A proxy in a `with` statement may claim all names. */
  scope(value: object): object {
    const has = (_: object, name: string | symbol) => !String(name).startsWith(RUNTIME) && name in value;
    return isProxy(value) ? new Proxy(value, { has }) : value;
  },
};
freezeClass(METERING_RUNTIME);
freezeClass(Frame);

/** To be called before the realm's built-ins are frozen. */
export function installMetering(): void {
  fixFunctionGuard(countingGuard({ ...functionGuard(), ...OWN_GUARD }));
  instrumentGeneratedFunctions();
}
