import { unlessMalformed } from "../../wire/reader.ts";
import { decodeUtf8, encodeUtf8, isWellFormed } from "../../wire/utf8.ts";
import { decodeJson, encodeJson, type Json } from "./canonical-json.ts";
import { snapshotOf } from "./error-snapshots.ts";
import { freezeClass } from "./freeze-class.ts";

// The text of a failed outcome may end with a line of JSON that has details for programs.

/** The code and the data with which a service has refused a call. */
export interface RefusalDetails<Data = Json, Code extends string = string> {
  readonly code: Code;
  readonly data: Data;
}

/** Two versions of a service that do not fit together. */
export interface VersionMismatch {
  /** The version of the caller or reader; null if the call states none. */
  readonly client: string | null;
  /** The version that the cluster runs, or that has made an event or a receipt; null if an event has none. */
  readonly service: string | null;
}

/** What a program can learn about a failed call. At most one member is present. */
export interface FailureDetails {
  readonly refusal?: RefusalDetails;
  readonly versions?: VersionMismatch;
}

/**
 * The property that holds an error's last line. The symbol is registered, because a program may load two
 * copies of this package.
 */
export const LAST_LINE: symbol = Symbol.for("destiny.failure-details");

/**
 * An error of a service whose details reach the client. Throws a `PlainDataError` if the details are not
 * plain data.
 */
export class DetailedError extends Error {
  constructor(message: string, details: FailureDetails) {
    super(message);
    Object.defineProperty(this, LAST_LINE, { value: decodeUtf8(encodeJson(details)) });
  }
}
freezeClass(DetailedError);

/**
 * The text of a failed outcome, with the details of the error. The text of another error is changed if it
 * would pass for details.
 */
export function withDetails(text: string, thrown: unknown): string {
  const error = snapshotOf(thrown);
  const line: unknown = error instanceof Error ? Reflect.get(error, LAST_LINE) : undefined;
  if (typeof line === "string") return `${text}\n${line}`;
  return readFailure(text).message === text ? text : `${text}.`;
}

/** Splits the text of a failed outcome into the message and the details, if there are any. */
export function readFailure(text: string): FailureDetails & { readonly message: string } {
  const end = text.lastIndexOf("\n");
  const line = text.slice(end + 1);
  if (end < 0 || !line.startsWith("{") || !isWellFormed(line)) return { message: text };
  const message = text.slice(0, end);
  const { refusal, versions } = Object(unlessMalformed(() => decodeJson(encodeUtf8(line))));
  if (typeof refusal?.code === "string")
    return { message, refusal: { code: refusal.code, data: refusal.data ?? null } };
  if (typeof versions?.service !== "string") return { message: text };
  const client = typeof versions.client === "string" ? versions.client : null;
  return { message, versions: { client, service: versions.service } };
}
