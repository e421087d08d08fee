import type { Micros } from "@destiny/core/kernel/ids";
import type { Executed } from "../../proofs/verified-reply.ts";
import type { ReceiptOption } from "../requests/receipt-option.ts";
import type { Submission } from "../requests/submission.ts";
import type { Sequencing } from "./sequencing.ts";

/**
 * The lanes in which operations share requests. `commands` also has the queries that must keep their place
 * among the commands, and `live` has those of live queries. The order between two lanes is not defined.
 */
export type LaneName = "commands" | "reads" | "largeReads" | "live";

/** Turns a bundle's queries into a request's operations, and gives each query the position of its result. */
export type Pack = (queries: readonly Uint8Array[]) => {
  readonly operations: readonly Uint8Array[];
  readonly positions: readonly number[];
};

/** What a caller waits for. The queue calls either `resolve` or `reject`, once. Neither may make a call. */
export interface Call {
  readonly bytes: number;
  readonly deadline: Micros;
  readonly queuedAt?: Micros;
  resolve(executed: Executed): void;
  reject(reason: unknown): void;
  /** The request that carries the call; null while the call waits in its lane. */
  submission: Submission | null;
  isSettled: boolean;
}

/** Operations that the caller has put together as one request. */
export interface RequestCall extends Call {
  readonly operations: readonly Uint8Array[];
}

/** One operation, which may share its request with others. */
export interface OperationCall extends Call {
  readonly operation: Uint8Array;
  /** The room that the result gets in a reply. */
  resultBytes: number;
  /** Increases with each call of the client. */
  readonly number: number;
  readonly queuedAt: Micros;
  readonly receipt: ReceiptOption | undefined;
  readonly sequencing: Sequencing | undefined;
  readonly pack: Pack | undefined;
}

/** Creates the call of a whole request. */
export function requestCall(
  operations: readonly Uint8Array[],
  deadline: Micros,
  resolve: Call["resolve"],
  reject: Call["reject"],
): RequestCall {
  let bytes = 0;
  for (const { length } of operations) bytes += length;
  return { operations, bytes, deadline, resolve, reject, submission: null, isSettled: false };
}

/** Rejects a call unless it has settled. */
export function rejectCall(call: Call, reason: unknown): void {
  if (call.isSettled) return;
  call.isSettled = true;
  call.reject(reason);
}
