// The prices of the built-ins that the rule `node26Language` adds, unless the sizes of their operands are right.
import type { TemporalMeter } from "../../../determinism/portable/temporal-values.ts";
import { keepMessage } from "../../engine-messages.ts";
import { countSizeSteps } from "../../metering/counting.ts";
import { enter, leave } from "../metering/counters.ts";
import { read } from "./joined-texts.ts";
import { allocating, itemsIn } from "./list-prices.ts";
import { newListSteps } from "./members.ts";
import { numberAt, printed, textOf } from "./operators.ts";
import { exemptBuiltIns } from "./own-functions.ts";
import { calling, nested, priced } from "./priced-functions.ts";
import {
  type BuiltIn,
  before,
  chargeSize,
  fixed,
  lengthOf,
  type Price,
  type PriceList,
  STEPS,
} from "./sizes.ts";

const { apply } = Reflect;
const PROMISE_STEPS = 600;
const ERROR_STEPS = 1_200;
const RESOURCE_STEPS = 100;
/** The frames of the library between a service's call and a getter of its argument. */
const TEMPORAL_LEVELS = 8;

/** The getters of `Temporal` do work too, and no price covers a getter. So its members count by themselves. */
export const TEMPORAL_METER: TemporalMeter = {
  count: countSizeSteps,
  nest(run) {
    const depth = enter(0, TEMPORAL_LEVELS);
    try {
      return run();
    } finally {
      leave(depth);
    }
  },
  onMade: exemptBuiltIns,
};

const byText = (steps: number): Price =>
  before((_, [text]) => 200 + (typeof text === "string" ? steps * read(text).length : 0));
const byBytes = (steps: number): Price => before((self) => STEPS.entry + steps * lengthOf(self));

/** V8 awaits each item where none of a service's code runs, so it gets a function that counts them. */
const fromAsync: Price = (builtIn, self, [source, map, receiver]) => {
  if (map !== undefined && typeof map !== "function") return builtIn.call(self, source, map);
  chargeSize(5 * PROMISE_STEPS + newListSteps(itemsIn(source)));
  return builtIn.call(self, source, (item: unknown, index: number) => {
    chargeSize(PROMISE_STEPS);
    return map === undefined ? item : apply(priced(map) as BuiltIn, receiver, [item, index]);
  });
};

const transfer = before((self, args) => {
  const { byteLength } = Object(self);
  return 500 + STEPS.byte * Math.max(byteLength, numberAt(args, 0));
});

const suppressedError: Price = (builtIn, self, args) => {
  chargeSize(ERROR_STEPS + STEPS.character * lengthOf(printed(args[2])));
  const made = apply(builtIn, self, args);
  keepMessage(made);
  return made;
};

/** An entry pays for its disposal, at which V8 may make a promise or an error. */
const ofStack = (disposalSteps: number): PriceList[string] => ({
  "*": nested(fixed(disposalSteps)),
  use: fixed(disposalSteps),
  defer: calling(0, fixed(disposalSteps)),
  adopt: calling(1, fixed(disposalSteps)),
});

export const NODE_26_PRICES: PriceList = {
  Array: { fromAsync },
  "ArrayBuffer.prototype": { "transfer transferToFixedLength": transfer },
  "AsyncDisposableStack.prototype": ofStack(PROMISE_STEPS),
  "DisposableStack.prototype": ofStack(RESOURCE_STEPS),
  "Date.prototype": { toTemporalInstant: fixed(STEPS.object) },
  Error: { isError: fixed(4) },
  Iterator: {
    concat: before(
      (_, sources) => 80 + sources.reduce<number>((sum, each) => sum + STEPS.entry * (1 + lengthOf(each)), 0),
    ),
  },
  "Iterator.prototype": { "@dispose": fixed(STEPS.entry) },
  JSON: {
    isRawJSON: fixed(4),
    rawJSON: (builtIn, self, [given]) => byText(2)(builtIn, self, [textOf(given)]),
  },
  Promise: { try: nested(calling(0, fixed(3 * PROMISE_STEPS))), withResolvers: fixed(PROMISE_STEPS) },
  // An escaped character takes up to six.
  RegExp: { escape: byText(8) },
  Uint8Array: { "fromBase64 fromHex": byText(6) },
  "Uint8Array.prototype": {
    "setFromBase64 setFromHex": byText(6),
    toBase64: byBytes((4 / 3) * STEPS.character),
    toHex: byBytes(2 * STEPS.character),
  },
  globalThis: {
    "DisposableStack AsyncDisposableStack URLPattern": fixed(RESOURCE_STEPS),
    Float16Array: allocating(2),
    SuppressedError: suppressedError,
  },
};
