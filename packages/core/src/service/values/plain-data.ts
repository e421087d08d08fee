// Checks the values that users pass: arguments, results, states, events and founding data.
//
// A member that is `undefined` is dropped, and an error names the path of the refused value. An item of a list that is
// `undefined` is refused: JSON's `null` in its place would be a value that the list's type does not allow. The texts of
// errors become part of replies, so changing one needs a new feature level.

import { type CheckedData, checkData, copyOf, type Json } from "./checked-data.ts";
import { PlainDataError, type Step } from "./data-errors.ts";
import { jsonSizeOf, ownedJsonOf } from "./json-writer.ts";

/**
 * The name of a value in errors, and the steps below that name: `["state", "items", 3]` is `state.items[3]`.
 */
export type Path = readonly [name: string, ...steps: Step[]];

/**
 * A client may choose keys and nesting, so a message shows only the beginning of a long key, and both ends of
 * a long path.
 */
const KEY_SHOWN_MAX = 60;
const STEPS_SHOWN_AT_EACH_END = 6;

/** Encodes a user's value as canonical JSON. */
export function encodeData(value: unknown, path: Path): Uint8Array {
  return ownedJsonOf(readData(value, path));
}

/** Reads and checks a user's value, as work of the running call. */
export function readData(value: unknown, path: Path): CheckedData {
  try {
    return checkData(value, { dropsUndefined: true, isCounted: true });
  } catch (error) {
    throw withPath(error, path);
  }
}

/**
 * Like {@link encodeData}, for a list that wraps a user's value, as a call wraps its argument. Errors leave
 * the list's index out.
 */
export function encodeWrapped(list: readonly unknown[], path: Path): Uint8Array {
  try {
    return ownedJsonOf(checkData(list, { dropsUndefined: true, isCounted: true }));
  } catch (error) {
    throw withPath(error, path, 1);
  }
}

/** The size of a user's value as JSON. Counts only size steps, and its errors name no path. */
export function measureData(value: unknown): number {
  return jsonSizeOf(checkData(value, { dropsUndefined: true, isCounted: true, isOnlySize: true }));
}

/** Like {@link encodeData}, but makes a deep copy. */
export function copyData(value: unknown, path: Path): Json {
  return copyOf(readData(value, path));
}

/**
 * For a {@link PlainDataError} about the value at `path`, an error whose message begins with the whole path.
 * Any other error stays.
 */
export function withPath(error: unknown, [name, ...steps]: Path, skippedSteps = 0): unknown {
  if (!(error instanceof PlainDataError)) return error;
  const texts = [...steps, ...PlainDataError.pathOf(error).slice(skippedSteps)].map(textOfStep);
  const hidden = texts.length - 2 * STEPS_SHOWN_AT_EACH_END;
  if (hidden > 0) texts.splice(STEPS_SHOWN_AT_EACH_END, hidden, "…");
  const advice = error.message.startsWith("undefined ")
    ? " (only a member of an object may be undefined)"
    : "";
  return new PlainDataError(`${name}${texts.join("")}: ${error.message}${advice}`);
}

function textOfStep(step: Step): string {
  if (typeof step === "number") return `[${step}]`;
  const key = step.length > KEY_SHOWN_MAX ? `${step.slice(0, KEY_SHOWN_MAX)}…` : step;
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
