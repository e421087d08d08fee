// A `Buffer` of the realm. Each has memory of its own, which begins as zeros.
import nodeModule, { Buffer as NodeBuffer } from "node:buffer";
import { types } from "node:util";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { withOneNaN } from "../prices/one-nan.ts";
import { converted, textOf } from "./conversions.ts";
import {
  callMethod,
  callNode,
  ENCODING_LENGTH_MAX,
  forDecoder,
  forNode,
  KEPT_STEPS,
  sizeOf,
} from "./node-calls.ts";
import { type Members, membersNamed } from "./unlisted.ts";

const LENGTH_MAX = 2 ** 31 - 1;
const BYTES_PER_STEP = 8;
/** A search for a longer pattern can take a multiple of the time that reading the bytes takes. */
const SHORT_PATTERN = 16;
const UTF_16 = ["ucs2", "ucs-2", "utf16le", "utf-16le"];
const NUMBERS = `Int8 UInt8 IntBE IntLE UIntBE UIntLE Int16BE Int16LE UInt16BE UInt16LE Int32BE Int32LE UInt32BE
  UInt32LE BigInt64BE BigInt64LE BigUInt64BE BigUInt64LE FloatBE FloatLE DoubleBE DoubleLE`;

// In a realm's script, the plain name means the process's class.
class Bytes extends globalThis.Uint8Array {}

/** A result of Node as a service gets it: bytes are copied, because they may lie in the process's pool. */
export function fromNode(result: unknown): unknown {
  if (Object(result) !== result) return result;
  const bytes: Uint8Array = forNode(result);
  const copy = alloc(bytes.length);
  copy.set(bytes);
  return copy;
}

function alloc(size: unknown, filler?: unknown, encoding?: unknown): Bytes {
  if (typeof size !== "number") throw new TypeError("the size of a Buffer must be a number");
  if (!(size >= 0 && size <= LENGTH_MAX)) throw new RangeError("the size of a Buffer is out of range");
  countSteps(30 + Math.ceil(size / BYTES_PER_STEP));
  countSizeSteps(KEPT_STEPS.object + KEPT_STEPS.byte * size);
  const bytes = new Bytes(size);
  return filler === undefined
    ? bytes
    : (forward(bytes, "fill", [filler, 0, bytes.length, encoding], size) as Bytes);
}

function from(value: unknown, second?: unknown, length?: number): Bytes {
  if (typeof value === "string" || value instanceof String)
    return fromNode(callMethod(NodeBuffer, "from", [String(value), second], 0.5)) as Bytes;
  countSizeSteps(KEPT_STEPS.object);
  if (types.isArrayBuffer(value)) return new Bytes(value, converted(second) as number, converted(length));
  const items = Object(value).type === "Buffer" ? Object(value).data : value;
  if (typeof items?.length !== "number") throw new TypeError("Buffer.from() needs a text, a list or bytes");
  if (!ArrayBuffer.isView(items)) countItems(items);
  const bytes = alloc(Object(items).length);
  if (!ArrayBuffer.isView(items)) {
    const { length: count } = bytes;
    for (let at = 0; at < count; at += 1) bytes[at] = converted(items[at]);
  } else bytes.set(Object(items));
  return bytes;
}

function countItems(items: ArrayLike<unknown>): void {
  const length = items.length >>> 0;
  countSteps(2 * length);
  countSizeSteps(10 * length);
}

function concat(parts: readonly Uint8Array[], length?: number): Bytes {
  if (Array.isArray(parts) && !types.isProxy(parts)) countSizeSteps(20 * parts.length);
  if (!Array.isArray(parts) || !parts.every((part) => types.isUint8Array(part)))
    throw new TypeError("Buffer.concat() needs a list of bytes");
  countSteps(10 * parts.length);
  const whole = alloc(length ?? parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    if (at < whole.length)
      whole.set(at + part.length > whole.length ? part.subarray(0, whole.length - at) : part, at);
    at += part.length;
  }
  return whole;
}

/** Calls Node's method, which touches at most `size` of these bytes. */
function forward(bytes: Bytes, name: string, given: readonly unknown[], size: number): unknown {
  const view: Uint8Array = forNode(bytes);
  const args: unknown[] = given.map(forNode);
  // The encoding may follow optional offsets.
  if (name === "write" || name === "fill")
    for (const encoding of args.slice(1, 4)) args[0] = forDecoder(args[0], encoding);
  const steps = size / BYTES_PER_STEP + (typeof given[0] === "string" ? given[0].length / 2 : 0);
  const result = callNode(`buffer.${name}()`, steps, () => Reflect.get(view, name).apply(view, args));
  return result === view ? bytes : result;
}

/** At least the number of bytes between two optional offsets. */
function span({ length }: Bytes, start: unknown, end: unknown): number {
  const first = typeof start === "number" && start > 0 ? start : 0;
  return Math.max(0, (typeof end === "number" && end < length ? end : length) - first);
}

/** Versions of Node search for a lone surrogate differently, and some end the process. */
function withBytesForText(args: readonly unknown[]): readonly unknown[] {
  const [value, offset] = args;
  if (typeof value !== "string") return args;
  countSteps(value.length >> 1);
  return [NodeBuffer.from(value), offset];
}

