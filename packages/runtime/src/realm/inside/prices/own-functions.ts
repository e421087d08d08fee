// Every function that Destiny hands to a service has a price: by the sizes of its arguments and
// result, unless `OWN_PRICES` has a better one. Functions that it returns get their price in turn
// (docs/design.md#metering).
import { isMap, isProxy, isSet } from "node:util/types";
import type { FunctionGuard } from "@destiny/core/service/values/function-guard";
import { isInstrumented } from "../../../instrumentation/insertions.ts";
import { meter as sharedMeter } from "../../metering/meter.ts";
import { asOwn, chargeArgument, chargeOwn, chargeResult, memberOf } from "./own-sizes.ts";
import { priced, setPricedVersion } from "./priced-functions.ts";
import { labelSteps, pairSteps } from "./sealed-prices.ts";
import type { BuiltIn } from "./sizes.ts";

const meter = sharedMeter;
const { apply, getPrototypeOf } = Reflect;
/** Taken before the realm replaces it with one that hides the instrumentation. */
const { toString: sourceOf } = Function.prototype;

const CALL_STEPS = 100;
/** A result with functions, each of which gets its price. */
const DEFINITION_STEPS = 24_000;
/** Before a function refuses a text in place of an object, it may have listed each character as a member. */
const WRONG_TYPE_FACTOR = 64;

/** How a function is charged in place of, or in addition to, the sizes of its arguments and result. */
interface OwnPrice {
  /** Whether the function itself counts the work that grows with its values. */
  readonly countsItself: boolean;
  steps(args: unknown[]): number;
}

const BY_SIZES: OwnPrice = { countsItself: false, steps: () => CALL_STEPS };
const FIXED: OwnPrice = { countsItself: true, steps: () => CALL_STEPS / 2 };
/** The functions of a whole service, which a replica otherwise calls, do much before they read an argument. */
const OF_SERVICE = {
  "*": { countsItself: false, steps: () => 60 * CALL_STEPS },
  create: { countsItself: false, steps: () => 2 * DEFINITION_STEPS },
};
const BY_LABELS: OwnPrice = { countsItself: false, steps: (args) => CALL_STEPS + labelSteps(args) };
const BY_PAIRS: OwnPrice = { countsItself: false, steps: (args) => BY_LABELS.steps(args) + pairSteps(args) };

const ITERATOR = "an iterator";
const OF_HANDLE = "entries keys page count sum Symbol.iterator nodejs.util.inspect.custom";
const OF_SCHEMA = { "validate run parse ~run": FIXED };
const OF_SEALED = { ...OF_SCHEMA, require: BY_PAIRS, "readersOf addReaders": BY_LABELS };
const OF_REFUSAL = { "() is": null };

/**
 * The exceptions, by the export or the kind of object from which a function comes, and by the function's name. `()` is
 * a result that is itself a function, and `*` any other name. A function with `null` counts all its work, and hands out no further function.
 */
const OWN_PRICES: Readonly<Record<string, Readonly<Record<string, OwnPrice | null>>>> = {
  "a context": {
    "caller callerName now id scheduled random emit schedule cancel send risingId user roles erase": null,
    "failures repeatFailure dismissFailure startJob job": null,
  },
  "a collection": { [`get has set insert delete index ${OF_HANDLE}`]: null },
  "an index": { [OF_HANDLE]: null },
  [ITERATOR]: { "next return nodejs.util.inspect.custom": null },
  command: { "()": FIXED },
  query: { "()": FIXED },
  internal: { "()": FIXED },
  attachment: OF_SCHEMA,
  sealed: OF_SEALED,
  sealedAttachment: OF_SEALED,
  defineService: OF_SERVICE,
  revertTo: OF_SERVICE,
  refusal: OF_REFUSAL,
  duplicateKey: OF_REFUSAL,
  indexBuilding: OF_REFUSAL,
};

const pricesByOrigin = new Map(
  Object.entries(OWN_PRICES).map(([origin, prices]) => [
    origin,
    new Map(
      Object.entries(prices).flatMap(([names, price]) => names.split(" ").map((name) => [name, price])),
    ),
  ]),
);

function priceOf(origin: string, name: string): OwnPrice | null {
  const prices = pricesByOrigin.get(origin);
  const listed = prices?.get(name);
  return listed === undefined ? (prices?.get("*") ?? BY_SIZES) : listed;
}

/** The built-ins, and the objects whose functions have their price. */
const visited = new WeakSet<object>();

/**
 * A service can pass a built-in through an own function, which must not change the built-in's price. Freezing adds
 * accessors, so the built-ins must already be frozen.
 */
export function exemptBuiltIns(builtIns: readonly object[]): void {
  for (const each of builtIns) {
    visited.add(each);
    for (const key of Reflect.ownKeys(each)) {
      const { get, set } = Reflect.getOwnPropertyDescriptor(each, key) ?? {};
      for (const accessor of [get, set]) if (accessor !== undefined) visited.add(accessor);
    }
  }
}

