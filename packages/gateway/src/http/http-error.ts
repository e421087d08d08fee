import {
  BadCursorError,
  ClosedError,
  CursorTooOldError,
  DeadlineError,
  NotAdmittedError,
  OldClusterError,
  OverloadedError,
  ReadRefusedError,
  RefusedError,
  SubscriptionLimitError,
  SupersededError,
} from "@destiny/client/client-errors";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { UserRefusedError } from "@destiny/client/users/user-errors";
import { IMPORT_REASON, readRefusal, type StoreRefusalCode } from "@destiny/core/key-value/refusal";
import { RestrictedProofError } from "@destiny/core/replica/state/events/restricted-reads";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import type { FailureDetails } from "@destiny/core/service/values/failure-details";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { type Outcome, OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import type { GatewayErrorCode, PageErrorCode } from "./error-codes.ts";

/** An HTTP error response: a status, a machine-readable code and a human-readable message. */
export class HttpError extends Error {
  override readonly name = "HttpError";
  readonly status: number;
  readonly code: string;
  headers: Readonly<Record<string, string>>;
  #details: object = {};

  constructor(
    status: number,
    code: GatewayErrorCode | PageErrorCode,
    message: string,
    headers: Readonly<Record<string, string>> = {},
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.headers = headers;
  }

  /** The body of the response. */
  get body(): { readonly error: object } {
    return { error: { code: this.code, message: this.message, ...this.#details } };
  }

  /** Adds headers to the response. */
  withHeaders(headers: Readonly<Record<string, string>>): this {
    this.headers = { ...this.headers, ...headers };
    return this;
  }

  /** Adds members for programs to the error in the body. */
  withDetails(details: FailureDetails & { readonly cursor?: string }): this {
    this.#details = details;
    return this;
  }
}

/** Tells a caller to try again after a second. */
export const RETRY_HEADERS = { "Retry-After": "1" };

/** Maps the error of a failed request to an HTTP error; undefined if the error is unexpected. */
export function httpErrorOf(error: unknown): HttpError | undefined {
  if (error instanceof HttpError) return error;
  if (error instanceof MalformedOperation) return new HttpError(400, "bad-operation", error.message);
  if (error instanceof DeadlineError) {
    const fate = error.sent ? "It may have executed, or may yet." : "It was not sent and will not execute.";
    return new HttpError(
      504,
      error.sent ? "unknown-outcome" : "not-sent",
      `No verified reply in time. ${fate}`,
      RETRY_HEADERS,
    );
  }
  if (error instanceof OverloadedError)
    return new HttpError(
      503,
      "busy",
      `Too many commands wait, and this one had no effect: ${error.message}.`,
      { "Retry-After": String(Math.ceil(error.retryAfterMillis / 1000)) },
    );
  return httpErrorOfRejection(error);
}

function httpErrorOfRejection(error: unknown): HttpError | undefined {
  if (error instanceof ClosedError)
    return new HttpError(
      503,
      "stopping",
      "The gateway is stopping. The command may have executed, or may yet.",
    );
  if (error instanceof OldClusterError) return new HttpError(501, "unsupported", toSentence(error.message));
  if (error instanceof SupersededError) return new HttpError(500, "superseded", error.message);
  if (error instanceof RefusedError) return httpErrorOfRefusal(error);
  return error instanceof UserRefusedError ? httpErrorOfUser(error) : httpErrorOfRead(error);
}

function httpErrorOfSealing({ reason, message }: SealedError): HttpError {
  if (reason === "forbidden") return new HttpError(403, "forbidden", toSentence(message));
  if (reason === "outdated") return new HttpError(501, "unsupported", toSentence(message));
  return new HttpError(400, "bad-argument", toSentence(message));
}

function httpErrorOfUser({ reason, message, sent }: UserRefusedError): HttpError {
  const text = `${toSentence(message)}${sent ? " The call may have executed." : ""}`;
  if (reason === "revoked") return new HttpError(403, "revoked", text);
  // A call that was sent can still execute with the next certificate.
  if (sent) return new HttpError(504, "unknown-outcome", text, RETRY_HEADERS);
  return new HttpError(503, "bad-certificate", text, RETRY_HEADERS);
}

function httpErrorOfRead(error: unknown): HttpError | undefined {
  if (error instanceof SealedError) return httpErrorOfSealing(error);
  if (error instanceof BadCursorError) return new HttpError(400, "bad-cursor", toSentence(error.message));
  if (error instanceof SubscriptionLimitError)
    return new HttpError(422, "limit-exceeded", toSentence(error.message));
  if (error instanceof CursorTooOldError)
    return new HttpError(
      410,
      "cursor-too-old",
      `${toSentence(error.message)} Read the present state and continue from there, or accept the gap with ?after=oldest and no Last-Event-ID.`,
    );
  if (error instanceof RestrictedProofError) {
    const message = "A proof could show events that name their readers. Ask for the receipt of a query.";
    return new HttpError(403, "access-denied", message);
  }
  if (!(error instanceof ReadRefusedError)) return undefined;
  return error.code === ReadRefusal.Forbidden
    ? new HttpError(403, "access-denied", "The gateway's key may not read these events.")
    : new HttpError(501, "unsupported", toSentence(error.message));
}

/** A message of the library as the message of an HTTP error. */
export function toSentence(message: string): string {
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;
}

function httpErrorOfRefusal(error: RefusedError): HttpError {
  const advice = error instanceof NotAdmittedError ? ` ${error.advice}` : "";
  if (error.mayHaveExecuted)
    return new HttpError(504, "unknown-outcome", toSentence(error.message), RETRY_HEADERS);
  switch (error.code) {
    case RefusalCode.NotAdmitted:
      return new HttpError(403, "not-admitted", `The cluster does not admit this gateway's key.${advice}`);
    case RefusalCode.Malformed:
      return new HttpError(413, "too-large", error.message);
    case RefusalCode.Busy:
      return new HttpError(503, "busy", error.message, RETRY_HEADERS);
    default:
      return new HttpError(502, "refused", error.message);
  }
}

/** The HTTP error for a command that was executed and failed deterministically at every replica. */
export function httpErrorOfOutcome({ code, text = "" }: Outcome & { readonly ok: false }): HttpError {
  const reason = userRefusalIn({ ok: false, code, text });
  if (reason !== undefined) return httpErrorOfUser(UserRefusedError.of(reason));
  const refusal = readRefusal(text);
  if (refusal?.reason === IMPORT_REASON)
    return new HttpError(503, "importing", toSentence(IMPORT_REASON), RETRY_HEADERS);
  if (refusal !== null) return httpErrorOfStoreRefusal(refusal.code, toSentence(refusal.reason));
  switch (code) {
    case OutcomeCode.Malformed:
      return new HttpError(400, "bad-operation", "The service does not know such an operation.");
    case OutcomeCode.InvalidArguments:
      return new HttpError(400, "bad-operation", "The arguments do not fit their schema.");
    case OutcomeCode.Forbidden:
      return new HttpError(403, "forbidden", text || "The caller lacks a role.");
    case OutcomeCode.QuotaExceeded:
      return new HttpError(507, "quota-exceeded", toSentence(text || "the state has no room for this write"));
    case OutcomeCode.Overloaded:
      return new HttpError(503, "busy", "Too many commands wait, and this one had no effect.", RETRY_HEADERS);
    case OutcomeCode.ResultTooLarge:
      return new HttpError(413, "result-too-large", "The result is above its limit.");
    default:
      return new HttpError(
        500,
        "service-failed",
        "The service failed on this command, the same at every replica.",
      );
  }
}

function httpErrorOfStoreRefusal(code: StoreRefusalCode, message: string): HttpError {
  switch (code) {
    case "ACCESS_DENIED":
      return new HttpError(403, "access-denied", message);
    case "LEASE_NOT_FOUND":
      return new HttpError(404, "no-such-lease", message);
    case "LIMIT_EXCEEDED":
      return new HttpError(422, "limit-exceeded", message);
    case "UNSUPPORTED":
      return new HttpError(501, "unsupported", message);
  }
}
