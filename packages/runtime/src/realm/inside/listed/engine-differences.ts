// The members of the language that versions of V8 implement differently. In the realm, all follow the standard.
import { types } from "node:util";
import { PORTABLE_MATH } from "../../../determinism/portable/portable-math.ts";
import { replaceNative, substituteNative } from "../metering/generated-functions.ts";

/** Runs before a built-in. It may throw, or convert the arguments in place. */
type Preparation = (self: unknown, args: unknown[]) => void;

const { getTime } = Date.prototype;

function prepare(owner: object, name: string, preparation: Preparation): void {
  replaceNative(owner, name, {
    apply(native, self, args) {
      preparation(self, args);
      return Reflect.apply(native, self, args);
    },
  });
}

function convertToNumbers(args: unknown[], count: number): void {
  for (let at = 0; at < Math.min(count, args.length); at += 1) args[at] = +(args[at] as number);
}

/** To be called before the built-ins are frozen and priced. */
export function alignEngine(): void {
  for (const [name, compute] of Object.entries(PORTABLE_MATH)) substituteNative(Math, name, compute);
  // For an invalid date, Node 20 converts only the first argument.
  for (const part of ["Month", "Hours", "Minutes", "Seconds"])
    for (const name of [`set${part}`, `setUTC${part}`]) {
      const { length } = Reflect.get(Date.prototype, name);
      prepare(Date.prototype, name, (self, args) => {
        if (types.isDate(self) && Number.isNaN(getTime.call(self))) convertToNumbers(args, length);
      });
    }
  // Node 20 converts the value before the index.
  prepare(Object.getPrototypeOf(Int8Array.prototype), "with", (self, args) => {
    if (types.isTypedArray(self)) convertToNumbers(args, 1);
  });
  // Without a start, Node 20 ignores the end.
  prepare(Object.getPrototypeOf(Int8Array.prototype), "fill", (_, args) => {
    if (args.length > 2 && args[1] === undefined) args[1] = 0;
  });
  prepare(Object, "seal", (_, [value]) => {
    if (types.isTypedArray(value) && value.length > 0)
      throw new TypeError("a typed array with items cannot be sealed");
  });
  // Only newer versions name the value.
  prepare(Array.prototype, "flatMap", (_, [callback]) => {
    if (typeof callback !== "function") throw new TypeError("flatMap mapper function is not callable");
  });
}
