// Keeps compiled patterns. A call pays for each of its patterns once, whether or not an earlier call has left it here.
import { countSizeSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";
import { forgetCarriers, sourceOf } from "./carried-source.ts";
import { unseen } from "./last-match.ts";
import { Pattern } from "./pattern.ts";
import { lengthSteps, syntaxSteps } from "./source-price.ts";

interface Entry {
  readonly pattern: Pattern;
  readonly syntaxSteps: number;
  paidBy: unknown;
}

/** What a call may spend without charge on patterns that it has not constructed. These are nearly always compiled. */
const FREE_STEPS = 5_000_000;
/** If the kept patterns have cost more, the next call begins without them. */
const KEPT_STEPS_MAX = 10_000_000;
const LOOKUP_STEPS = 16;
const ERROR_STEPS = 2_500;

const getter = <Value>(name: string) =>
  Reflect.getOwnPropertyDescriptor(RegExp.prototype, name)?.get as (this: unknown) => Value;
const getGlobal = getter<boolean | undefined>("global");
const FLAG_GETTERS = "hasIndices global ignoreCase multiline dotAll unicode unicodeSets sticky"
  .split(" ")
  .map(getter<boolean>);
/** The flags for each combination of the getters' results. */
const FLAGS = Array.from({ length: 256 }, (_, bits) =>
  [..."dgimsuvy"].filter((__, at) => bits & (1 << at)).join(""),
);

/** By source and flags. */
const kept = new Map<string, Map<string, Entry>>();
let keptSteps = 0;
let payer: unknown;
let freeSteps = 0;

/** Whether a value was made by `RegExp` or a literal, whatever its members say. */
export function isRegExp(value: unknown): value is RegExp {
  try {
    return typeof value === "object" && getGlobal.call(value) !== undefined;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    countSizeSteps(ERROR_STEPS);
    return false;
  }
}

/** The pattern that a regular expression has now. */
export function patternOf(regExp: RegExp): Pattern {
  let bits = 0;
  for (let at = 0; at < FLAG_GETTERS.length; at += 1) if (FLAG_GETTERS[at]?.call(regExp)) bits |= 1 << at;
  return compiled(sourceOf(regExp), FLAGS[bits] as string, false);
}

/** Throws a SyntaxError for an invalid source or flags. `isConstructed` if they may come from a client. */
export function compiled(source: string, flags: string, isConstructed: boolean): Pattern {
  if (payer !== meter.call) beginCall();
  countSizeSteps(LOOKUP_STEPS + source.length / 64 + flags.length);
  const entry = kept.get(source)?.get(flags);
  if (entry !== undefined && entry.paidBy === payer) return entry.pattern;

  const pay = isConstructed ? countSizeSteps : payBeyondFree;
  pay(lengthSteps(source));
  // `RegExp.$1` must not tell whether this replica had to compile.
  const steps = entry?.syntaxSteps ?? unseen(() => syntaxSteps(source, flags));
  pay(steps);
  const made = entry ?? add(source, flags, steps);
  const paysBound = !isConstructed && freeSteps > 0;
  if (paysBound) pay(made.pattern.bound.steps);
  made.pattern.beginCall(paysBound);
  made.paidBy = payer;
  return made.pattern;
}

function add(source: string, flags: string, steps: number): Entry {
  const pattern = unseen(() => new Pattern(source, flags));
  const entry = { pattern, syntaxSteps: steps, paidBy: undefined };
  kept.set(source, (kept.get(source) ?? new Map()).set(flags, entry));
  keptSteps += lengthSteps(source) + steps;
  return entry;
}

function beginCall(): void {
  payer = meter.call;
  freeSteps = FREE_STEPS;
  if (keptSteps <= KEPT_STEPS_MAX) return;
  kept.clear();
  forgetCarriers();
  keptSteps = 0;
}

function payBeyondFree(steps: number): void {
  const free = Math.min(steps, freeSteps);
  freeSteps -= free;
  countSizeSteps(steps - free);
}
