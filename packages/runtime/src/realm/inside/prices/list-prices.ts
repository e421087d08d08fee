import { isProxy } from "node:util/types";
import { meter } from "../../metering/meter.ts";
import { enter, leave, VALUE_LEVELS } from "../metering/counters.ts";
import { isIterable, isSlowList, listed } from "./iteration.ts";
import { read } from "./joined-texts.ts";
import { isSearchedDirectly, positionIn } from "./list-search.ts";
import { chargeElement, newListSteps } from "./members.ts";
import { equality, numberAt, numeric, printed, textOf } from "./operators.ts";
import { calling, nested } from "./priced-functions.ts";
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
  perCall,
  STEPS,
} from "./sizes.ts";
import { withNumbers } from "./text-prices.ts";

const { apply } = Reflect;
const { isView } = ArrayBuffer;
/** V8 keeps the items of a longer list among its large objects. */
const SHORT_LIST = 8_192;

/** The methods of lists take any value with a `length`. */
export function itemsIn(list: unknown): number {
  if (Array.isArray(list)) return lengthOf(list);
  return Math.max(0, numberAt([(read(list) as ArrayLike<unknown> | undefined)?.length], 0));
}

/** Going through so many items, at `steps` each where V8 has a fast path. */
function passSteps(list: unknown, steps: number, count = itemsIn(list)): number {
  if (count <= 8 || !isSlowList(list) || isView(list)) return count * steps;
  return count * Math.max(steps, (isProxy(list) ? 4 : 1) * STEPS.slowItem);
}

function positionAt(args: unknown[], at: number, length: number, absent: number): number {
  const given = numberAt(args, at, absent);
  return Math.min(length, given < 0 ? Math.max(0, length + given) : given);
}

/** The number of items between the two positions that begin at an argument. */
function rangeAt(args: unknown[], at: number, length: number): number {
  const from = positionAt(args, at, length, 0);
  return Math.max(0, positionAt(args, at + 1, length, length) - from);
}

/** A service's callback counts its own runs, so a frozen list costs no more than another. */
function eachItem(steps: number, next: Price = apply): Price {
  const stepsOf = (list: unknown): number => {
    const pass =
      Array.isArray(list) && !Object.isExtensible(list) ? steps * list.length : passSteps(list, steps);
    return 4 + pass;
  };
  return nested(calling(0, before(stepsOf, next)));
}

const untilFound: Price = (builtIn, self, [test, receiver]) => {
  if (typeof test !== "function") return builtIn.call(self, test);
  const length = itemsIn(self);
  chargeSize(STEPS.entry + length / (isSlowList(self) && length > 0x10_0000 ? 1 / STEPS.slowItem : 64));
  let last = 0;
  let runs = 0;
  const found = builtIn.call(self, (item: unknown, at: number, list: unknown) => {
    last = at;
    runs = runs + 1;
    chargeSize(6);
    return apply(test, receiver, [item, at, list]);
  });
  // `some` and `every` skip holes without a callback.
  if (builtIn === Array.prototype.some || builtIn === Array.prototype.every)
    chargeSize(passSteps(self, 2, (found === (builtIn === Array.prototype.some) ? last : length) - runs));
  return found;
};

/** Charges what comparing a long text or a BigInt with each item costs beyond comparing two words. A match from `from` on ends the search. */
function chargeComparisons(list: unknown, sought: unknown, length: number, from: number): void {
  if (typeof sought === "string" ? sought.length < 48 : typeof sought !== "bigint") return;
  if (!Array.isArray(list) || isProxy(list))
    return chargeSize(length * STEPS.comparedCharacter * lengthOf(sought));
  const steps = passSteps(list, 0.5, length) / length;
  for (let at = 0; at < length; at += 1) {
    const item = list[at];
    if (at % 8 === 0) chargeSize(8 * steps);
    equality(item, sought);
    if (at >= from && item === sought) return;
  }
}

function search(method: string, builtIn: BuiltIn, self: unknown, args: unknown[]): unknown {
  const length = itemsIn(self);
  const steps = typeof args[0] === "string" ? 1 : 0.25;
  const from = positionAt(args, 1, length, method === "lastIndexOf" ? length : 0);
  chargeComparisons(self, args[0], length, method === "lastIndexOf" ? length : from);
  if (builtIn === Array.prototype.includes && isProxy(self) && args.length === 1)
    return includesThroughProxy(self as unknown[], args[0], length);
  if (method === "includes" || (length > 0x10_0000 && !isView(self))) {
    chargeSize(passSteps(self, steps, length));
    return apply(builtIn, self, args);
  }
  const at = apply(builtIn, self, args) as number;
  const end = at < 0 && method === "indexOf" ? length : at;
  chargeSize(passSteps(self, steps, Math.abs(end - from)) + (isProxy(self) ? 5 * STEPS.entry : 0));
  return at;
}

function searching(method: "includes" | "indexOf" | "lastIndexOf"): Price {
  return (builtIn, self, args) => {
    if (!isSearchedDirectly(builtIn, self, args)) return search(method, builtIn, self, args);
    const at = positionIn(self, args[0], positionAt(args, 1, self.length, 0));
    return method === "includes" ? at >= 0 : at;
  };
}

