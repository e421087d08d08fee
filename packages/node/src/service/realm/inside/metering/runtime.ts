import { isProxy } from "node:util/types";
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { markObject } from "@destiny/core/service/values/inherited-members";
import { RUNTIME } from "../../../instrumentation/insertions.ts";
import { noteThrown } from "../../metering/meter.ts";
import { bigIntSteps, ENTRY_STEPS } from "./built-in-costs.ts";
import { callee, isEval, on, onOwner } from "./counted-built-ins.ts";
import { charge, checkLength, countArguments, enter, Frame, leave, levelsOf, step } from "./counters.ts";
import { countedSource } from "./generated-functions.ts";

/** Making an error with its stack, and throwing it. */
const THROW_STEPS = 500;

/** Whether the optional chain that is being evaluated has met null or undefined. */
let isChainCut = false;

/** What instrumented code calls. A function that takes the value of an expression returns that value. */
export const METERING_RUNTIME: object = {
  ...{ step, enter, leave, levelsOf, on, onOwner, callee, checkLength },
  mark: (value: unknown) => markObject(value),
  frame: (steps: number, levels: number) => new Frame(steps, levels),
  source: (given: unknown, source: unknown) => (isEval(given) ? countedSource(source) : source),
  caught(steps: number, error: unknown): void {
    noteThrown(error);
    step(THROW_STEPS + steps);
  },
  link(value: unknown): unknown {
    isChainCut = value === null || value === undefined;
    return value;
  },
  inChain(receiver: unknown, name: string, through: typeof on, isLast: boolean): object | undefined {
    if (!isChainCut) return { $destiny: through(receiver, name) };
    isChainCut = !isLast;
    return undefined;
  },
  spread(items: Iterable<unknown> | undefined): unknown {
    // V8 makes the error for a value that cannot be spread.
    if (!Array.isArray(items) && typeof items?.[Symbol.iterator] !== "function") return items;
    const list = Array.isArray(items) ? items : [...items];
    countArguments(list.length);
    return list;
  },
  list(made: unknown[]): unknown {
    step(4 * made.length);
    return made;
  },
  object(made: object): unknown {
    step(3 * ENTRY_STEPS * Object.keys(made).length);
    return made;
  },
  number(value: unknown): unknown {
    if (typeof value !== "number") step(typeof value === "bigint" ? bigIntSteps(value) : 4);
    return value;
  },
  /** The key of an assignment, which may add a member to a large object. */
  key(value: unknown): unknown {
    if (typeof value === "string") step(4 * ENTRY_STEPS);
    return value;
  },
  exponent(value: unknown): unknown {
    if (typeof value === "bigint") charge(4 * Number(value) + (Number(value) * Number(value)) / 256);
    return value;
  },
  /** A proxy in a `with` statement may claim all names. */
  scope(value: object): object {
    const has = (_: object, name: string | symbol) => !String(name).startsWith(RUNTIME) && name in value;
    return isProxy(value) ? new Proxy(value, { has }) : value;
  },
};
freezeClass(METERING_RUNTIME);
freezeClass(Frame);
