// Node's comparison recurses without a limit, and its rules change between versions.
import { types } from "node:util";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { equality } from "../prices/operators.ts";
import { lengthOf } from "../prices/sizes.ts";
import { converted } from "./conversions.ts";
import { KEPT_STEPS, sizeOf } from "./node-calls.ts";
import { refuseUnlisted } from "./unlisted.ts";

type Pair = [unknown, unknown];

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
const tagOf = (value: object): string => Object.prototype.toString.call(value);

/** As `==`, but `NaN` equals itself. */
export function isLooselyEqual(one: unknown, other: unknown): boolean {
  if (typeof one !== typeof other && (one ?? null) !== null && (other ?? null) !== null) {
    converted(one);
    converted(other);
  }
  // biome-ignore lint/suspicious/noDoubleEquals: assert.equal is defined by this operator.
  return one == other || Object.is(one, other);
}

/** Compares as `assert.deepStrictEqual` does, or without `isStrict` as `assert.deepEqual`. */
export function isDeepEqual(first: unknown, second: unknown, isStrict: boolean): boolean {
  const [isSame, kindOf] = isStrict ? [Object.is, Object.getPrototypeOf] : [isLooselyEqual, tagOf];
  const compared = new Map<object, Set<object>>();
  const pairs: Pair[] = [[first, second]];
  const isEqual = ([one, other]: Pair): boolean => {
    countSteps(20 + (sizeOf(one) >> 3));
    if (typeof one === "bigint") equality(one, other);
    if (!(isObject(one) && isObject(other))) return isObject(one) === isObject(other) && isSame(one, other);
    countSizeSteps(3 * KEPT_STEPS.object);
    const partners = compared.get(one) ?? new Set([one]);
    if (partners.has(other)) return true;
    compared.set(one, partners.add(other));
    return kindOf(one) === kindOf(other) && addParts(one, other, pairs);
  };
  // The loop also visits the pairs that it adds.
  for (const pair of pairs) if (!isEqual(pair)) return false;
  return true;
}

/** Returns false if the objects have different keys. */
function addParts(one: object, other: object, pairs: Pair[]): boolean {
  countSteps(10 * sizeOf(one, other));
  // Each index becomes a text.
  if (Array.isArray(one)) countSizeSteps(80 * (lengthOf(one) + lengthOf(other)));
  const keys = Object.keys(one);
  const otherKeys = Object.keys(other);
  countSteps(10 * (keys.length + otherKeys.length));
  countSizeSteps(30 * (keys.length + otherKeys.length));
  if (keys.length !== otherKeys.length || !keys.every((key) => Object.hasOwn(other, key))) return false;
  for (const key of keys) pairs.push([Reflect.get(one, key), Reflect.get(other, key)]);
  pairs.push([contentOf(one), contentOf(other)]);
  return !(types.isMap(one) || types.isSet(one)) || addEntries(one as never, other as never, pairs);
}

function addEntries(one: Map<unknown, unknown>, other: Map<unknown, unknown>, pairs: Pair[]): boolean {
  if (one.size !== other.size) return false;
  for (const key of one.keys()) {
    countSteps(10);
    countSizeSteps(20 + sizeOf(key) / 8);
    if (!other.has(key))
      return isObject(key) && refuseUnlisted("a deep comparison of objects that are keys of a Map or Set");
    if (types.isMap(one)) pairs.push([one.get(key), other.get(key)]);
  }
  return true;
}

/** What an object holds besides its enumerable members. */
function contentOf(value: object): unknown {
  if (Array.isArray(value)) return value.length;
  if (types.isDate(value) || types.isBoxedPrimitive(value)) return value.valueOf();
  if (types.isArrayBuffer(value)) return new globalThis.Uint8Array(value);
  if (types.isDataView(value))
    return new globalThis.Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return /^.object (Error|RegExp|URL)/.test(tagOf(value)) ? String(value) : undefined;
}
