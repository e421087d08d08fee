import { skippingSteps } from "./hash-keys.ts";
import { chargeListing, isIterable, listed, passed, rests, returned, watched } from "./iteration.ts";
import { appended, joined, read } from "./joined-texts.ts";
import { copied, defined, enumerated, indexed, name, resized, store } from "./members.ts";
import { equality, numeric, OPERATORS, printed, raise } from "./operators.ts";
import { constructed, method, priced } from "./priced-functions.ts";
import { chargeSize, STEPS } from "./sizes.ts";

/** What `instrumentation/priced-expressions.ts` calls. A function that takes one value returns the value to use. */
export const PRICES_RUNTIME: object = {
  ...OPERATORS,
  size: chargeSize,
  priced,
  method,
  constructed,
  numeric,
  printed,
  raise,
  joined,
  appended,
  read,
  name,
  defined,
  store,
  resized,
  indexed,
  enumerated,
  copied,
  listed,
  passed,
  rests,
  returned,
  /** `onItem` is given if the loop's head has a rest. */
  iterated(source: unknown, onItem?: (item: unknown) => void): unknown {
    if (typeof source === "string") read(source);
    else if (!Array.isArray(source)) chargeSize(skippingSteps(source));
    if (onItem === undefined || !isIterable(source)) return source;
    chargeSize(STEPS.entry);
    return watched(source, onItem);
  },
  /** The source of a list's pattern with a rest. */
  exhausted(source: unknown): unknown {
    chargeListing(source);
    return source;
  },
  /** The result of a method that converts an object. V8 goes on to read that result. */
  converted(value: unknown): unknown {
    if (typeof value === "string") chargeSize(value.length);
    return typeof value === "bigint" ? printed(value) : value;
  },
  /** The value of a `case`. */
  compared(value: unknown): unknown {
    equality(value, value);
    return value;
  },
};
