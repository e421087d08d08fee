// Copies all that a replica reads of a thrown value. The copy has no getter, proxy or class of the service.
import { types } from "node:util";
import { ERROR_SNAPSHOTS } from "@destiny/core/service/values/error-snapshots";
import { LAST_LINE } from "@destiny/core/service/values/failure-details";
import { CALLER_TEXT, failureText } from "@destiny/core/service/values/failure-text";
import { originalOf, withOriginal } from "@destiny/core/service/values/original-error";
import { noteThrown } from "../realm/metering/meter.ts";
import { CAUSES_MAX } from "./error-description.ts";
import { copyFrames, HIDDEN_CAUSES } from "./hidden-stacks.ts";

/** Of a value that is no error, the log shows so many levels, and so many members of each object. */
const LEVELS = 2;
const MEMBERS_MAX = 20;

/** Runs the getters of a thrown value, and registers the copy as its snapshot. */
export function takeSnapshot(error: object): object {
  ERROR_SNAPSHOTS.delete(error);
  const text = failureText(error);
  const copy = copyOf(error, CAUSES_MAX) as object;
  if (copy instanceof Error) {
    const line = ignoringErrors(() => Reflect.get(error, LAST_LINE));
    Object.assign(copy, { [CALLER_TEXT]: text, [LAST_LINE]: line });
    const original = originalOf(error);
    if (original !== error) withOriginal(copy, copyOf(original, CAUSES_MAX));
  }
  ERROR_SNAPSHOTS.set(error, copy);
  return copy;
}

function copyOf(value: unknown, causes: number): unknown {
  if (!ignoringErrors(() => value instanceof Error)) return dataOf(value, LEVELS);
  const error = value as Error;
  const copy: Error = Object.create(Error.prototype);
  for (const key of ["name", "message", "stack"] as const) {
    const text: unknown = ignoringErrors(() => error[key]);
    Object.defineProperty(copy, key, { value: typeof text === "string" ? text : "", writable: true });
  }
  copyFrames(error, copy);
  if (causes > 0) copy.cause = copyOf(HIDDEN_CAUSES.get(error) ?? ignoringErrors(() => error.cause), causes - 1);
  return copy;
}

/** A copy of a value's data, or an error's own message. Runs no getter. */
export function withoutGetters(value: unknown): unknown {
  const shown = types.isNativeError(value) ? Object.getOwnPropertyDescriptor(value, "message")?.value : value;
  return dataOf(shown, LEVELS);
}

function dataOf(value: unknown, levels: number): unknown {
  if (Object(value) !== value) return value;
  if (levels === 0) return "…";
  if (types.isProxy(value) || types.isBoxedPrimitive(value) || ArrayBuffer.isView(value)) return {};
  const member = (key: PropertyKey): unknown =>
    dataOf(Object.getOwnPropertyDescriptor(value, key)?.value, levels - 1);
  if (Array.isArray(value))
    return Array.from({ length: Math.min(value.length, MEMBERS_MAX) }, (_, at) => member(at));
  const keys = Object.keys(value as object).slice(0, MEMBERS_MAX);
  return Object.fromEntries(keys.map((key) => [key, member(key)]));
}

/** A getter's error does not replace the call's. The call itself remembers a limit that it has reached. */
export function ignoringErrors<Result>(code: () => Result): Result | undefined {
  try {
    return code();
  } catch (error) {
    noteThrown(error);
    return undefined;
  }
}
