import { AttachmentError } from "@destiny/client/attachments/attachment-error";
import { OperationFailedError } from "@destiny/client/calls/operation-result";
import {
  BadCursorError,
  ClosedError,
  ConnectError,
  CursorTooOldError,
  DeadlineError,
  OldClusterError,
  OtherServiceError,
  OverloadedError,
  ReadRefusedError,
  RefusedError,
  RemovedError,
  SigningError,
  SubscriptionLimitError,
  SupersededError,
  UnlistedError,
} from "@destiny/client/client-errors";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { type UserErrorReason, UserRefusedError } from "@destiny/client/users/user-errors";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readRefusal } from "@destiny/core/key-value/refusal";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import {
  type RefusalDetails,
  readFailure,
  type VersionMismatch,
} from "@destiny/core/service/values/failure-details";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import { type CallTiming, type ReplyTimes, timingOf } from "@destiny/core/wire/clients/reply-times";
import { DecodeError } from "@destiny/core/wire/reader";

/**
 * What went wrong, for programs. A code keeps its meaning from version to version; there may be further ones.
 */
export type ErrorCode =
  /** No cluster was named. */
  | "NO_CLUSTER"
  /** The description of the cluster, a key or an option is invalid. */
  | "BAD_CONFIGURATION"
  /** No replica, or no gateway, could be reached. */
  | "UNREACHABLE"
  /**
   * No verified reply came in time. {@link DestinyError.mayHaveExecuted} says whether to look before trying
   * again.
   */
  | "TIMEOUT"
  /** The cluster does not admit this key: the key is not on the list of clients, or was removed. The message has the command that admits it. */
  | "NOT_ADMITTED"
  /** The user certificate is invalid, or does not fit this key or cluster. The message says why. */
  | "BAD_CERTIFICATE"
  /** The user certificate has expired or its issuing key was replaced, and no renewal has succeeded. */
  | "CERTIFICATE_EXPIRED"
  /** The organisation has revoked the user, or the key has signed out. */
  | "REVOKED"
  /** The key's signing function has thrown, was late, or has signed with another key. The call was not sent. */
  | "SIGNING_FAILED"
  /** The cluster refuses the request for another reason, which the message gives. */
  | "REFUSED"
  /**
   * A key, a value or a command is above its limit, or the argument is no plain data or does not fit its
   * schema.
   */
  | "BAD_ARGUMENT"
  /** The idempotency key was used for another call, which keeps its outcome. This call has not executed. */
  | "IDEMPOTENCY_KEY_REUSED"
  /** Later requests of this connection have executed, perhaps this one too, and its reply is not kept. */
  | "KEY_IN_USE"
  /**
   * Too many calls are waiting for this one to be served in time. It has not executed: repeat it after
   * `retryAfterMillis`.
   */
  | "OVERLOADED"
  /** The connection was closed. */
  | "CLOSED"
  /**
   * The service's own function threw or refused, and the state is as before the call; `refusal` has the code
   * and data of a refusal. Or its result is too large, and `mayHaveExecuted` is set.
   */
  | "SERVICE_FAILED"
  /**
   * The cluster's service has no such command or query: it runs another service, or another version of it.
   */
  | "UNKNOWN_OPERATION"
  /**
   * The call, event or receipt belongs to another version of the service. `versions` names both versions.
   * Nothing has changed.
   */
  | "OTHER_VERSION"
  /**
   * The store's access rules do not let this client do that, or the lease is another client's. Nothing has
   * changed.
   */
  | "ACCESS_DENIED"
  /**
   * The command or query requires a role that the caller lacks, a sealed value is for other readers, or the service
   * refuses an attachment's transfer. The message says which. Nothing has changed.
   */
  | "FORBIDDEN"
  /** A sealed value is damaged, does not fit its schema, or belongs to another field, entry or writer. */
  | "BAD_SEALED_VALUE"
  /** A reader's organisation has no sealing key, or the connection has no secret key, or an outdated one. */
  | "NO_SEALING_KEY"
  /** The attachment was erased or has expired, or no command has taken it. */
  | "NO_ATTACHMENT"
  /** The lease has expired, was revoked, or was never granted. Nothing has changed. */
  | "LEASE_NOT_FOUND"
  /**
   * A range, a transaction, a lease, a live query or an idempotency key would exceed a limit, which the
   * message names, or an import is unfinished. Nothing has changed.
   */
  | "LIMIT_EXCEEDED"
  /**
   * The write would exceed the state's quota, this client's part of it or the limit of a plain state, or the disks
   * are nearly full. Nothing has changed. Reads and deletes still work.
   */
  | "QUOTA_EXCEEDED"
  /** The reason of a lock's signal: the lock was released or lost, or its lease was not renewed in time. */
  | "LOCK_LOST"
  /** The next events of a stream or a watch are not kept. `after: "oldest"` accepts that gap. */
  | "CURSOR_TOO_OLD"
  /** The value is not the cursor of an event, or is a cursor of another cluster. */
  | "BAD_CURSOR"
  /** The cluster was created by a version that does not have this feature. */
  | "UNSUPPORTED"
  /** The value is not text: read it with `getBytes`. */
  | "NOT_TEXT"
  /**
   * `withReceipt()` came after the call was sent, or the cluster cannot issue a receipt. The message says
   * whether the call has executed.
   */
  | "NO_RECEIPT"
  /** The gateway or the identity provider has refused or ended a sign-in. The message says why. */
  | "SIGN_IN_REFUSED"
  /** `verifyReceipt` was given a changed receipt, a receipt of another cluster, or no receipt; or a disclosure is false. */
  | "BAD_RECEIPT"
  /**
   * The reply has no proof, as in a cluster with plain replies. After `withProof()` the command has executed.
   */
  | "NO_PROOF";

