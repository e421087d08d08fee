import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { RefusalCode } from "@destiny/core/wire/clients/reply";

/**
 * No verifiable reply came before the deadline, or the cluster no longer remembers whether the request has
 * executed.
 */
export class DeadlineError extends Error {
  override readonly name = "DeadlineError";
  /**
   * Whether the request was sent. A request that was not sent never executes. A request that was sent may
   * have executed, or may still execute.
   */
  readonly sent: boolean;

  constructor(message: string, sent: boolean) {
    super(message);
    this.sent = sent;
  }
}

/** The request was refused, either by this client's own checks or by f + 1 replicas. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";
  readonly code: RefusalCode;
  /** The replicas that refused; empty if this client refused the request before sending it. */
  readonly replicas: readonly ReplicaId[];
  /** Whether the request may have executed, or may still execute. If false, it never executes. */
  readonly mayHaveExecuted: boolean;

  constructor(
    code: RefusalCode,
    replicas: readonly ReplicaId[],
    detail: string = describeRefusal(code),
    mayHaveExecuted = false,
  ) {
    const reason = replicas.length === 0 ? detail : `${detail}, say replicas ${replicas.join(", ")}`;
    super(mayHaveExecuted ? `${reason}. The request may have executed, or may yet` : reason);
    this.code = code;
    this.replicas = replicas;
    this.mayHaveExecuted = mayHaveExecuted;
  }
}

/** f + 1 replicas do not admit the client's key. */
export class NotAdmittedError extends RefusedError {
  /** How the key comes to be admitted. */
  readonly advice: string;

  constructor(advice: string, replicas: readonly ReplicaId[], mayHaveExecuted = false) {
    super(RefusalCode.NotAdmitted, replicas, undefined, mayHaveExecuted);
    this.message += `. ${advice}`;
    this.advice = advice;
  }
}

/**
 * Later requests of this key have executed, and it is no longer known whether this request executed. Another
 * process may be using the same key.
 */
export class SupersededError extends Error {
  override readonly name = "SupersededError";
}

/** The queue of waiting requests is full, or the wait is too long. The operation had no effect. */
export class OverloadedError extends Error {
  override readonly name = "OverloadedError";
  /** The time after which the calls that wait now will have been served; a second if it is unknown. */
  readonly retryAfterMillis: number;

  constructor(message?: string, options?: ErrorOptions, wait: Micros = 0) {
    super(message, options);
    this.retryAfterMillis = Math.ceil(wait / 1000) || 1000;
  }
}

/** The client was closed. Requests that were already sent may have executed, or may still execute. */
export class ClosedError extends Error {
  override readonly name = "ClosedError";
}

/** Too few replicas could be reached and authenticated by the certificates in the cluster's description. */
export class ConnectError extends Error {
  override readonly name = "ConnectError";
}

/** f + 1 replicas have refused the connection, because the cluster does not admit the client's key. */
export class UnlistedError extends ConnectError {
  constructor(advice: string) {
    super(`${describeRefusal(RefusalCode.NotAdmitted)}. ${advice}`);
  }
}

/** f + 1 replicas serve an epoch whose feature level is too low for this library. No request has executed there. */
export class OldClusterError extends ConnectError {
  constructor() {
    super(
      `the cluster's feature level is below ${OLDEST_FEATURE_LEVEL}, the oldest that this library can call: its administrators ` +
        "must raise the level (destiny migrate --check lists the steps). Until then, use the library of version 0.9",
    );
  }
}

/**
 * f + 1 replicas refuse the client's key while a request has no reply. The request may have executed before
 * the key was removed, or may execute if the key is added again.
 */
export class RemovedError extends DeadlineError {
  constructor(advice: string) {
    super(
      `${describeRefusal(RefusalCode.NotAdmitted)}. A request that was under way may have executed. ${advice}`,
      true,
    );
  }
}

/** The signing function of a key has thrown, was late, or has given an invalid signature. */
export class SigningError extends Error {
  override readonly name = "SigningError";

  constructor(cause: unknown) {
    super(`the key's signing function has failed: ${cause instanceof Error ? cause.message : cause}`, {
      cause,
    });
  }
}

/** A replica sent no proof of a key's value, or an invalid proof. */
export class UnprovenError extends Error {
  override readonly name = "UnprovenError";
}

/** A certified read was refused, either by this client's own checks or by f + 1 replicas. */
export class ReadRefusedError extends Error {
  override readonly name = "ReadRefusedError";
  readonly code: ReadRefusal;

  constructor(code: ReadRefusal) {
    super(READ_REFUSAL_MESSAGES.get(code));
    this.code = code;
  }
}

const READ_REFUSAL_MESSAGES: ReadonlyMap<number, string> = new Map([
  [ReadRefusal.Unsupported, "this cluster serves no such reads: they need a cluster with proven replies"],
  [
    ReadRefusal.Forbidden,
    "this client's key may not read this: the cluster does not admit the key, or grants it no right to this data",
  ],
  [ReadRefusal.Malformed, "the replicas cannot decode the request to read"],
]);

/** The cluster has certified that it does not keep the next event of a stream. */
export class CursorTooOldError extends Error {
  override readonly name = "CursorTooOldError";

  /** The events after the number `after` have expired up to the number `last`. */
  static expired(after: number, last: number): CursorTooOldError {
    return new CursorTooOldError(
      `the events ${after + 1} to ${last} are no longer kept, or are from before a restore`,
    );
  }

  /** A watch from the beginning lacks the write of this key, whose `createRevision` is 1. */
  static unrecorded(key: string): CursorTooOldError {
    return new CursorTooOldError(
      `the key ${JSON.stringify(key)} was written before the store began to keep its changes`,
    );
  }
}

/** A live query is too long, or its connection has too many. */
export class SubscriptionLimitError extends Error {
  override readonly name = "SubscriptionLimitError";
}

/** A value is not a cursor, or is the cursor of another cluster. */
export class BadCursorError extends Error {
  override readonly name = "BadCursorError";
}

/** The caller asked for the events of one service, and the cluster runs another service. */
export class OtherServiceError extends Error {
  override readonly name = "OtherServiceError";

  constructor(wanted: string, running: string) {
    super(`the cluster runs the service ${JSON.stringify(running)}, not ${JSON.stringify(wanted)}`);
  }
}

/** Returns the text for a `RefusalCode`, also for a code that this version does not know. */
export function describeRefusal(code: number): string {
  return REFUSAL_MESSAGES.get(code) ?? `refused for reason ${code}, which this client does not know`;
}

const REFUSAL_MESSAGES: ReadonlyMap<number, string> = new Map([
  [RefusalCode.BadSignature, "the request's signature is bad"],
  [RefusalCode.NotAdmitted, "the cluster does not admit this key"],
  [RefusalCode.NotCoordinator, "another replica coordinates this client"],
  [RefusalCode.TimestampUsed, "a request with this timestamp has executed"],
  [RefusalCode.Superseded, "a later request of this client has executed"],
  [RefusalCode.Busy, "too many requests are waiting (parameters intakeBytesMax and pipeline of the genesis)"],
  [RefusalCode.Malformed, "the request is above a limit"],
  [RefusalCode.NoHome, "the coordinator of this client serves nobody now"],
  [RefusalCode.Expired, "the cluster no longer remembers whether this request has executed"],
  [RefusalCode.TooFarAhead, "the request's timestamp is too far ahead"],
]);

/**
 * The reason of a link whose replica does not admit the client. Clients recognise the refusal by this text,
 * because a gateway's relay passes on only the text.
 */
export const UNLISTED_REASON = "this client may not submit: its key is not in the genesis";