/** A short pattern is counted by where it is found, so that a loop over a text's lines counts each byte once. */
function search(bytes: Bytes, name: string, given: readonly unknown[]): number {
  const pattern = sizeOf(forNode(given[0])) || 1;
  const args = withBytesForText(given);
  if (pattern > SHORT_PATTERN || name !== "indexOf")
    return forward(bytes, name, args, bytes.length * pattern) as number;
  const at = forward(bytes, name, args, 0) as number;
  const searched = span(bytes, args[1], at < 0 ? undefined : at);
  countSteps(Math.ceil((pattern * searched) / BYTES_PER_STEP));
  countSizeSteps((2 * pattern * searched) / BYTES_PER_STEP);
  return at;
}

/** Versions of Node differ in a search with an encoding, and some end the process. So Node gets only bytes. */
function searchEncoded(bytes: Bytes, name: string, args: readonly unknown[]): number {
  const [value, offset, encoding] = typeof args[1] === "string" ? [args[0], undefined, args[1]] : args;
  if (args.length < 2) return search(bytes, name, args);
  if (encoding === undefined || typeof value === "number") return search(bytes, name, [value, offset]);
  const pattern = typeof value === "string" ? callMethod(NodeBuffer, "from", [value, encoding], 0.5) : value;
  let at = search(bytes, name, [pattern, offset]);
  if (typeof encoding !== "string" || !UTF_16.includes(encoding.toLowerCase()) || sizeOf(pattern) === 0)
    return at;
  // A text in UTF-16 begins at an even position.
  while (at % 2 === 1) at = search(bytes, name, [pattern, name === "indexOf" ? at + 1 : at - 1]);
  return at;
}

/** For each method, how many bytes it touches. */
const TOUCHED: Record<string, (bytes: Bytes, args: unknown[]) => number> = {
  // Decoding takes longer than copying.
  toString: (bytes: Bytes, [, start, end]: unknown[]) => 4 * span(bytes, start, end),
  write: () => 0,
  fill: (bytes, [, start, end]) => (typeof start === "number" ? span(bytes, start, end) : bytes.length),
  copy: (bytes, [, , start, end]) => span(bytes, start, end),
  compare: (bytes, [, , , start, end]) => span(bytes, start, end),
  ...membersNamed("equals swap16 swap32 swap64", () => (bytes: Bytes) => bytes.length),
};

function methods(): Members {
  const all: Record<string, (bytes: Bytes, args: unknown[]) => unknown> = {
    indexOf: (bytes, args) => searchEncoded(bytes, "indexOf", args),
    lastIndexOf: (bytes, args) => searchEncoded(bytes, "lastIndexOf", args),
    includes: (bytes, args) => searchEncoded(bytes, "indexOf", args) >= 0,
    slice(bytes, args) {
      countSizeSteps(KEPT_STEPS.object);
      return bytes.subarray(...(args.map(converted) as number[]));
    },
    toJSON(bytes) {
      countSteps(4 * bytes.length);
      countSizeSteps(8 * bytes.length);
      return { type: "Buffer", data: Array.from(bytes) };
    },
  };
  for (const [name, touched] of Object.entries(TOUCHED))
    all[name] = (bytes, args) => forward(bytes, name, args, touched(bytes, args));
  for (const name of NUMBERS.split(/\s+/).flatMap((type) => [`read${type}`, `write${type}`])) {
    const writesFloat = name.startsWith("writeFloat") || name.startsWith("writeDouble");
    for (const alias of [name, name.replace("UInt", "Uint")])
      all[alias] = (bytes, args) => {
        // Node converts bytes to a number by way of their text.
        countSizeSteps(2 * sizeOf(args[0]));
        return forward(bytes, name, writesFloat ? withOneNaN(args, 0) : args, 0);
      };
  }
  return membersNamed(
    Object.keys(all).join(" "),
    (name) =>
      function method(this: Bytes, ...args: unknown[]): unknown {
        return all[name]?.(this, args);
      },
  );
}

/** `node:buffer`. */
export function bufferModule(): Members {
  function Buffer(value: unknown, second?: unknown, length?: number): Bytes {
    return typeof value === "number" ? alloc(value) : from(value, second, length);
  }
  const linear = (owner: object, names: string, stepsPerByte: number): Members =>
    membersNamed(
      names,
      (name) =>
        (...args: unknown[]) =>
          callMethod(owner, name, args, stepsPerByte),
    );
  Object.assign(Buffer, {
    alloc,
    from,
    concat,
    of: (...items: number[]) => from(items),
    ...membersNamed("allocUnsafe allocUnsafeSlow", () => (size: number) => alloc(size)),
    ...linear(NodeBuffer, "byteLength compare", 1 / BYTES_PER_STEP),
    isEncoding: (name: unknown) =>
      typeof name === "string" && name.length <= ENCODING_LENGTH_MAX && NodeBuffer.isEncoding(name),
    isBuffer: (value: unknown) => value instanceof Bytes,
    prototype: Object.assign(Bytes.prototype, methods(), { constructor: Buffer }),
  });
  return {
    Buffer: Object.setPrototypeOf(Buffer, globalThis.Uint8Array),
    ...linear(nodeModule, "isAscii isUtf8", 1 / BYTES_PER_STEP),
    ...membersNamed(
      "atob btoa",
      (name) => (text: unknown) => callMethod(nodeModule, name, [textOf(text)], 2),
    ),
    kMaxLength: LENGTH_MAX,
    constants: { MAX_LENGTH: LENGTH_MAX, MAX_STRING_LENGTH: 2 ** 29 - 24 },
  };
}