/** The further members of a {@link DestinyError}. */
interface ErrorDetails
  extends Pick<DestinyError, "refusal" | "issue" | "versions" | "cursor" | "retryAfterMillis"> {
  readonly cause?: unknown;
  readonly mayHaveExecuted?: boolean;
}

/** Everything that a call rejects with. The message says what to do; `cause` has the particulars. */
export class DestinyError extends Error {
  override readonly name = "DestinyError";
  readonly code: ErrorCode;
  /** Whether the command may have changed the state, or may yet. */
  readonly mayHaveExecuted: boolean;
  /** The code and data with which the service has refused the call. */
  declare readonly refusal?: RefusalDetails;
  /**
   * With `BAD_ARGUMENT`, the first complaint of the schema, for a form to show. `path` names the member, as in
   * `items[1].count`, and is empty for the whole value.
   */
  declare readonly issue?: { readonly path: string; readonly message: string };
  /** The versions that do not fit, if the code is `OTHER_VERSION`. */
  declare readonly versions?: VersionMismatch;
  /** The cursor of the event that a reader cannot read. */
  declare readonly cursor?: string;
  /**
   * After this time the calls that wait now will have been served. Set if the client has refused the call as
   * `OVERLOADED`. With `LIMIT_EXCEEDED`, the time until there is room for an idempotency key.
   */
  declare readonly retryAfterMillis?: number;
  /** Finds the call in the replicas' logs, and a call of a service with `destiny data calls --id`. */
  declare readonly callId?: string;
  /** How long the call has waited and run, if a replica has answered it and has told that. */
  declare readonly timing?: CallTiming;

  constructor(
    code: ErrorCode,
    message: string,
    { cause, mayHaveExecuted = false, ...details }: ErrorDetails = {},
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.mayHaveExecuted = mayHaveExecuted;
    Object.assign(this, details);
  }
}

/** Whether the error is a {@link DestinyError} with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof DestinyError && codes.includes(error.code);
}

/**
 * An error of the layers below as users see it; what is none of theirs, as the reason of an AbortSignal,
 * stays as it is.
 */
export function toDestinyError(error: unknown): unknown {
  const detailed = error instanceof OperationFailedError ? readDetails(error) : undefined;
  if (detailed !== undefined) return detailed;
  const described = describe(error);
  if (described === undefined || !(error instanceof Error)) return error;
  const [code, advice, mayHaveExecuted = false] = described;
  const retry = error instanceof OverloadedError && { retryAfterMillis: error.retryAfterMillis };
  return new DestinyError(code, `${error.message}${advice}`, { cause: error, mayHaveExecuted, ...retry });
}

