// How the listed functions call those of Node: Node runs none of the service's code, the work is counted by the
// arguments, and the service gets none of Node's errors.
import { Buffer as NodeBuffer } from "node:buffer";
import { types } from "node:util";
import { HIDDEN_CAUSES } from "../../../determinism/output/hidden-stacks.ts";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { noteThrown } from "../../metering/meter.ts";
import { STEPS } from "../prices/sizes.ts";

const CALL_STEPS = 30;
const ERROR_STEPS = 2_000;
/** The size steps of a byte that stays in memory, of a small object, and of an object that OpenSSL or ICU holds. */
export const KEPT_STEPS = { byte: STEPS.byte as number, object: 100, nativeObject: 1_500 } as const;
/** The codes that programs test for, and that all versions of Node give alike. */
const KEPT_CODES: readonly unknown[] = ["ERR_INVALID_URL", "ERR_ENCODING_INVALID_ENCODED_DATA"];
/** No encoding has a longer name. */
export const ENCODING_LENGTH_MAX: number = "base64url".length;
const BYTES_AS_TEXT = ["base64", "base64url", "hex"];
/** The methods that take a text and then its encoding. */
const DECODING = ["from", "update", "setAuthTag"];

/** Counts the steps, and then runs a function of Node, whose errors differ between versions. */
export function callNode<Result>(name: string, steps: number, call: () => Result): Result {
  countSteps(CALL_STEPS + (steps > 0 ? Math.ceil(steps) : 0));
  // The callers' prices are for usual input. Awkward input, such as invalid UTF-8, takes several times as long.
  countSizeSteps(4 * CALL_STEPS + (steps > 0 ? 1.5 * steps : 0));
  try {
    return call();
  } catch (thrown) {
    noteThrown(thrown);
    countSteps(ERROR_STEPS);
    countSizeSteps(ERROR_STEPS);
    const { code, name: type } = thrown as { code?: unknown; name?: unknown };
    const error = new (type === "RangeError" ? RangeError : TypeError)(`${name} has refused its input`);
    HIDDEN_CAUSES.set(error, thrown);
    throw KEPT_CODES.includes(code) ? Object.assign(error, { code }) : error;
  }
}

/** Refuses on all versions of Node what only some of them accept. */
export function refuseAlike(isDisputed: boolean, cause: string): void {
  if (isDisputed) throw new TypeError(cause);
}

/** An argument as Node gets it: a primitive value, or a view of the same bytes. Node checks its type. */
export function forNode(value: unknown): never {
  if (Object(value) !== value) return value as never;
  if (ArrayBuffer.isView(value))
    return NodeBuffer.from(value.buffer, value.byteOffset, value.byteLength) as never;
  if (types.isArrayBuffer(value)) return NodeBuffer.from(value) as never;
  throw new TypeError("the argument must be a text, a number or bytes");
}

/**
 * A text as Node's decoder gets it. In base64 and hex, some versions read the low byte of any character, and others
 * find that character invalid. For all, the bytes of its UTF-8 are invalid.
 */
export function forDecoder(text: unknown, encoding: unknown): unknown {
  if (typeof text !== "string" || typeof encoding !== "string") return text;
  const hasAlphabet =
    encoding.length <= ENCODING_LENGTH_MAX && BYTES_AS_TEXT.includes(encoding.toLowerCase());
  if (!hasAlphabet || NodeBuffer.byteLength(text) === text.length) return text;
  countSteps(text.length);
  return NodeBuffer.from(text).toString("latin1");
}

/** These members of an object of options, each as by {@link forNode}. */
export function optionsForNode(options: unknown, names: string): Record<string, never> {
  const copy = Object.create(null);
  for (const name of names.split(" ")) {
    const value = Object(options)[name];
    if (value !== undefined) copy[name] = forNode(value);
  }
  return copy;
}

/** The length of all texts and bytes among the values. */
export function sizeOf(...values: unknown[]): number {
  let size = 0;
  for (const value of values) {
    if (typeof value === "string") size += value.length;
    else if (ArrayBuffer.isView(value)) size += value.byteLength;
  }
  return size;
}

/** Counts each argument, and the bytes by which the UTF-8 of a text exceeds its length. */
export function countPassed(args: readonly unknown[], stepsPerByte: number): void {
  for (const each of args) {
    const length = typeof each === "string" ? each.length : 0;
    const excess = length === 0 ? 0 : NodeBuffer.byteLength(each as string) - length;
    countSizeSteps(20 + length / 32 + 3 * stepsPerByte * excess);
  }
}

/** Calls a method of Node whose time is linear in the size of its arguments. */
export function callMethod(
  owner: object,
  name: string,
  given: readonly unknown[],
  stepsPerByte = 1,
): unknown {
  const args: unknown[] = given.map(forNode);
  if (args.length > 1 && DECODING.includes(name)) args[0] = forDecoder(args[0], args[1]);
  countPassed(args, stepsPerByte);
  return callNode(`${name}()`, 100 + stepsPerByte * sizeOf(...args), () =>
    Reflect.get(owner, name).apply(owner, args),
  );
}
