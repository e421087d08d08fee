import type { Digest } from "../../kernel/ids.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Attachment } from "../../wire/attachments.ts";
import type { User } from "../../wire/clients/user-id.ts";
import type { WorkMeter } from "../values/work.ts";
import type { EncodedFailure, FailureAction, FailureFilter, FailurePage } from "./failures.ts";

/** The users who have this role: those of one organisation, or without it those of all. */
export interface RoleReader {
  readonly role: string;
  readonly organisation?: string;
}

/** An event that a command emits. */
export interface ServiceEvent {
  readonly type: string;
  /**
   * The key that the event is about, by which readers of the key-value store filter. Empty for other
   * services.
   */
  readonly key: Uint8Array;
  /**
   * Canonical JSON for a service that `defineService` made, usually with a version tag;
   * otherwise any bytes.
   */
  readonly data: Uint8Array;
  /** The only clients that get the event: keys in hexadecimal, names from the client list, or roles. */
  readonly readers?: readonly (string | RoleReader)[] | undefined;
}

/** A message that a command sends to an organisation. */
export interface OutgoingMessage {
  readonly channel: string;
  readonly to: string;
  /** Takes the place of the call in the message's id. */
  readonly key: string | undefined;
  /** Canonical JSON. */
  readonly body: Uint8Array;
  /** The sending version of the service, and its command for the answer. */
  readonly version: string;
  readonly answerCommand: string | undefined;
}

/** What `Invocation.send` returns. */
export interface SendingResult {
  readonly id: string;
  /** Not null if the backlog is above its limit. A client's command then fails, unless it also sends to one with room. */
  readonly refusal: string | null;
}