/** A list of the state is too costly to charge for the items behind a match. */
function includesThroughProxy(list: unknown[], sought: unknown, length: number): boolean {
  for (let at = 0; at < length; at += 1) {
    chargeSize(3 * STEPS.slowItem);
    const item = list[at];
    if (item === sought || Object.is(item, sought)) return true;
  }
  return false;
}

const sorting: Price = (builtIn, self, args) => {
  const length = itemsIn(self);
  const rounds = 32 - Math.clz32(length);
  chargeSize(STEPS.object + length * (args[0] === undefined ? 6 * rounds : 30 + 5 * rounds));
  chargeSize(isProxy(self) ? 200 * length : 30);
  const [compare] = args;
  if (typeof compare === "function") args[0] = (one: unknown, other: unknown) => numeric(compare(one, other));
  else if (Array.isArray(self) && !isProxy(self)) chargeTextOrder(self, rounds);
  return apply(builtIn, self, args);
};

/** Without a callback, each comparison converts both items to texts. */
function chargeTextOrder(list: unknown[], rounds: number): void {
  const { sizeSteps } = meter;
  for (const each of list) if (typeof each !== "number" || (each | 0) !== each) printed(each);
  chargeSize(2 * rounds * (meter.sizeSteps - sizeSteps));
  for (const each of list) if (typeof each === "string") chargeSize((rounds * read(each).length) / 32);
}

/** The lists that are being joined. V8 gives an empty text for a list inside itself. */
const joinedLists = perCall((): unknown[] => []);

/** A list inside the list is converted by `toString`, which comes here again. */
export const joinPrice: Price = (builtIn, self, args) => {
  const joining = joinedLists();
  if (joining.includes(self)) return "";
  if (self === undefined || self === null) return apply(builtIn, self, args);
  const depth = enter(0, VALUE_LEVELS);
  const { length } = joining;
  joining.push(self);
  try {
    return joinItems(self as unknown[], args[0]);
  } finally {
    joining.length = length;
    leave(depth);
  }
};

function joinItems(list: ArrayLike<unknown>, separator: unknown): string {
  const length = itemsIn(list);
  const between = separator === undefined ? "," : textOf(separator);
  chargeSize(
    STEPS.entry +
      joinedLists().length / 4 +
      passSteps(list, 5, length) +
      STEPS.character * between.length * (length - 1),
  );
  const texts: string[] = [];
  for (let at = 0; at < length; at += 1) {
    const item = list[at] ?? "";
    if (typeof item === "number" && (item | 0) === item) chargeSize(6);
    else printed(item);
    const text = `${item}`;
    chargeSize(STEPS.character * text.length);
    texts.push(text);
  }
  return texts.join(between);
}

function chargeFlat(list: unknown, levels: number): void {
  const depth = enter(0, VALUE_LEVELS);
  const length = itemsIn(list);
  chargeSize((isProxy(list) ? 4 : 1) * (20 + 20 * length));
  for (let at = 0; levels >= 1 && at < length; at += 1) {
    const item = (list as unknown[])[at];
    if (Array.isArray(item)) chargeFlat(item, levels - 1);
  }
  leave(depth);
}

/** V8 copies all items one by one unless the receiver is a plain list. */
function concatSteps(self: unknown, args: unknown[]): number {
  const isPlain =
    Array.isArray(self) &&
    !isProxy(self) &&
    !Array.isArray(Object.getPrototypeOf(Object(Object.getPrototypeOf(self))));
  let steps = isPlain ? STEPS.entry : 400;
  for (const each of [self, ...args])
    steps += 6 + (Array.isArray(each) ? passSteps(each, isPlain ? STEPS.item : 20) : 0);
  return steps;
}

const flattened = after((made) => (Array.isArray(made) ? 20 * made.length : 0));
/** V8 moves the items of a short list by moving its beginning. */
const moving = (stepsOfItem: (args: unknown[]) => number): Price =>
  before((self, args) => {
    const length = itemsIn(self);
    const steps = length <= SHORT_LIST ? stepsOfItem(args) : 3 / 16;
    return 8 + STEPS.item * args.length + passSteps(self, steps, length);
  });
const converting =
  (count: number, next: Price): Price =>
  (builtIn, self, args) => {
    for (let at = 0; at < count; at += 1) numeric(args[at]);
    return next(builtIn, self, args);
  };

/** Charges for the items of a list or iterable that go into a typed array, and returns the source to pass on. */
function elementsOf(source: unknown, view?: unknown): unknown {
  if (isView(source)) chargeSize(lengthOf(source) / 4);
  else if (!Array.isArray(source) && isIterable(source) && view === undefined)
    return elementsOf([...(listed(source) as Iterable<unknown>)]);
  else chargeSize(passSteps(source, STEPS.item));
  if (Array.isArray(source) && !isProxy(source)) for (const each of source) chargeElement(view, each);
  return source;
}

