// The built-ins that recurse through a value. Each level of the value adds to the depth.
import { meter } from "../../metering/meter.ts";
import { enter, leave, VALUE_LEVELS } from "../metering/counters.ts";
import { shapeOfJson } from "../metering/json-shape.ts";
import { chargeKeys } from "./hash-keys.ts";
import { read } from "./joined-texts.ts";
import { indexed, listingSteps, newListSteps } from "./members.ts";
import { printed, textOf } from "./operators.ts";
import { calling, nested } from "./priced-functions.ts";
import {
  type BuiltIn,
  chargeSize,
  lengthOf,
  memorySteps,
  type Price,
  type PriceList,
  STEPS,
} from "./sizes.ts";

/** Taken before a realm of level 9 loses it. */
const { isRawJSON } = JSON as unknown as { isRawJSON(value: unknown): value is { rawJSON: string } };

const parse: Price = (builtIn, self, [given, reviver]) => {
  const text = textOf(given);
  const isRevived = typeof reviver === "function";
  chargeSize(50 + (isRevived ? 4 : 1.5) * text.length);
  const { depth, containers, members, commas } = shapeOfJson(text);
  chargeSize((isRevived ? 4 : 1) * (24 * containers + 40 * members + 8 * commas));
  if (meter.depth + VALUE_LEVELS * depth > meter.limits.depthMax) {
    // An invalid text gets its own error.
    builtIn.call(self, text);
    enter(0, VALUE_LEVELS * depth);
  }
  return builtIn.call(self, text, reviver);
};

/** Counts what `toJSON`, getters and the service's own replacer give. */
function countingReplacer(own: BuiltIn | undefined, indentation: number): BuiltIn {
  const { depth } = meter;
  const holders: unknown[] = [];
  return function replacer(key, given) {
    while (holders.length > 0 && holders.at(-1) !== this) holders.pop();
    leave(depth);
    enter(0, VALUE_LEVELS * holders.length);
    const value = own === undefined ? given : own.call(this, key, given);
    const characters = (key as string).length + 2 * indentation * holders.length;
    chargeSize(40 + holders.length / 4 + STEPS.character * characters);
    chargeWritten(value);
    if (typeof value === "object" && value !== null) holders.push(value);
    return value;
  };
}

function chargeWritten(value: unknown): void {
  if (typeof value === "string") chargeSize(escapedSteps(value));
  else if (typeof value === "number") printed(value);
  else if (ArrayBuffer.isView(value)) indexed(value);
  else chargeRaw(value);
}

function chargeRaw(value: unknown): void {
  if (isRawJSON(value)) chargeSize(value.rawJSON.length);
}

/** An escaped character takes up to six. */
function escapedSteps(text: string): number {
  chargeSize(read(text).length);
  let escaped = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code < 0x20 || code === 0x22 || code === 0x5c || code >> 11 === 0x1b) escaped += 1;
  }
  return 6 * escaped;
}

const stringify: Price = (builtIn, self, [value, replacer, space]) => {
  const indentation = Math.min(
    10,
    typeof space === "number" ? Math.max(0, space || 0) : lengthOf(read(space)),
  );
  chargeSize(50);
  if (!Array.isArray(replacer))
    return builtIn.call(
      self,
      value,
      countingReplacer(typeof replacer === "function" ? (replacer as BuiltIn) : undefined, indentation),
      space,
    );
  for (const each of replacer) chargeSize(2 * STEPS.entry + textOf(each).length);
  chargeTree(value, replacer, indentation, []);
  return builtIn.call(self, value, replacer, space);
};

/** For a list of names as the replacer. V8 looks for each name in each object. Calls no getter. */
function chargeTree(value: unknown, names: unknown[], indentation: number, path: unknown[]): void {
  chargeSize(STEPS.entry + (2 * indentation + 1) * path.length);
  if (typeof value === "string") chargeSize(escapedSteps(value));
  else chargeRaw(value);
  if (typeof value !== "object" || value === null || path.includes(value)) return;
  const depth = enter(0, VALUE_LEVELS);
  path.push(value);
  for (const key of Array.isArray(value) ? value.keys() : names) {
    chargeSize(lengthOf(key));
    chargeTree(Reflect.getOwnPropertyDescriptor(value, key as string)?.value, names, indentation, path);
  }
  path.pop();
  leave(depth);
}

/** For `structuredClone`, which copies a shared object once. Calls no getter. */
function chargeGraph(value: unknown, seen: Set<unknown>): void {
  if (typeof value !== "object" || value === null || seen.has(value)) return;
  seen.add(value);
  const depth = enter(0, VALUE_LEVELS);
  chargeSize(60 + (Array.isArray(value) ? newListSteps(value.length) : memorySteps(value)));
  if (value instanceof Map || value instanceof Set) chargeKeys(value.keys());
  const members = membersOf(value);
  chargeSize(STEPS.entry * members.length + listingSteps(members.length));
  for (const member of members) chargeGraph(member, seen);
  leave(depth);
}

function membersOf(value: object): unknown[] {
  if (ArrayBuffer.isView(value)) return [];
  if (value instanceof Map || value instanceof Set) return [...value.keys(), ...value.values()];
  return Object.keys(indexed(value)).map((key) => Reflect.getOwnPropertyDescriptor(value, key)?.value);
}

/** JSON and `structuredClone`. */
export const NESTED_PRICES: PriceList = {
  JSON: { parse: nested(calling(1, parse)), stringify: nested(calling(1, stringify)) },
  globalThis: {
    structuredClone: nested((builtIn, self, [value]) => {
      chargeGraph(value, new Set());
      return builtIn.call(self, value);
    }),
  },
};
