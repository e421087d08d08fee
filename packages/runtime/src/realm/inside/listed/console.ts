// Node prints copies of a service's values. Otherwise it would run the service's code, differently in each version.
import { types } from "node:util";
import { WHY_NOT_CLONED } from "@destiny/core/service/values/object-symbols";
import { wholeStackOf } from "../../../determinism/output/hidden-stacks.ts";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";
import { chargeKeys } from "../prices/hash-keys.ts";
import { printed } from "../prices/operators.ts";
import { V8_MESSAGE_MAX } from "../prices/sizes.ts";
import { converted } from "./conversions.ts";
import { callNode, forNode, sizeOf } from "./node-calls.ts";
import { type Members, membersNamed } from "./unlisted.ts";

type Global = typeof globalThis;

const DEPTH_MAX = 5;
const LINE_STEPS = 1_000;
const VALUE_STEPS = 100;
/** The size steps of a character, of a line of a text, of a stack, and of a cell of a table. */
const PRINT_STEPS = { character: 4, line: 80, stack: 10_000, cell: 150 };
/** Groups outlast a call, and each one indents all later lines. */
const GROUPS_MAX = 8;

/** The realm's `console`, which passes its lines to `printer`. `outer` is the global object of the process. */
export function consoleObject(printer: Console, outer: Global): Members {
  let groups = 0;
  const print = (name: string, copies: unknown[]): void => {
    if (name === "group") groups += 1;
    const isTooDeep = groups > GROUPS_MAX && name.startsWith("group");
    if (name === "groupEnd") groups = Math.max(0, groups - 1);
    if (!isTooDeep) Reflect.get(printer, name)(...copies);
    else if (name === "group" && copies.length > 0) printer.log(...copies);
  };
  return membersNamed(
    "log info debug warn error trace dir table assert group groupEnd",
    (name) =>
      (...given: unknown[]) => {
        const before = meter.sizeSteps;
        const copies = given.map((each) => printableArgument(each, outer));
        if (name === "table") countTable(copies, meter.sizeSteps - before);
        // Node copies the options, and each character of a text would become a member.
        if (name === "dir") countSizeSteps(VALUE_STEPS * sizeOf(copies[1]));
        callNode(`console.${name}()`, LINE_STEPS, () => print(name, copies));
      },
  );
}

/** Each row has a cell for the keys of all rows, and is as wide as the widest cells together. */
function countTable([data, columns]: unknown[], contentSteps: number): void {
  if (typeof data !== "object" || data === null) return;
  countSizeSteps(PRINT_STEPS.cell * sizeOf(data));
  const rows = Symbol.iterator in data ? [...(data as Iterable<unknown>)] : Object.values(data);
  const keys = new Set(Array.isArray(columns) ? columns : []);
  for (const row of rows) {
    if (typeof row !== "object" || row === null) continue;
    countSizeSteps(PRINT_STEPS.cell * sizeOf(row));
    for (const key of Object.keys(row)) keys.add(key);
  }
  const width = contentSteps / PRINT_STEPS.character;
  countSizeSteps(rows.length * (PRINT_STEPS.cell * (keys.size + 2) + width / 4));
}

function countText(text: string): string {
  countSizeSteps(PRINT_STEPS.character * text.length);
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1))
    countSizeSteps(PRINT_STEPS.line);
  return text;
}

function printableScalar(value: unknown): unknown {
  if (typeof value === "function") return "[Function]";
  if (typeof value === "symbol") countText(value.description ?? "");
  return typeof value === "string" ? countText(value) : converted(printed(value));
}

/** The text may be V8's, so its length must not count. */
function printableError(error: Error): string {
  countSizeSteps(PRINT_STEPS.stack);
  return wholeStackOf(error);
}

/** A short text may have a message of V8, so its length must not count. */
function printableArgument(value: unknown, outer: Global): unknown {
  if (typeof value !== "string" || value.length > V8_MESSAGE_MAX) return printable(value, 0, outer);
  countSizeSteps(V8_MESSAGE_MAX + PRINT_STEPS.line * value.split("\n").length);
  return value;
}

function printable(value: unknown, depth: number, outer: Global): unknown {
  countSteps(VALUE_STEPS + sizeOf(value));
  if (typeof value !== "object" || value === null) return printableScalar(value);
  if (ArrayBuffer.isView(value) && types.isUint8Array(value)) return forNode(value);
  if (value instanceof Error) return printableError(value);
  if (types.isRegExp(value)) return countText(String(value));
  if (depth === DEPTH_MAX || Reflect.get(value, WHY_NOT_CLONED) !== undefined) return "[Object]";
  return printableObject(value, (each) => printable(each, depth + 1, outer), outer);
}

function printableObject(value: object, copyOf: (each: unknown) => unknown, outer: Global): unknown {
  if (typeof Object(value).toJSON === "function") return copyOf(Object(value).toJSON());
  if (Array.isArray(value)) return outer.Array.from(value, copyOf);
  if (value instanceof Set || value instanceof Map) chargeKeys(value.keys());
  if (value instanceof Set) return new outer.Set(Array.from(value, copyOf));
  if (value instanceof Map)
    return new outer.Map(Array.from(value, ([key, each]) => [copyOf(key), copyOf(each)]));
  // A getter of the context would make the call wait for the agreed time.
  const memberAt = (key: string): unknown =>
    Object.getOwnPropertyDescriptor(value, key)?.get ? "[Getter]" : copyOf(Reflect.get(value, key));
  countSizeSteps(VALUE_STEPS * sizeOf(value));
  const keys = Object.keys(value);
  countSizeSteps(VALUE_STEPS * keys.length);
  return outer.Object.fromEntries(keys.map((key) => [countText(key), memberAt(key)]));
}