/** As {@link toDestinyError}, for a call that only reads. */
export function toErrorOfQuery(error: unknown): unknown {
  if (!(error instanceof DeadlineError) || error instanceof RemovedError || !error.sent)
    return toDestinyError(error);
  return new DestinyError("TIMEOUT", `${error.message}. A query changes nothing: repeat it`, {
    cause: error,
  });
}

/** The error for a failure whose text has a code or details; undefined for any other failure. */
function readDetails(cause: OperationFailedError): DestinyError | undefined {
  const { message, refusal, versions } = readFailure(cause.message);
  if (refusal !== undefined) return new DestinyError("SERVICE_FAILED", message, { cause, refusal });
  if (versions !== undefined) return new DestinyError("OTHER_VERSION", message, { cause, versions });
  const ofStore = readRefusal(message);
  if (ofStore !== null) return new DestinyError(ofStore.code, ofStore.reason, { cause });
  return cause.code === OutcomeCode.InvalidArguments ? schemaError(cause) : undefined;
}

/**
 * The error of a call whose command has executed. Only a failure that the replicas report as such leaves the
 * state unchanged.
 */
export function toErrorAfterReply(error: unknown): unknown {
  if (error instanceof OperationFailedError || error instanceof UserRefusedError)
    return toDestinyError(error);
  if (!(error instanceof DecodeError)) return withMayHaveExecuted(toDestinyError(error));
  const message = `the result cannot be read (${error.message}): does the cluster run this version of this service?`;
  return new DestinyError("UNKNOWN_OPERATION", message, { cause: error, mayHaveExecuted: true });
}

/** A {@link DestinyError} with `mayHaveExecuted` set; any other error as it is. */
export function withMayHaveExecuted(error: unknown): unknown {
  if (!(error instanceof DestinyError) || error.mayHaveExecuted) return error;
  return new DestinyError(error.code, error.message, { cause: error.cause, mayHaveExecuted: true });
}

/** Gives a {@link DestinyError} the id of the call that this caller has sent as `operation`, and its times. */
export function withCallId<Thrown>(
  error: Thrown,
  caller: string,
  operation: Uint8Array,
  times?: ReplyTimes,
): Thrown {
  if (!(error instanceof DestinyError)) return error;
  const callId = callIdOf(caller, operation.subarray(1));
  return Object.assign(error, { callId }, times && { timing: timingOf(times, callId) });
}

type Described = readonly [code: ErrorCode, advice: string, mayHaveExecuted?: boolean];

function describe(error: unknown): Described | undefined {
  if (error instanceof UserRefusedError)
    return [USER_CODES[error.reason] ?? "BAD_CERTIFICATE", "", error.sent];
  if (error instanceof AttachmentError) return describeTransfer(error);
  if (error instanceof RemovedError) return ["NOT_ADMITTED", "", true];
  if (error instanceof DeadlineError) return describeLate(error);
  if (error instanceof RefusedError) return describeRefused(error.code, error.mayHaveExecuted);
  if (error instanceof UnlistedError) return describeRefused(RefusalCode.NotAdmitted, false);
  if (error instanceof ReadRefusedError) return [READ_CODES.get(error.code) ?? "REFUSED", ""];
  if (error instanceof OperationFailedError) return describeFailed(error);
  if (error instanceof SealedError) return [SEALED_CODES[error.reason], ""];
  return OTHERS.find(([type]) => error instanceof type)?.[1];
}

function describeTransfer({ reason }: AttachmentError): Described {
  return [ATTACHMENT_CODES[reason], reason === "untaken" ? ". Nothing was sent" : ""];
}

function describeLate({ sent }: DeadlineError): Described {
  return sent
    ? ["TIMEOUT", ". The command may have executed, or may yet: read before you repeat it", true]
    : ["TIMEOUT", ". It was not sent: try again"];
}

