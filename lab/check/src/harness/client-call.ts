import type { Micros } from "@destiny/core/kernel/ids";
import type { OrderPosition } from "@destiny/core/replica/base/order-position";
import type { Request } from "@destiny/core/wire/clients/request";

/** The answer to a call, and its time. */
export interface CallAnswer {
  readonly at: Micros;
  readonly position: OrderPosition;
  readonly results: readonly Uint8Array[];
}

/** One call of a client, and its result. */
export interface ClientCall {
  readonly operations: readonly Uint8Array[];
  readonly submittedAt: Micros;
  /** How many connections the client had closed before it made the call. */
  readonly connection: number;
  /**
   * Whether another connection has the same session. Such a call may fail or be overtaken, but its answer
   * must be its own.
   */
  readonly isOfClone?: boolean;
  /** All requests that carried the operations, oldest first. */
  readonly requests: Pick<Request, "client" | "timestamp" | "digest">[];
  /** Null until the client has accepted a reply. */
  answer: CallAnswer | null;
  /** The error with which the session ended the call, if it did. */
  failure: Error | null;
}
