import { PlainDataError } from "./canonical-json.ts";
import { snapshotOf } from "./error-snapshots.ts";

/** Longest message that a client gets, in UTF-16 code units. */
const TEXT_MAX = 1_000;
/** The same in bytes of UTF-8. The details of a refusal come in addition (`failure-details.ts`). */
export const FAILURE_TEXT_BYTES_MAX: number = 3 * TEXT_MAX;
/** Error classes that the JavaScript runtime itself also throws. */
const RUNTIME_ERRORS = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError] as const;
/** The member in which an error has a text that is equal at all replicas. */
export const CALLER_TEXT: symbol = Symbol.for("destiny.caller-text");

/**
 * The text that the client of a failed command gets: the message that the service threw. The text becomes
 * part of the replicated state, so it must be equal at every replica. Messages of the JavaScript runtime
 * differ between its versions, so only the class of a runtime error is reported.
 */
export function failureText(error: unknown): string {
  try {
    const text = textOf(snapshotOf(error));
    // A slice would keep the whole text in memory.
    return wellFormed(text.length > TEXT_MAX ? text.split("", TEXT_MAX).join("") : text);
  } catch {
    // Inspecting the thrown value can itself throw, for example in a getter.
    return "";
  }
}

function textOf(error: unknown): string {
  if (typeof error === "string") return error;
  if (!(error instanceof Error)) return "";
  const known: unknown = Reflect.get(error, CALLER_TEXT);
  if (typeof known === "string") return known;
  const type = RUNTIME_ERRORS.find((each) => error instanceof each);
  if (type !== undefined && !(error instanceof PlainDataError)) return `the service threw a ${type.name}`;
  // Node's own errors have a code that starts with `ERR_`, and their messages may differ between versions.
  if ("code" in error && String(error.code).startsWith("ERR_")) return "";
  return String(error.message);
}

/** Replaces lone surrogates, which UTF-8 cannot encode. */
function wellFormed(text: string): string {
  return text.replaceAll(/\p{Surrogate}/gu, "\uFFFD");
}