/** The constructor of a typed array. */
export function allocating(bytesPerItem: number): Price {
  return before((_, args) => {
    if (Object(args[0]) !== args[0]) return 80 + STEPS.byte * bytesPerItem * Math.max(0, numberAt(args, 0));
    for (const each of args.slice(1)) numeric(each);
    args[0] = elementsOf(args[0]);
    return 200 + STEPS.byte * bytesPerItem * itemsIn(args[0]);
  });
}

const from = before((_, args) => {
  if (!isIterable(args[0])) return STEPS.object * (1 + itemsIn(args[0]));
  args[0] = listed(args[0]);
  return STEPS.object;
});

const OF_ALL_LISTS = {
  at: withNumbers,
  "keys values entries": fixed(2 * STEPS.object),
  "forEach reduce reduceRight": eachItem(2),
  filter: eachItem(3, after(memorySteps, fixed(2 * STEPS.entry))),
  map: eachItem(
    2,
    after(
      memorySteps,
      before((self) => (Array.isArray(self) ? 0 : 2 * STEPS.entry)),
    ),
  ),
  "some every find findIndex findLast findLastIndex": nested(calling(0, untilFound)),
  includes: searching("includes"),
  indexOf: searching("indexOf"),
  lastIndexOf: searching("lastIndexOf"),
  "sort toSorted": nested(calling(0, sorting)),
  reverse: before((self) => passSteps(self, 0.3)),
  join: nested(joinPrice),
  // `countImplicitJoins` has replaced this method.
  toString: null,
};
const copying = before((self, args) => STEPS.object + passSteps(self, STEPS.item) + STEPS.item * args.length);

/** Lists, typed arrays and their buffers. */
export const LIST_PRICES: PriceList = {
  Array: { isArray: null, of: after(memorySteps, fixed(2 * STEPS.entry)), from: nested(calling(1, from)) },
  "Array.prototype": {
    ...OF_ALL_LISTS,
    pop: null,
    push: before((self, args) => (isSlowList(self) ? 100 : STEPS.item) * args.length),
    shift: moving(() => 1 / 64),
    unshift: moving(() => 1 / 16),
    splice: converting(
      2,
      after(
        memorySteps,
        moving((args) => (args[1] === args.length - 2 ? 1 / 128 : 1 / 16)),
      ),
    ),
    "toReversed with": converting(1, copying),
    toSpliced: converting(
      2,
      before((self) => STEPS.object * itemsIn(self), copying),
    ),
    slice: before(
      (self, args) => STEPS.object + passSteps(self, STEPS.item, rangeAt(args, 0, itemsIn(self))),
    ),
    fill: before((self, args) => 8 + passSteps(self, 2, rangeAt(args, 1, itemsIn(self)))),
    copyWithin: before((self) => 2 * STEPS.slowItem * itemsIn(self), withNumbers),
    concat: before(concatSteps),
    flat: nested((builtIn, self, args) => {
      chargeSize(3 * STEPS.entry);
      chargeFlat(self, numberAt(args, 0, 1));
      return apply(builtIn, self, args);
    }),
    flatMap: eachItem(20, (builtIn, self, [map, receiver]) =>
      builtIn.call(
        self,
        typeof map === "function" ? (...args: unknown[]) => flattened(map as BuiltIn, receiver, args) : map,
      ),
    ),
  },
  TypedArray: {
    from: nested(
      calling(
        1,
        after(memorySteps, (builtIn, self, args) =>
          from(builtIn, self, args[1] === undefined ? [elementsOf(args[0])] : args),
        ),
      ),
    ),
  },
  "TypedArray.prototype": {
    ...OF_ALL_LISTS,
    subarray: fixed(STEPS.entry, withNumbers),
    slice: after(memorySteps, withNumbers),
    fill: before((self, args) => {
      chargeElement(self, args[0]);
      return 8 + rangeAt(args, 1, lengthOf(self)) / 6;
    }),
    copyWithin: converting(
      1,
      before((self, args) => 8 + rangeAt(args, 1, lengthOf(self)) / 6),
    ),
    set: (builtIn, self, [source, at]) => builtIn.call(self, elementsOf(source, self), numeric(at)),
  },
  ArrayBuffer: { isView: null },
  "ArrayBuffer.prototype": {
    slice: after((made) => 100 + STEPS.byte * (made as ArrayBuffer).byteLength, withNumbers),
    resize: before((self, args) => 500 + STEPS.byte * Math.abs(numberAt(args, 0) - Object(self).byteLength)),
  },
  "DataView.prototype": { "*": withNumbers },
  globalThis: {
    Array: before(
      (_, args) =>
        STEPS.object + newListSteps(args.length === 1 && typeof args[0] === "number" ? args[0] : args.length),
    ),
    ArrayBuffer: before(
      (_, args) => (args[1] === undefined ? 100 : 3_000) + STEPS.byte * Math.max(0, numberAt(args, 0)),
    ),
    DataView: fixed(STEPS.entry, withNumbers),
    "Int8Array Uint8Array Uint8ClampedArray": allocating(1),
    "Int16Array Uint16Array": allocating(2),
    "Int32Array Uint32Array Float32Array": allocating(4),
    "Float64Array BigInt64Array BigUint64Array": allocating(8),
  },
};
