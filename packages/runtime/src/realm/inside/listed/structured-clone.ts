// Node's own function throws errors of the process, and copies an error's stack.
import { types } from "node:util";
import { PlainDataError } from "@destiny/core/service/values/data-errors";
import { WHY_NOT_CLONED } from "@destiny/core/service/values/object-symbols";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { KEPT_STEPS } from "./node-calls.ts";

type CopyOf = (value: unknown) => unknown;

const MEMBER_STEPS = 60;
const ERROR_STEPS = 1_000;

const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);

/** The realm's `structuredClone`, which also copies the proxies of a service's state. */
export function structuredClone(root: unknown): unknown {
  const copies = new Map<object, object>();
  const copyOf: CopyOf = (value) => {
    countSteps(10);
    countSizeSteps(MEMBER_STEPS);
    if (Object(value) !== value && typeof value !== "symbol") return value;
    const copy = copies.get(value as object) ?? emptyCopy(Object(value), copyOf);
    copies.set(value as object, copy);
    return copy;
  };
  const result = copyOf(root);
  // The loop also visits the objects that it adds.
  for (const [value, copy] of copies) fill(copy, value, copyOf);
  return result;
}

function emptyCopy(value: object, copyOf: CopyOf): object {
  countSteps(30 + (types.isArrayBuffer(value) ? value.byteLength / 8 : 0));
  countSizeSteps(
    2 * KEPT_STEPS.object + (types.isArrayBuffer(value) ? KEPT_STEPS.byte * value.byteLength : 0),
  );
  const refusal: unknown = Reflect.get(value, WHY_NOT_CLONED);
  if (typeof refusal === "string") throw new PlainDataError(refusal);
  if (Array.isArray(value)) return emptyList(value.length);
  const tag = tagOf(value);
  if (/^(Map|Set)$/.test(tag)) return new (Reflect.get(globalThis, tag))();
  if (/^(Date|RegExp)$/.test(tag)) return new (Reflect.get(globalThis, tag))(value);
  if (/^(Number|String|Boolean|BigInt)$/.test(tag)) return Object(value.valueOf());
  if (types.isArrayBuffer(value)) return value.slice(0);
  if (ArrayBuffer.isView(value))
    return new (Reflect.get(globalThis, tag))(
      copyOf(value.buffer),
      value.byteOffset,
      Object(value).length ?? value.byteLength,
    );
  if (tag === "Error") return errorLike(value as Error);
  if (!/Function$|Generator$|Iterator$|^(Symbol|Promise|Weak\w+|URL\w*)$/.test(tag)) return {};
  throw Object.assign(new Error(`structuredClone() cannot copy a ${tag}`), { name: "DataCloneError" });
}

function emptyList(length: number): unknown[] {
  countSizeSteps(8 * KEPT_STEPS.byte * length);
  return new Array(length);
}

function errorLike({ name, message }: Error): Error {
  countSizeSteps(ERROR_STEPS);
  const isBuiltIn = /^(Eval|Range|Reference|Syntax|Type|URI)Error$/.test(name);
  return new (isBuiltIn ? Reflect.get(globalThis, name) : Error)(message);
}

function fill(copy: object, value: object, copyOf: CopyOf): void {
  const define = (key: string, enumerable: boolean): object =>
    Object.defineProperty(copy, key, {
      value: copyOf(Reflect.get(value, key)),
      enumerable,
      writable: true,
      configurable: true,
    });
  if (copy instanceof Map)
    for (const [key, each] of value as typeof copy) copy.set(copyOf(key), copyOf(each));
  else if (copy instanceof Set) for (const each of value as typeof copy) copy.add(copyOf(each));
  else if (/^(Object|Array)$/.test(tagOf(copy))) for (const key of Object.keys(value)) define(key, true);
  else if (Object.hasOwn(value, "cause")) define("cause", false);
}
