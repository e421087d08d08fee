import { describeOperation, describeResult } from "@destiny/core/key-value/describe";
import { readRefusal } from "@destiny/core/key-value/refusal";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { type FailureDetails, readFailure } from "@destiny/core/service/values/failure-details";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { DecodeError } from "@destiny/core/wire/reader";

// A saved receipt is verified by deriving its fields again with this file's functions. Any change to their
// output therefore needs a new version of the receipt format.

/** The outcome of a call, as a receipt shows it. */
export type ReceiptOutcome =
  | {
      readonly ok: true;
      /** The call's result: null if there is none, and `{ hex }` for bytes that are not text. */
      readonly value: Json;
      /** The call has executed, but its result was above the limit, so `value` is null. */
      readonly tooLarge?: true;
    }
  | {
      /** The call was refused and has changed nothing. */
      readonly ok: false;
      /** The `code` of the error with which the call rejects. */
      readonly code: string;
      /** The service's error message; empty if there is none. */
      readonly message: string;
      /** The code and data with which the service has refused the call. */
      readonly refusal?: FailureDetails["refusal"];
      /** The two versions, if `code` is `OTHER_VERSION`. */
      readonly versions?: FailureDetails["versions"];
    };

/** A call and its outcome as plain data. */
export interface DescribedCall {
  readonly kind: "command" | "query";
  /** The name of the command or query. Empty for a service that takes bytes in a format of its own. */
  readonly name: string;
  /** The argument: null for none, `{ hex }` for bytes in a service's own format. */
  readonly args: Json;
  readonly outcome: ReceiptOutcome;
  /**
   * The version of the service by which `name`, `args` and the result must be read. Absent if the receipt
   * names none. A saved receipt has the version only in its certified bytes.
   */
  readonly version?: string;
}

interface DecodedCall extends Pick<DescribedCall, "name" | "args"> {
  readonly isOfStore: boolean;
  value(result: Uint8Array): Json;
}

/**
 * Decodes an operation and its outcome. Tries the JSON format of `defineService` first, then the format of
 * the key-value store, and otherwise shows the bytes in hex. The order is safe, because no operation of the
 * store is valid JSON.
 */
export function describeCall(operation: Uint8Array, outcome: Outcome): DescribedCall {
  const body = operation.subarray(1);
  const reading = orElse(
    () => decodeServiceCall(body),
    () =>
      orElse(
        () => decodeStoreCall(body),
        () => decodeRawCall(body),
      ),
  );
  const kind = operation[0] === OperationKind.Query ? "query" : "command";
  const { name, args } = reading;
  const version =
    name === "" || reading.isOfStore ? undefined : versionOf(outcome.ok ? outcome.result : body);
  return { kind, name, args, outcome: describeOutcome(outcome, reading), ...(version && { version }) };
}

/** A failure with details as version 0.3.0 writes it into a receipt; undefined for any other outcome. */
export function withoutDetails(outcome: Outcome | undefined): ReceiptOutcome | undefined {
  if (outcome?.ok !== false || outcome.code !== OutcomeCode.ServiceFailed) return undefined;
  const { text = "" } = outcome;
  return readFailure(text).message === text
    ? undefined
    : { ok: false, code: "SERVICE_FAILED", message: text };
}

function decodeServiceCall(body: Uint8Array): DecodedCall {
  const call = decodeJson(body);
  if (!Array.isArray(call) || typeof call[0] !== "string" || call.length > 2)
    throw new DecodeError("no call of a defined service");
  return { name: call[0], args: call[1] ?? null, isOfStore: false, value: decodeJson };
}

function decodeStoreCall(body: Uint8Array): DecodedCall {
  const { name, args } = describeOperation(body);
  // Converting to JSON text and back drops undefined members, as saving the receipt would.
  const plain = (data: Json): Json => JSON.parse(JSON.stringify(data));
  return { name, args: plain(args), isOfStore: true, value: (result) => plain(describeResult(body, result)) };
}

function decodeRawCall(body: Uint8Array): DecodedCall {
  return { name: "", args: asHex(body), isOfStore: false, value: asHex };
}

function describeOutcome(outcome: Outcome, { value, isOfStore }: DecodedCall): ReceiptOutcome {
  if (outcome.ok) {
    const { result } = outcome;
    return {
      ok: true,
      value: orElse(
        () => value(result),
        () => asHex(result),
      ),
    };
  }
  if (outcome.code === OutcomeCode.ResultTooLarge) return { ok: true, value: null, tooLarge: true };
  const message = outcome.text ?? "";
  const refusal = isOfStore ? readRefusal(message) : null;
  if (refusal !== null) return { ok: false, code: refusal.code, message: refusal.reason };
  if (outcome.code === OutcomeCode.Malformed) return { ok: false, code: "UNKNOWN_OPERATION", message };
  if (outcome.code === OutcomeCode.InvalidArguments) return { ok: false, code: "BAD_ARGUMENT", message };
  if (outcome.code === OutcomeCode.QuotaExceeded) return { ok: false, code: "QUOTA_EXCEEDED", message };
  if (outcome.code === OutcomeCode.Forbidden) return { ok: false, code: "FORBIDDEN", message };
  const failure = readFailure(message);
  return { ok: false, code: failure.versions ? "OTHER_VERSION" : "SERVICE_FAILED", ...failure };
}

function asHex(bytes: Uint8Array): Json {
  return { hex: toHex(bytes) };
}

/** Returns `read()`, or `otherwise()` if `read` throws a `DecodeError`. */
function orElse<T>(read: () => T, otherwise: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) return otherwise();
    throw error;
  }
}
