// A size step stands for at most about 10 ns, and for at most 2.7 bytes that can stay in memory.
import { isMap, isSet } from "node:util/types";
import { countSteps } from "../../metering/counting.ts";
import { meter as sharedMeter } from "../../metering/meter.ts";

export type BuiltIn = (this: unknown, ...args: unknown[]) => unknown;
/** Calls a built-in, and counts that call. */
export type Price = (builtIn: BuiltIn, self: unknown, args: unknown[]) => unknown;

const meter = sharedMeter;
const sizeGetter = (prototype: object) =>
  Reflect.getOwnPropertyDescriptor(prototype, "size")?.get as (this: unknown) => number;
/** A subclass may have a `size` of its own. */
const mapSize = sizeGetter(Map.prototype);
const setSize = sizeGetter(Set.prototype);

/** The size steps for one of each. */
export const STEPS = {
  /** In a new value. */
  byte: 0.375,
  character: 0.75,
  item: 3,
  /** A small object, such as an iterator, or a text that refers to other texts. */
  object: 12,
  /** In a hash table. */
  entry: 30,
  /** Of a list for which V8 has no fast path. */
  slowItem: 15,
  comparedCharacter: 0.0625,
  /** Printing a number that is no small integer. */
  fraction: 40,
} as const;

/** Versions of V8 word their errors differently, so messages up to this length have one price. */
export const V8_MESSAGE_MAX = 512;

/** Counts size steps, and throws at the limit. */
export function chargeSize(steps: number): void {
  if (!(steps > 0)) return;
  meter.sizeSteps += Math.ceil(steps);
  if (meter.sizeSteps > meter.sizeRoom) countSteps(0);
}

/** As {@link chargeSize}, for work of the rule `countsEngineWork`. Without that rule, only the operator learns of it. */
export function chargeEngine(steps: number): void {
  if (!meter.limits.skipsEngineWork) chargeSize(steps);
  else if (steps > 0) meter.skippedSteps += Math.ceil(steps);
}

/** Returns a function that gives each call a value of its own. No count may depend on an earlier call. */
export function perCall<Value>(make: (earlier?: Value) => Value): () => Value {
  let call: unknown = null;
  let value: Value;
  return () => {
    if (call !== meter.call) {
      value = make(value);
      call = meter.call;
    }
    return value;
  };
}

/** The number of characters, items or entries, where reading that number runs none of a service's code. */
export function lengthOf(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (Array.isArray(value)) return listLength(value);
  if (typeof value !== "object") return 0;
  if (ArrayBuffer.isView(value)) return (value as Uint8Array).length ?? 0;
  if (value instanceof Map) return isMap(value) ? mapSize.call(value) : 0;
  return value instanceof Set && isSet(value) ? setSize.call(value) : 0;
}

/** A list of the state counts each read. The steps of this read count as size steps. */
function listLength(list: unknown[]): number {
  const { steps } = meter;
  const { length } = list;
  const taken = meter.steps - steps;
  meter.steps = steps;
  chargeSize(taken);
  return length;
}

export function isLatin1(text: string): boolean {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 0xff) return false;
  return true;
}

/** An item of a list that is one character of a text. V8 has a text ready for each character of Latin-1. */
export function characterItemSteps(text: string): number {
  return isLatin1(text) ? 2 * STEPS.item : STEPS.object;
}

/** The memory of a new value, without that of its items. */
export function memorySteps(value: unknown): number {
  if (typeof value === "string") return STEPS.character * value.length;
  if (typeof value !== "object") return 0;
  if (Array.isArray(value)) return STEPS.object + STEPS.item * value.length;
  if (ArrayBuffer.isView(value)) return 6 * STEPS.object + STEPS.byte * value.byteLength;
  return STEPS.object + STEPS.entry * lengthOf(value);
}

/** Charges before the built-in runs. */
export function before(
  stepsOf: (self: unknown, args: unknown[]) => number,
  next: Price = Reflect.apply,
): Price {
  return (builtIn, self, args) => {
    chargeSize(stepsOf(self, args));
    return next(builtIn, self, args);
  };
}

/** Charges by the result. The operands must bound one run of the built-in. */
export function after(
  stepsOf: (result: unknown, self: unknown, args: unknown[]) => number,
  next: Price = Reflect.apply,
): Price {
  return (builtIn, self, args) => {
    const result = next(builtIn, self, args);
    chargeSize(stepsOf(result, self, args));
    return result;
  };
}

/** For a built-in that takes constant time. */
export function fixed(steps: number, next: Price = Reflect.apply): Price {
  return before(() => steps, next);
}

/** For each owner, such as `Array.prototype`, the prices of its functions. Spaces separate names with one price. */
export type PriceList = Readonly<Record<string, Readonly<Record<string, Price | null>>>>;