function counting(own: BuiltIn, origin: string, price: OwnPrice): BuiltIn {
  return function counted(this: unknown, ...args: unknown[]): unknown {
    const steps = meter.call === undefined ? 0 : chargeCall(price, args);
    try {
      const result = apply(own, this, args);
      if (!price.countsItself) takeResult(origin, "()", result);
      return result;
    } catch (error) {
      if (price === BY_SIZES && error instanceof TypeError) chargeOwn(WRONG_TYPE_FACTOR * steps);
      throw error;
    }
  };
}

/** Returns the steps that it has charged. */
function chargeCall(price: OwnPrice, args: unknown[]): number {
  const before = meter.ownSteps + meter.sizeSteps;
  // The sizes come first, because they pay for the walk that a price may take.
  if (!price.countsItself) for (const each of args) chargeArgument(each);
  chargeOwn(asOwn(() => price.steps(args)));
  return meter.ownSteps + meter.sizeSteps - before;
}

function takeResult(origin: string, name: string, result: unknown): void {
  if (meter.call !== undefined) {
    if (chargeResult(result)) return;
    chargeOwn(DEFINITION_STEPS);
  }
  priceAll(origin, name, result);
}

/** Gives a price to each own function that a value leads to. */
function priceAll(origin: string, name: string, root: unknown): void {
  const found: [name: string, value: unknown][] = [[name, root]];
  for (const [key, value] of found) {
    if (!isOpen(value)) continue;
    visited.add(value);
    if (typeof value === "function") {
      const price = priceOf(origin, key);
      if (price === null || !isOwn(value as BuiltIn)) continue;
      setPricedVersion(value, counting(value as BuiltIn, origin, price));
    }
    addMembers(found, value);
  }
}

/** Whether a value is an object that may lead to own functions without a price. */
function isOpen(value: unknown): value is object {
  if (Object(value) !== value || visited.has(value as object) || isProxy(value)) return false;
  const isForeignSchema =
    "~standard" in (value as object) && memberOf(memberOf(value, "~standard"), "vendor") !== "destiny";
  return !isForeignSchema && !ArrayBuffer.isView(value);
}

/** A service's functions are all instrumented. A class is not called, and a bound function has no source. */
function isOwn(given: BuiltIn): boolean {
  const source = sourceOf.call(given);
  return priced(given) === given && !isInstrumented(source) && !/^class\b|\[native code\] }$/.test(source);
}

function addMembers(found: [string, unknown][], owner: object): void {
  const add = (key: string, member: unknown): void => {
    if (Object(member) === member && key !== "constructor") found.push([key, member]);
  };
  const prototype = getPrototypeOf(owner);
  // The process's `Object.prototype` is no built-in of this realm.
  if (prototype !== null && getPrototypeOf(prototype) !== null) add("", prototype);
  for (const each of valuesOf(owner)) add("", each);
  for (const key of Array.isArray(owner) ? [] : Reflect.ownKeys(owner))
    add(typeof key === "symbol" ? `${key.description}` : key, memberOf(owner, key));
}

function valuesOf(table: object): Iterable<unknown> {
  if (Array.isArray(table)) return Object.values(table);
  if (isMap(table)) return Map.prototype.values.call(table);
  return isSet(table) ? Set.prototype.values.call(table) : [];
}

/** An export as a module gets it. A module may pass it to a built-in, which calls it without a price while the module loads. */
export function countedExport(name: string, value: unknown): unknown {
  if (typeof value !== "function") {
    priceAll(name, "", value);
    return value;
  }
  priceAll(name, "", { ...value });
  const counted = counting(value as BuiltIn, name, BY_SIZES);
  return new Proxy(value, { apply: (_, self, args) => apply(counted, self, args) });
}

/** A call can make many iterators, and entries in `visited` for each would slow down the garbage collector. */
function priceIterator(iterator: object): void {
  if (meter.call !== undefined) chargeOwn(2 * CALL_STEPS);
  if (!visited.has(getPrototypeOf(iterator) as object)) priceAll(ITERATOR, "", getPrototypeOf(iterator));
  for (const key of Object.keys(iterator))
    if (priceOf(ITERATOR, key) !== null) priceAll(ITERATOR, key, memberOf(iterator, key));
}

/** The members of the realm's guard by which the core hands out objects. */
export const OWN_GUARD: Pick<FunctionGuard, "priceMembers" | "countMember" | "countValue"> = {
  priceMembers: (origin, owner) => (origin === ITERATOR ? priceIterator(owner) : priceAll(origin, "", owner)),
  countMember(origin, name, value) {
    if (meter.call === undefined || priceOf(origin, name) === null) return;
    chargeOwn(CALL_STEPS);
    takeResult(origin, name, value);
  },
  countValue(value) {
    if (meter.call !== undefined) chargeArgument(value);
  },
};
