// The bits of a NaN depend on the version of V8, and on whether the code that has made it was optimised. A service sees
// them once it writes that number as bytes. So every NaN is written with the same bits.
import { isArrayBuffer, isFloat16Array, isFloat32Array, isFloat64Array, isProxy } from "node:util/types";
import { type BuiltIn, chargeSize, lengthOf, type Price } from "./sizes.ts";

const { apply } = Reflect;
const TypedArray = Object.getPrototypeOf(Int8Array);

/** Whether a value becomes NaN without any code of the service, and must then get the usual bits. */
export function isAnyNaN(value: unknown): boolean {
  return value === undefined || Number.isNaN(value);
}

/** Whether the items of the value are floating-point numbers. */
export function holdsFloats(value: unknown): value is Float16Array | Float32Array | Float64Array {
  return isFloat64Array(value) || isFloat32Array(value) || isFloat16Array(value);
}

/** The arguments, with the usual NaN in place of another one at this index. */
export function withOneNaN(args: readonly unknown[], at: number): readonly unknown[] {
  return isAnyNaN(args[at]) ? Object.assign([...args], { [at]: Number.NaN }) : args;
}

const { get: nativeLength } = Reflect.getOwnPropertyDescriptor(TypedArray.prototype, "length") ?? {};

function replaceNaNs<List>(list: List, start = 0, count = Number.POSITIVE_INFINITY): List {
  if (!holdsFloats(list)) return list;
  const end = Math.min(start + count, nativeLength?.call(list) as number);
  for (let at = start; at < end; at += 1) if (Number.isNaN(list[at])) list[at] = Number.NaN;
  return list;
}

const making: Price = (builtIn, self, args) => replaceNaNs(apply(builtIn, self, args));
/** A view of existing bytes must not change them. */
const constructing: Price = (builtIn, self, args) =>
  (isArrayBuffer(args[0]) ? apply : making)(builtIn, self, args);
const filling: Price = (builtIn, self, args) =>
  apply(builtIn, self, holdsFloats(self) ? withOneNaN(args, 0) : args);
const setting: Price = (builtIn, self, args) => {
  const [source, offset] = args;
  apply(builtIn, self, args);
  if (!holdsFloats(self) || ArrayBuffer.isView(source)) return;
  // Any other object may give another `length` when it is asked again.
  const count = lengthOf(Array.isArray(source) && !isProxy(source) ? source : self);
  chargeSize(count);
  replaceNaNs(self, typeof offset === "number" ? Math.trunc(offset) || 0 : 0, count);
};
const writing: Price = (builtIn, self, args) => apply(builtIn, self, withOneNaN(args, 1));

/** Extends the prices of the built-ins that write floating-point numbers. */
export function writeOneNaN(prices: Map<unknown, Price | null>): void {
  const { from, of, prototype } = TypedArray;
  const writers: readonly (readonly [Price, ...unknown[]])[] = [
    [constructing, Float16Array, Float32Array, Float64Array],
    [making, from, of, prototype.map, prototype.with],
    [filling, prototype.fill],
    [setting, prototype.set],
    [writing, DataView.prototype.setFloat16, DataView.prototype.setFloat32, DataView.prototype.setFloat64],
  ];
  for (const [write, ...builtIns] of writers)
    for (const each of builtIns) prices.set(each, around(write, prices.get(each) ?? apply));
}

function around(write: Price, price: Price): Price {
  return (builtIn, self, args) => {
    const aligned: BuiltIn = function (this: unknown, ...given) {
      return write(builtIn, this, given);
    };
    return price(aligned, self, args);
  };
}
