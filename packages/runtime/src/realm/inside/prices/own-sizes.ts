// Measures the values that a service and Destiny's own functions give each other.
import { DEPTH_MAX } from "@destiny/core/service/values/checked-data";
import { PLAIN_PROTOTYPES } from "@destiny/core/service/values/data-errors";
import { WHY_NOT_CLONED } from "@destiny/core/service/values/object-symbols";
import { countSizeSteps } from "../../metering/counting.ts";
import { OWN_MARGIN, STEPS_PER_UNIT, meter as sharedMeter } from "../../metering/meter.ts";
import { printed } from "./operators.ts";
import { priced } from "./priced-functions.ts";
import { lengthOf } from "./sizes.ts";

const meter = sharedMeter;
const ROOM_PER_UNIT = OWN_MARGIN * STEPS_PER_UNIT;

const OWN_STEPS = {
  container: 60,
  item: 6,
  member: 20,
  /** V8 sorts the keys of a large object each time it lists them. */
  memberOfMany: 200,
  text: 24,
  character: 0.375,
  byte: 2,
} as const;
const FEW_MEMBERS_MAX = 16;
/** An argument is only read, and a result is also allocated. */
const RESULT_FACTOR = 2;

/** Counts steps of Destiny's own functions. Those beyond their room are size steps. */
export function chargeOwn(steps: number): void {
  const whole = Math.ceil(steps);
  const inRoom = Math.min(whole, ROOM_PER_UNIT * meter.limits.workMax - meter.ownSteps);
  meter.ownSteps += inRoom;
  if (whole > inRoom) countSizeSteps(whole - inRoom);
}

/** Charges for the size of an argument. */
export function chargeArgument(value: unknown): void {
  asOwn(() => measure(value, [], false));
}

/** Charges for the data in a result, and returns whether that is all of it. */
export function chargeResult(value: unknown): boolean {
  return asOwn(() => measure(value, [], true));
}

/** Runs code that reads a service's values. What their proxies count meanwhile, as those of a state do, becomes own steps. */
export function asOwn<Result>(read: () => Result): Result {
  const { steps, sizeSteps } = meter;
  const result = read();
  const taken = meter.steps - steps + meter.sizeSteps - sizeSteps;
  if (taken === 0) return result;
  meter.steps = steps;
  meter.sizeSteps = sizeSteps;
  chargeOwn(taken);
  countSizeSteps(0);
  return result;
}

/** A member's value. A getter does not run, because it may have effects. */
export function memberOf(owner: unknown, key: PropertyKey): unknown {
  return Reflect.getOwnPropertyDescriptor(Object(owner), key)?.value;
}

function chargePart(steps: number, isResult: boolean): void {
  chargeOwn(isResult ? RESULT_FACTOR * steps : steps);
}

/** A part counts each time it occurs, as it does in a copy. */
function measure(value: unknown, path: object[], isResult: boolean): boolean {
  if (typeof value === "string") chargePart(OWN_STEPS.text + OWN_STEPS.character * value.length, isResult);
  else if (typeof value === "bigint") printed(value);
  if (typeof value !== "object" || value === null) return typeof value !== "function";
  if (path.length > DEPTH_MAX || path.includes(value)) return true;
  const members = Array.isArray(value) ? itemsOf(value, isResult) : membersOf(value, isResult);
  if (members === undefined) return false;
  let isData = true;
  path.push(value);
  for (let at = 0, { length } = members; at < length; at += 1)
    if (!measure(members[at], path, isResult)) isData = false;
  path.pop();
  return isData;
}

function itemsOf(list: unknown[], isResult: boolean): unknown[] {
  chargePart(OWN_STEPS.container + OWN_STEPS.item * list.length, isResult);
  return list;
}

/** Undefined for an object that is not entered. What Destiny keeps in its own objects may change between releases. */
function membersOf(value: object, isResult: boolean): unknown[] | undefined {
  chargePart(OWN_STEPS.container, isResult);
  if (ArrayBuffer.isView(value)) {
    chargeOwn(OWN_STEPS.byte * value.byteLength);
    return [];
  }
  // A collection refuses to list its members.
  if (WHY_NOT_CLONED in value) return undefined;
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === null || PLAIN_PROTOTYPES.has(prototype);
  if (!isPlain) chargeOwn(OWN_STEPS.member * lengthOf(value));
  if (!isPlain && isResult) return undefined;
  const keys = Object.keys(value);
  const members = keys.map((key) => memberOf(value, key));
  if (isResult && members.some(isFunction)) return undefined;
  chargePart(stepsOfKeys(keys), isResult);
  // Such an argument is a definition that Destiny has made, or a library's schema.
  return members.some(isPlain ? hasPrice : isFunction) ? undefined : members;
}

const isFunction = (value: unknown): boolean => typeof value === "function";
const hasPrice = (value: unknown): boolean => isFunction(value) && priced(value) !== value;

function stepsOfKeys(keys: readonly string[]): number {
  let characters = 0;
  for (const key of keys) characters += key.length;
  const each = keys.length > FEW_MEMBERS_MAX ? OWN_STEPS.memberOfMany : OWN_STEPS.member;
  return each * keys.length + OWN_STEPS.character * characters;
}