function describeFailed({ code }: OperationFailedError): Described {
  if (code === OutcomeCode.Overloaded) return ["OVERLOADED", ": await some calls before you make more"];
  if (code === OutcomeCode.Forbidden) return ["FORBIDDEN", ""];
  if (code === OutcomeCode.QuotaExceeded) return ["QUOTA_EXCEEDED", ""];
  return code === OutcomeCode.Malformed
    ? ["UNKNOWN_OPERATION", ": does the cluster run this version of this service?"]
    : ["SERVICE_FAILED", "", code !== OutcomeCode.ServiceFailed];
}

function describeRefused(code: RefusalCode, mayHaveExecuted: boolean): Described {
  if (code === RefusalCode.Malformed) return ["BAD_ARGUMENT", ""];
  return [code === RefusalCode.NotAdmitted ? "NOT_ADMITTED" : "REFUSED", "", mayHaveExecuted];
}

const USER_CODES: Partial<Record<UserErrorReason, ErrorCode>> = {
  expired: "CERTIFICATE_EXPIRED",
  "replaced-issuer": "CERTIFICATE_EXPIRED",
  revoked: "REVOKED",
  "signed-out": "REVOKED",
  "too-many-keys": "LIMIT_EXCEEDED",
  "too-many-user-keys": "LIMIT_EXCEEDED",
  "too-many-changes": "LIMIT_EXCEEDED",
  unsupported: "UNSUPPORTED",
};

const ATTACHMENT_CODES: Readonly<Record<AttachmentError["reason"], ErrorCode>> = {
  absent: "NO_ATTACHMENT",
  forbidden: "FORBIDDEN",
  full: "QUOTA_EXCEEDED",
  invalid: "BAD_ARGUMENT",
  "too-large": "BAD_ARGUMENT",
  timeout: "TIMEOUT",
  unsupported: "UNSUPPORTED",
  untaken: "BAD_ARGUMENT",
};

const READ_CODES: ReadonlyMap<ReadRefusal, ErrorCode> = new Map([
  [ReadRefusal.Unsupported, "UNSUPPORTED"],
  [ReadRefusal.Forbidden, "ACCESS_DENIED"],
]);

const SEALED_CODES = {
  forbidden: "FORBIDDEN",
  invalid: "BAD_SEALED_VALUE",
  "no-key": "NO_SEALING_KEY",
  outdated: "NO_SEALING_KEY",
} as const;

const OTHERS: readonly (readonly [new (...args: never) => Error, Described])[] = [
  [OldClusterError, ["UNSUPPORTED", ""]],
  [ConnectError, ["UNREACHABLE", ". Is the cluster running, and is its client.json up to date?"]],
  [SupersededError, ["KEY_IN_USE", "", true]],
  [OverloadedError, ["OVERLOADED", ": await some calls before you make more"]],
  [ClosedError, ["CLOSED", "", true]],
  [
    CursorTooOldError,
    [
      "CURSOR_TOO_OLD",
      '. Read the present state and continue from there, or accept the gap with after: "oldest"',
    ],
  ],
  [SubscriptionLimitError, ["LIMIT_EXCEEDED", ""]],
  [SigningError, ["SIGNING_FAILED", ""]],
  [BadCursorError, ["BAD_CURSOR", ""]],
  [OtherServiceError, ["UNKNOWN_OPERATION", ""]],
  [ConfigurationError, ["BAD_CONFIGURATION", ""]],
  [MalformedOperation, ["BAD_ARGUMENT", ""]],
];

/** A message of `applySchema`: the function, the member if there is one, and the schema's complaint. */
const SCHEMA_MESSAGE = /^\S+(?: of version \S+)?: (?:(?<path>\S+): )?(?<message>.+)$/s;

/** The error for a value that its schema has refused. A reply has only a text, so `issue` is read from the cause's. */
export function schemaError(cause: Error, text: string = cause.message): DestinyError {
  const { path = "", message } = SCHEMA_MESSAGE.exec(cause.message)?.groups ?? {};
  const details = message === undefined ? {} : { issue: { path, message } };
  return new DestinyError("BAD_ARGUMENT", text, { cause, ...details });
}

/** The error for a wrong argument. */
export function badArgument(message: string): DestinyError {
  return new DestinyError("BAD_ARGUMENT", message);
}
