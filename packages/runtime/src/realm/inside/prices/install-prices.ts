// Every function of the language has a price: by the sizes of its operands and result, unless a list has a better one.
import { ITERATOR_PROTOTYPE } from "../../../determinism/built-ins/list-built-ins.ts";
import { hasNode26 } from "../../../determinism/portable/language-level.ts";
import { keepMessage } from "../../engine-messages.ts";
import { meter } from "../../metering/meter.ts";
import { replaceNative } from "../metering/generated-functions.ts";
import { patternPrices } from "../patterns/pattern-prices.ts";
import { FUNCTION_PRICES } from "./function-prices.ts";
import { listed } from "./iteration.ts";
import { read } from "./joined-texts.ts";
import { joinPrice, LIST_PRICES } from "./list-prices.ts";
import { NESTED_PRICES } from "./nested-prices.ts";
import { NODE_26_PRICES } from "./node-26-prices.ts";
import { OBJECT_PRICES } from "./object-prices.ts";
import { writeOneNaN } from "./one-nan.ts";
import { printed } from "./operators.ts";
import { priced, setPrice } from "./priced-functions.ts";
import {
  after,
  type BuiltIn,
  before,
  chargeSize,
  fixed,
  lengthOf,
  memorySteps,
  type Price,
  type PriceList,
  STEPS,
} from "./sizes.ts";
import { TEXT_PRICES } from "./text-prices.ts";

const { apply, getPrototypeOf } = Reflect;
/** V8 collects the stack of a new error. */
const ERROR_STEPS = 1_200;
const PRINT_STEPS = 5_000;

const operandSteps = (value: unknown): number =>
  typeof value === "function" ? 200 : STEPS.item * lengthOf(read(printed(value)));

/** The price of each built-in that no list names. */
const bySizes: Price = before(
  (self, args) =>
    args.reduce<number>((sum, each) => sum + operandSteps(each), 3 * STEPS.entry + operandSteps(self)),
  after(memorySteps),
);

const error: Price = (builtIn, self, args) => {
  chargeSize(ERROR_STEPS + STEPS.character * lengthOf(printed(args[0])));
  const made = apply(builtIn, self, args);
  keepMessage(made);
  return made;
};

/** The steps inside `console` count as size steps. */
const printing: Price = (builtIn, self, args) => {
  const { steps } = meter;
  apply(builtIn, self, args);
  const taken = meter.steps - steps;
  meter.steps = steps;
  chargeSize(taken);
};

const OTHER_PRICES: PriceList = {
  console: {
    "log info warn error debug trace dir table assert": fixed(PRINT_STEPS, printing),
  },
  "Symbol.prototype": { "valueOf @toPrimitive": null },
  Error: { captureStackTrace: fixed(ERROR_STEPS) },
  "Function.prototype": { toString: after((text) => 100 + 20 * lengthOf(text)), "@hasInstance": null },
  globalThis: {
    "Error EvalError RangeError ReferenceError SyntaxError TypeError URIError": error,
    AggregateError: (builtIn, self, [errors, ...others]) =>
      error((...given) => builtIn(listed(errors), ...given), self, others),
  },
};

function ownerAt(path: string): object {
  if (path === "Iterator.prototype") return ITERATOR_PROTOTYPE;
  const [name = "", member] = path.split(".");
  const owner = name === "TypedArray" ? getPrototypeOf(Int8Array) : Reflect.get(globalThis, name);
  return member === undefined ? owner : owner[member];
}

/** Destiny installs some functions as accessors. V8's own getters throw for a prototype. */
function functionsOf(owner: object): unknown[] {
  return Reflect.ownKeys(owner).flatMap((key) => {
    const { value, get, set } = Reflect.getOwnPropertyDescriptor(owner, key) ?? {};
    if (key === "constructor" || key === "prototype" || key === "arguments" || key === "caller") return [];
    return [set === undefined ? value : get?.call(owner)];
  });
}

/** `*` names all functions of an owner, and `@iterator` a member with that symbol. Later entries win. */
function* entriesOf(list: PriceList): Generator<[unknown, Price | null]> {
  for (const [path, prices] of Object.entries(list)) {
    const owner = ownerAt(path);
    const named = (name: string): unknown =>
      Reflect.get(owner, name[0] === "@" ? Reflect.get(Symbol, name.slice(1)) : name);
    for (const [names, price] of Object.entries(prices))
      for (const each of names === "*" ? functionsOf(owner) : names.split(" ").map(named))
        yield [each, price];
  }
}

let ofPatterns: ReturnType<typeof patternPrices> = [];

/** Replaces the few built-ins that must count by themselves. To be called before the built-ins are frozen. */
export function preparePrices(): void {
  countImplicitJoins();
  ofPatterns = patternPrices();
  // These are the only setters that convert their value.
  for (const key of ["input", "$_"]) {
    const native = Reflect.getOwnPropertyDescriptor(RegExp, key)?.set as BuiltIn;
    const set = (value: unknown): unknown => native(printed(value));
    Object.defineProperty(RegExp, key, { set });
  }
}

/** To be called once the realm has its final built-ins. `globals` names those of the language. */
export function installPrices(globals: readonly string[]): void {
  const owners = [...globals, "TypedArray"].map((name) => Object(ownerAt(name)));
  const all = owners.flatMap((each) => [each, ...functionsOf(each), ...functionsOf(Object(each.prototype))]);
  const always = new Map<unknown, Price | null>([...ofPatterns, ...entriesOf(FUNCTION_PRICES)]);
  const prices = new Map<unknown, Price | null>([
    ...all.map((each) => [each, bySizes] as const),
    ...[TEXT_PRICES, LIST_PRICES, OBJECT_PRICES, NESTED_PRICES, OTHER_PRICES].flatMap((list) => [
      ...entriesOf(list),
    ]),
    ...entriesOf(hasNode26() ? NODE_26_PRICES : {}),
    ...always,
  ]);
  writeOneNaN(prices);
  // An error inherits these methods from the process, and not from the realm.
  for (const name of Object.getOwnPropertyNames(Object.prototype)) {
    const inherited = Reflect.get(Error.prototype, name);
    if (!prices.has(inherited)) prices.set(inherited, prices.get(Reflect.get({}, name)) ?? null);
  }
  for (const [builtIn, price] of prices)
    if (typeof builtIn === "function" && price !== null)
      setPrice(builtIn as BuiltIn, price, always.has(builtIn));
}

/** Any conversion of a list calls its `toString`, so that method is replaced. */
function countImplicitJoins(): void {
  const value = replaceNative(Array.prototype, "toString", {
    apply(native, self) {
      const join = meter.call !== undefined ? self?.join : undefined;
      if (typeof join !== "function") return apply(native, self, []);
      chargeSize(2 * STEPS.entry);
      // The inner lists of a join add only their own levels.
      return join === Array.prototype.join
        ? joinPrice(join, self, [])
        : apply(priced(join) as BuiltIn, self, []);
    },
  });
  Object.defineProperty(ownerAt("TypedArray.prototype"), "toString", { value });
}
