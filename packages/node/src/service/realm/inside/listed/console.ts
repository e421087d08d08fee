// Node prints copies of a service's values. Otherwise it would run the service's code, differently in each version.
import { types } from "node:util";
import { WHY_NOT_CLONED } from "@destiny/core/service/values/object-symbols";
import { wholeStackOf } from "../../../output/hidden-stacks.ts";
import { countSteps } from "../../metering/meter.ts";
import { callNode, forNode, sizeOf } from "./node-calls.ts";
import { type Members, membersNamed } from "./unlisted.ts";

type Global = typeof globalThis;

const DEPTH_MAX = 5;
const LINE_STEPS = 1_000;
const VALUE_STEPS = 100;

/** The realm's `console`, which passes its lines to `printer`. `outer` is the global object of the process. */
export function consoleObject(printer: Console, outer: Global): Members {
  return membersNamed(
    "log info debug warn error trace dir table assert group groupEnd",
    (name) =>
      (...given: unknown[]) => {
        const copies = given.map((each) => printable(each, 0, outer));
        callNode(`console.${name}()`, LINE_STEPS, () => Reflect.get(printer, name)(...copies));
      },
  );
}

function printable(value: unknown, depth: number, outer: Global): unknown {
  countSteps(VALUE_STEPS + sizeOf(value));
  if (typeof value === "function") return "[Function]";
  if (typeof value !== "object" || value === null) return value;
  if (ArrayBuffer.isView(value) && types.isUint8Array(value)) return forNode(value);
  if (value instanceof Error) return wholeStackOf(value);
  if (types.isRegExp(value)) return String(value);
  if (depth === DEPTH_MAX || Reflect.get(value, WHY_NOT_CLONED) !== undefined) return "[Object]";
  return printableObject(value, (each) => printable(each, depth + 1, outer), outer);
}

function printableObject(value: object, copyOf: (each: unknown) => unknown, outer: Global): unknown {
  if (typeof Object(value).toJSON === "function") return copyOf(Object(value).toJSON());
  if (Array.isArray(value)) return outer.Array.from(value, copyOf);
  if (value instanceof Set) return new outer.Set(Array.from(value, copyOf));
  if (value instanceof Map)
    return new outer.Map(Array.from(value, ([key, each]) => [copyOf(key), copyOf(each)]));
  // A getter of the context would make the call wait for the agreed time.
  const memberAt = (key: string): unknown =>
    Object.getOwnPropertyDescriptor(value, key)?.get ? "[Getter]" : copyOf(Reflect.get(value, key));
  return outer.Object.fromEntries(Object.keys(value).map((key) => [key, memberAt(key)]));
}
