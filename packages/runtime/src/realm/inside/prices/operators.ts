// The prices of conversions and of operators. Instrumented code skips them for two numbers.
import { isDate, isNativeError, isProxy, isRegExp, isStringObject } from "node:util/types";
import { isQuickPower, pow } from "../../../determinism/portable/math/powers.ts";
import { digitSteps, productSteps, wordSteps, wordsOf } from "./big-integers.ts";
import { read } from "./joined-texts.ts";
import { chargeEngine, chargeSize, lengthOf, STEPS, V8_MESSAGE_MAX } from "./sizes.ts";

/** The conversion of an object. A list and a service's own method count their work themselves. */
function objectSteps(value: unknown): number {
  if (typeof value === "function") return 3_000;
  if (typeof value !== "object" || value === null) return 0;
  if (isDate(value)) return 30;
  if (isProxy(value)) return 400;
  if (isRegExp(value)) return 250;
  if (isStringObject(value)) return 70 + read(String.prototype.valueOf.call(value)).length;
  if (!isNativeError(value)) return 120;
  return Math.max(V8_MESSAGE_MAX, lengthOf(Reflect.getOwnPropertyDescriptor(value, "message")?.value));
}

/** V8 stops at a first character that is no digit, sign or space. */
function mayBeNumber(text: string): boolean {
  const first = text.charCodeAt(0);
  if (first > 0x39) return text.charAt(0).trim() === "" || text.startsWith("Infinity");
  return first <= 0x20 || first >= 0x2b;
}

/** A value that is converted to a number. */
export function numeric<Value>(value: Value): Value {
  if (typeof value === "string") chargeSize(20 + (mayBeNumber(read(value)) ? value.length : 0));
  else if (typeof value !== "number")
    chargeSize(typeof value === "bigint" ? wordSteps(wordsOf(value)) : objectSteps(value));
  return value;
}

/** A value that is converted to a text. */
export function printed<Value>(value: Value): Value {
  if (typeof value === "number") chargeSize((value | 0) === value ? 16 : STEPS.fraction);
  else if (typeof value === "bigint") chargeSize(digitSteps(wordsOf(value)));
  else if (typeof value !== "string")
    chargeSize(typeof value === "object" && isDate(value) ? 800 : objectSteps(value));
  return value;
}

/** Converts an argument to a number in the built-in's place, so that the price knows that number. */
export function numberAt(args: unknown[], at: number, absent = 0): number {
  const given = numeric(args[at]);
  if (given === undefined || typeof given === "bigint" || typeof given === "symbol") return absent;
  args[at] = +(given as number);
  return Math.trunc(args[at] as number) || 0;
}

/** As {@link numberAt}, for a text. */
export function textOf(value: unknown): string {
  return typeof value === "string" ? read(value) : `${printed(value)}`;
}

/** The operands of `===`. */
export function equality(left: unknown, right: unknown): void {
  if (
    typeof left === "string"
      ? typeof right === "string" && left.length === right.length
      : typeof left === "bigint" && typeof right === "bigint"
  )
    order(left, right);
}

/** The operands of `<`. */
function order(left: unknown, right: unknown): void {
  if (typeof left === "string" && typeof right === "string") {
    const length = Math.min(read(left).length, read(right).length);
    // Most long texts differ early.
    chargeSize(
      length > 256 && left.slice(0, 64) !== right.slice(0, 64) ? 16 : 1 + STEPS.comparedCharacter * length,
    );
  } else if (typeof left === "bigint") withBigInt(left, right);
  else if (typeof right === "bigint") withBigInt(right, left);
  else linear(left, right);
}

function withBigInt(value: bigint, other: unknown): void {
  if (typeof other === "string") chargeSize(digitSteps(read(other).length / 19));
  else
    chargeSize(
      typeof other === "bigint" ? 10 + Math.min(wordsOf(value), wordsOf(other)) / 4 : 6 + objectSteps(other),
    );
}

function linear(left: unknown, right: unknown): void {
  if (typeof left === "bigint" && typeof right === "bigint")
    chargeSize(wordSteps(Math.max(wordsOf(left), wordsOf(right))));
  else {
    numeric(left);
    numeric(right);
  }
}

function ofBigInts(stepsOf: (left: bigint, right: bigint) => number): typeof linear {
  return (left, right) =>
    typeof left === "bigint" && typeof right === "bigint"
      ? chargeSize(stepsOf(left, right))
      : linear(left, right);
}

const shiftSteps = (value: bigint, bits: number): number =>
  wordSteps(value === 0n ? 1 : Math.max(1, wordsOf(value) + bits / 64));

function powerSteps(base: bigint, exponent: bigint): number {
  if (exponent < 0n || (base >= -1n && base <= 1n)) return STEPS.object;
  const size = Math.abs(Number(base));
  const bits = size < 0x1_0000_0000 ? 32 - Math.clz32(size - 1) : 64 * wordsOf(base);
  const words = (bits * Number(exponent)) / 64;
  return 30 + (bits === 1 ? wordSteps(words) : 3 * productSteps(words / 2, words / 2));
}

/** A power of two numbers that is not quick. */
const POWER_STEPS = 16;

/** A number or a BigInt, as an operator makes it of its operand. */
const operandOf = (value: unknown): number | bigint =>
  typeof value === "number" || typeof value === "bigint" ? value : -(-(value as number));

/** `base ** exponent`, with one result on every engine. */
export function raise(base: unknown, _: unknown, exponent: unknown): number | bigint {
  const x = operandOf(base);
  const y = operandOf(exponent);
  if (typeof x !== "number" || typeof y !== "number") return (x as bigint) ** (y as bigint);
  if (!isQuickPower(x, y)) chargeEngine(POWER_STEPS);
  return pow(x, y);
}

/** What `instrumentation/priced-operators.ts` calls with two operands. */
export const OPERATORS: Readonly<Record<string, typeof linear>> = {
  linear,
  equality,
  order,
  looseEquality(left, right) {
    if (typeof left === typeof right) equality(left, right);
    else if (left !== null && left !== undefined && right !== null && right !== undefined) order(left, right);
  },
  sum(left, right) {
    if (typeof left === "bigint" && typeof right === "bigint") return linear(left, right);
    printed(left);
    printed(right);
  },
  product: ofBigInts((left, right) => productSteps(wordsOf(left), wordsOf(right))),
  quotient: ofBigInts((left, right) => {
    const words = wordsOf(left);
    const divisor = wordsOf(right);
    return divisor > words ? STEPS.object : (divisor > 16 ? 3 : 1) * productSteps(words, divisor);
  }),
  power: ofBigInts(powerSteps),
  leftShift: ofBigInts((left, right) => shiftSteps(left, Number(right))),
  rightShift: ofBigInts((left, right) => shiftSteps(left, Math.max(0, -Number(right)))),
};
