import type { AttachmentAccess } from "@destiny/client/attachments/references";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import type { Subscriber } from "@destiny/client/live/audience";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import type { SealingAccess } from "@destiny/client/sealed/sealing-access";
import type { Sequencing } from "@destiny/client/session/queue/sequencing";
import type { ReceiptOption } from "@destiny/client/session/requests/receipt-option";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { UnsealedError } from "@destiny/core/service/values/declared/outgoing";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { type Answer, Call } from "./call.ts";
import type { ConnectedUser } from "./connected-user.ts";
import {
  badArgument,
  DestinyError,
  schemaError,
  toDestinyError,
  toErrorAfterReply,
  toErrorOfQuery,
  withCallId,
  withMayHaveExecuted,
} from "./errors.ts";
import { type Encoding, type Proof, proofOf } from "./proof.ts";
import { type ReceiptIssuer, ReceiptOrder } from "./receipt.ts";
import { withWhatHasLeft } from "./sealed/call-refusals.ts";

/** How long a proof waits for the repetition of a read. */
const REPETITION_MILLIS = 2_000;

/** Of one call. */
export interface CallOptions {
  /**
   * The call settles by then, one way or another. In milliseconds from now; 30,000 unless `connect` was told
   * otherwise.
   */
  readonly timeoutMillis?: number;
  /**
   * Gives the call up: it rejects with the signal's reason. A command that was sent may execute all the same.
   */
  readonly signal?: AbortSignal;
  /**
   * Names one command, in up to 255 ASCII characters. While the cluster keeps the name, a repeat under the same
   * client key does not execute, and gets the first outcome. Reads ignore it.
   */
  readonly idempotencyKey?: string | undefined;
}

/** An operation on its way to the cluster. */
export interface Operation {
  /** As `encodeOperation` makes it. */
  readonly bytes: Uint8Array;
  /** Largest result that it can have, if that is less than the limit of any. */
  readonly resultBytesMax?: number;
  readonly sequencing?: Sequencing | undefined;
  /** Whether the operation is a read, even if it is sent as a command. */
  readonly onlyReads?: boolean;
}

/** The way to a cluster's log of events. */
export interface EventAccess {
  /** The cluster's identity, which cursors name. */
  readonly cluster: string;
  /** Finds the number of the newest event, before any later call of the connection executes. */
  readonly newest?: (signal: AbortSignal) => Promise<number>;
  /** Opens an `EventStream`. */
  stream<T>(options: EventStreamOptions<T>): AsyncIterableIterator<T> & { readonly position?: number };
}

/** What carries operations to a cluster, and verifies what comes back. */
export interface Transport {
  /** What a service sees as the caller, in hexadecimal. */
  readonly id: string;
  /** Present for a certified key. */
  readonly user?: { certificate(): ConnectedUser; signOut(): Promise<void> } | undefined;
  readonly attachments?: { readonly timeoutMillis: number; client(): AttachmentAccess["attachments"] };
  readonly events?: EventAccess;
  readonly subscriptions?: {
    subscribe(operations: readonly Uint8Array[], subscriber: Subscriber): () => void;
    catchUp(): Promise<void>;
  };
  /** The connection's default for a call. */
  readonly timeoutMillis?: number;
  readonly issuer?: ReceiptIssuer;
  readonly sealing?: SealingAccess | undefined;
  execute(operation: Operation, options: CallOptions, receipt?: ReceiptOption): Promise<Executed>;
  close(): Promise<void>;
}

/** How a result becomes what the caller gets, and how its proof reads. */
export interface Reading<T> {
  readonly encoding: Encoding;
  decode(result: Uint8Array): T;
  /**
   * For a call that may take several operations: runs the call by `attempt`, which prepares and sends one
   * operation.
   */
  around?<A>(attempt: (options: CallOptions) => Promise<A>, options: CallOptions): Promise<A>;
}

/** Has one operation executed. `prepare` may throw: then the call rejects. */
export function execute<T>(
  transport: Transport,
  prepare: () => Operation,
  reading: Reading<T>,
  options: CallOptions = {},
): Call<T> {
  const order = new ReceiptOrder(transport.issuer);
  const attempt = (each: CallOptions): Promise<Answer<T>> =>
    answer({ transport, order }, prepare, reading, each);
  return new Call(reading.around?.(attempt, options) ?? attempt(options), order);
}