/** Selects the events whose key equals `key`, or begins with `key`. The empty prefix selects all events. */
export interface EventFilter {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

/** The size of the replicated state, and its limits. */
export interface StateSize {
  /** The size with the revision log and the events. */
  readonly storedBytes: number;
  /** The size that counts against the quota. */
  readonly countedBytes: number;
  readonly quotaBytes: number | null;
  /**
   * By how much the state may grow until f + 1 disks are nearly full; null while the disks have ample room.
   */
  readonly diskRoomBytes: number | null;
}

/**
 * The context that a replica gives a service with one operation. Every method returns the same at all
 * replicas. Events and scheduled commands take effect only if the operation returns. The object is valid only
 * during the operation.
 */
export interface Invocation {
  /**
   * The public key that signed the request, or the id of a certified key's user. For a scheduled command, the
   * caller of the command that scheduled it.
   */
  readonly caller: Digest;
  /**
   * A text that a service from `defineService` sees as its caller, in place of the key. Only
   * `destiny/testing` sets it.
   */
  readonly callerName?: string | undefined;
  /** The user's organisation, or the name that the present epoch gives the caller's key: `context.callerName`. */
  readonly clientName?: string | undefined;
  /** Present if the caller is a user. A scheduled command has the roles with which it was scheduled. */
  readonly user?: User | undefined;
  /** Whether the replica runs the operation because an earlier command scheduled it. */
  readonly isScheduled: boolean;
  /** Whether all replicas run the operation at the same position. False for a query outside the order. */
  readonly isOrdered?: boolean | undefined;
  /**
   * In a cluster that was made from an export: the number of the newest event directly after the restore,
   * which is above every number that the exported cluster gave out. Otherwise 0 or absent.
   */
  readonly restoreMark?: number | undefined;
  /** The cluster's feature level. */
  readonly featureLevel?: number | undefined;
  /** The feature level at which the running version of the service came into force. */
  readonly versionLevel?: number | undefined;
  /** Whether the operation shares its request, and so the room in the reply, with other operations. */
  readonly isBundled?: boolean | undefined;
  /** Whether the request has no session, for which the store refuses some reads. */
  readonly isForOldLibrary?: boolean | undefined;
  /**
   * Counts work, by which replicas serve identities in turn. The store and collections add to the count, and
   * a service with a state of its own may do so.
   */
  readonly work?: WorkMeter | undefined;
  /**
   * Present while anything limits a state that has no `moveInto`. A command calls it before it commits, with
   * the bytes by which its pages grow or, if negative, shrink. It throws if there is no room, and the service
   * must then leave its state unchanged. `isWhole` asks for the limit of a state that is serialized as a whole.
   */
  readonly reserve?: ((bytes: number, isWhole?: boolean) => void) | undefined;
  /**
   * Present for the key-value store. Has the next round run a step of its pending
   * deletion, if the command returns.
   */
  readonly requestStep?: (() => void) | undefined;
  /** Measures the state. Returns undefined in a query outside the order. */
  stateSize?(): StateSize | undefined;
  /** An id of 32 bytes that is unique among all operations of this cluster. */
  id(): Digest;
  /**
   * A seed of 32 bytes for pseudo-random numbers, derived from the id and the operation's position in the
   * order.
   */
  seed(): Digest;
  /**
   * The agreed time, in milliseconds since 1970; for the key-value store the elapsed time
   * (docs/design.md#the-agreed-time). Throws {@link TimeNeeded} if the replicas must first agree on a time. The
   * service must then leave its state unchanged and let the error pass, and the replica runs the operation
   * again later.
   */
  now(): number;
  /** Emits an event. Throws in a query, and if a limit on events is exceeded. */
  emit(event: ServiceEvent): void;
  /**
   * Schedules `command`: it is passed to `Service.apply` once, when the agreed time has reached `at`. Throws
   * in a query, and if a limit on scheduled commands is exceeded. Returns a number
   * that no other scheduled command of this cluster has.
   */
  schedule(at: number, command: Uint8Array): number;
  /**
   * Cancels the scheduled command with this number, and returns whether that command was still waiting.
   * With `isOwnOnly`, another caller's command stays, and the result is null. Throws in a query.
   */
  cancel?(number: number, isOwnOnly?: boolean): boolean | null;
  /** Sends a message, if the command returns. Reads the time. Throws in a query, and if a limit is exceeded. */
  send?(message: OutgoingMessage): SendingResult;
  /** Lists the failures of the caller's organisation, or of all callers, as they were before the operation. */
  listFailures?(filter: FailureFilter, isOfAnyCaller: boolean): FailurePage<EncodedFailure>;
  /**
   * Repeats or dismisses a failure if the command returns, and says whether there is one with this number. The result
   * is null for another organisation's failure, unless `isOfAnyCaller` is set. Throws in a query.
   */
  settleFailure?(action: FailureAction, number: number, isOfAnyCaller: boolean): boolean | null;
  /**
   * Keeps an available upload of the caller until it is erased, if the command returns. Returns null, or why the
   * reference is refused. Throws in a query.
   */
  takeAttachment?(reference: Attachment): string | null;
  /** Erases a taken attachment if the command returns, and says whether there is one. Throws as `takeAttachment`. */
  eraseAttachment?(id: string): boolean;
  /**
   * Throws {@link TimeNeeded} again if `now` has thrown it. Call this before committing changes, as a user's
   * code may have caught the error.
   */
  check(): void;
  /**
   * Asks that the operation run again at once if it throws. Returns false if this run is the repetition.
   */
  repeat?(): boolean;
  /**
   * The latest agreed time, or 0, if this is the first run of an ordered operation whose `now` would throw.
   * A run that has used this time must be repeated.
   */
  provisionalTime?(): number | undefined;
  /**
   * Runs a function in which `Date.now()` and `Math.random()` throw. It is for code whose result must not
   * depend on the operation that happens to run it, such as the conversion of an entry. Absent where these
   * built-ins are not guarded.
   */
  withoutAgreedValues?<Result>(run: () => Result): Result;
}

/**
 * Calls `cancel`. Throws if a service that wraps another has passed on an invocation of its own without that
 * method.
 */
export function cancelThrough(invocation: Invocation, number: number, isOwnOnly = false): boolean | null {
  if (invocation.cancel !== undefined) return invocation.cancel(number, isOwnOnly);
  throw new Error("cancel: a service that wraps another must pass on the method cancel of its invocation");
}

/** Calls `send`. Throws as {@link cancelThrough}. */
export function sendThrough(invocation: Invocation, message: OutgoingMessage): SendingResult {
  if (invocation.send !== undefined) return invocation.send(message);
  throw new Error("send: a service that wraps another must pass on the method send of its invocation");
}

/** Whether a version of this level has the rule `guardedCalls`. */
export function isGuarded(version: Pick<Invocation, "versionLevel"> | undefined): boolean {
  return rulesOf({ featureLevel: version?.versionLevel }).guardedCalls;
}

/**
 * Whether `emit` takes `anyone` and `cancel` takes `anyCaller`. This follows the cluster's level, because a version
 * that is edited or tested from its file may be newer than the level at which it counts as having come into force.
 */
export function takesWaivers(invocation: Pick<Invocation, "featureLevel">): boolean {
  return rulesOf(invocation).guardedCalls;
}

/** The methods for attachments. Throws as {@link cancelThrough}. */
export function withAttachments(
  invocation: Invocation,
): Required<Pick<Invocation, "takeAttachment" | "eraseAttachment">> {
  if (invocation.takeAttachment && invocation.eraseAttachment) return invocation as Required<Invocation>;
  throw new Error(
    "a service that wraps another must pass on takeAttachment and eraseAttachment of its invocation",
  );
}

/** The methods for failures. Throws as {@link cancelThrough}. */
export function withFailures(
  invocation: Invocation,
): Required<Pick<Invocation, "listFailures" | "settleFailure">> {
  if (invocation.listFailures && invocation.settleFailure) return invocation as Required<Invocation>;
  throw new Error(
    "a service that wraps another must pass on listFailures and settleFailure of its invocation",
  );
}

/**
 * Thrown by `Invocation.now` while there is no agreed time for the operation. The replica runs the operation
 * again later.
 */
export class TimeNeeded extends Error {
  override readonly name = "TimeNeeded";
}
