// What a replica gives an operation beside the service's state.

import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import type { Parameters } from "../../../parameters.ts";
import type { ServiceEvent } from "../../../service/interface/invocation.ts";
import type { User } from "../../../wire/clients/user-id.ts";
import type { Hash } from "../../../wire/value.ts";
import type { AttachmentTable } from "../../state/attachments/attachment-table.ts";
import type { FailureTable } from "../../state/failures/failure-table.ts";
import type { MessageTable } from "../../state/messages/message-table.ts";
import type { CommandQuota } from "../../state/quota/state-quota.ts";
import type { ScheduleSink } from "./schedule-changes.ts";

/** Takes the events of each command that has returned, in the order of execution. */
export interface EventSink {
  /** The value of `Invocation.restoreMark`. */
  readonly restoreMark?: number;
  /** The number of the newest event. */
  readonly count?: number;
  /** The event is within {@link INVOCATION_LIMITS}, and its arrays belong to the sink. Must not throw. */
  append(event: ServiceEvent, writer: Digest): void;
}

/**
 * Determines the result of `now()`: a number is returned, null throws {@link TimeNeeded}, a text is thrown as
 * an error.
 */
export type TimeAnswer = number | null | string;

/** The error message of `now()` and `schedule()` in a cluster without an agreed time. */
export const NO_TIME = "this cluster has no agreed time";

/** The circumstances of an operation: its caller, its position in the order, and the agreed time. */
export interface Occasion {
  /** A key, or the id of a certified key's user. */
  readonly caller: Digest;
  readonly user?: User | undefined;
  /** The key that has signed the request, if there is a request. */
  readonly key?: Digest | undefined;
  /**
   * The digest of the request, or a digest that only this scheduled command has. Null for a query outside the
   * order.
   */
  readonly origin: Digest | null;
  /** The request's timestamp, which mostly follows the caller's clock. It is only shown to operators. */
  readonly timestamp?: number | undefined;
  /** The operation of a live query that gets the agreed time. It takes the place of `origin` in its id. */
  readonly liveQuery?: Uint8Array | undefined;
  readonly isScheduled: boolean;
  /** Whether the command is a job's, which must not use the room that the quota keeps for scheduled commands. */
  readonly isOfJob?: boolean | undefined;
  /** As `Invocation.isForOldLibrary`. */
  readonly isForOldLibrary?: boolean | undefined;
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly time: TimeAnswer;
  /** What `now()` returns in place of a numeric `time`: the elapsed time, for the key-value store. */
  readonly serviceTime?: number | undefined;
  /** The size of a scheduled command. */
  readonly scheduledBytes?: number | undefined;
}

export interface InvocationOptions {
  readonly hash: Hash;
  readonly clientPolicy?: object & { readonly names?: ReadonlyMap<Digest, string> | undefined };
  /** Receives the emitted events. Without a sink, events are validated and then dropped. */
  readonly events?: EventSink | undefined;
  readonly schedule?: ScheduleSink | undefined;
  readonly failures?: FailureTable | undefined;
  /** If absent, nothing limits the state. */
  readonly quota?: CommandQuota | undefined;
  readonly attachments?: AttachmentTable | undefined;
  /** Absent before feature level 10. */
  readonly messages?: MessageTable | undefined;
  readonly parameters?: Pick<Parameters, "featureLevel" | "versionLevel" | "uncountedCollections">;
}

/** The organisation of a user, or the name under which a key is listed. */
export function nameOfCaller(
  { caller, user }: Pick<Occasion, "caller" | "user">,
  { clientPolicy }: Pick<InvocationOptions, "clientPolicy">,
): string | undefined {
  return user?.organisation ?? clientPolicy?.names?.get(caller);
}

/** The occasion before the first operation. */
export const NO_OCCASION: Occasion = {
  caller: "",
  origin: "",
  isScheduled: false,
  seq: 0,
  entry: 0,
  time: NO_TIME,
};