async function answer<T>(
  { transport, order }: { readonly transport: Transport; readonly order: ReceiptOrder },
  prepare: () => Operation,
  { encoding, decode }: Reading<T>,
  options: CallOptions,
): Promise<Answer<T>> {
  let operation: Operation | undefined;
  let executed: Executed;
  try {
    operation = checked(prepare);
    executed = await transport.execute(operation, options, order);
  } catch (error) {
    // The signal's reason may be the error of another call, whose flag says nothing about this call.
    throw error === options?.signal?.reason
      ? withMayHaveExecuted(toDestinyError(error))
      : explained(error, isRead(operation) ? toErrorOfQuery : toDestinyError, { transport, operation });
  }
  const { reply, position, vouched, times } = executed;
  let provable: Promise<Executed> | undefined;
  const prove = async (): Promise<Proof> => {
    try {
      provable ??= toProvable(transport, operation, executed);
      const proven = await provable;
      const linked = await transport.issuer?.withLineage?.(proven.reply);
      return proofOf(linked ?? proven.reply, proven.position, encoding);
    } catch (error) {
      throw toErrorAfterReply(error);
    }
  };
  const outcome = reply.outcomes[position];
  if (order.isWanted) {
    const outcomes = reply.outcomes.slice(position, position + 1);
    order.answered = { operation: operation.bytes, reply: { ...reply, outcomes } };
  }
  try {
    const { seq } = outcome?.first ?? vouched?.evidence.reached ?? reply;
    const value = decode(resultOf(outcome));
    const replayed = outcome?.first !== undefined;
    return { value, seq, replayed, caller: transport.id, operation: operation.bytes, times, prove };
  } catch (error) {
    // A result that the call cannot use, such as the store's request to try again, is not the call's outcome.
    if (outcome?.ok === true) order.answered = undefined;
    throw explained(error, toErrorAfterReply, { transport, operation, times });
  }
}

/** Only a new error gets the call's id, because several calls may end with one error object. */
function explained(
  cause: unknown,
  explain: (cause: unknown) => unknown,
  {
    transport,
    operation,
    times,
  }: { transport: Transport; operation: Operation | undefined } & Pick<Executed, "times">,
): unknown {
  const error = operation ? withWhatHasLeft(explain(cause), operation.bytes) : explain(cause);
  return error !== cause && operation ? withCallId(error, transport.id, operation.bytes, times) : error;
}

function isRead(operation: Operation | undefined): boolean {
  const kind = operation?.bytes[0];
  return operation?.onlyReads === true || kind === OperationKind.Query || kind === OperationKind.Cursor;
}

/**
 * A read without a slot is repeated in one, because every version can verify a certificate. If that fails or
 * has another result, the members' vouches prove the first result.
 */
async function toProvable(transport: Transport, operation: Operation, first: Executed): Promise<Executed> {
  const { issuer } = transport;
  const { reply, position, vouched } = first;
  if (vouched === undefined || issuer?.proves !== true) return first;
  const order = new ReceiptOrder(issuer);
  order.needsSlot = true;
  try {
    const again = await transport.execute(operation, { timeoutMillis: REPETITION_MILLIS }, order);
    const result = resultOf(again.reply.outcomes[again.position]);
    if (again.reply.proof !== null && sameBytes(result, resultOf(reply.outcomes[position]))) return again;
  } catch {
    // The vouches need neither the connection nor the cluster.
  }
  return { reply: (await issuer.withVouches?.(reply, vouched)) ?? reply, position };
}

/** What a caller passed may be no key, no value or no plain data. */
export function checked(prepare: () => Operation): Operation {
  try {
    return prepare();
  } catch (error) {
    if (error instanceof UnsealedError)
      throw error.cause instanceof Error
        ? schemaError(error.cause, error.message)
        : badArgument(error.message);
    if (!(error instanceof TypeError)) throw error;
    throw new DestinyError("BAD_ARGUMENT", `${error.message}: pass what JSON can say`, { cause: error });
  }
}
