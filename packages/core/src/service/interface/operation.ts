import { ANNOUNCE_KIND, CANCEL_KIND, RESERVE_KIND } from "../../wire/attachments.ts";
import { USERS_KIND } from "../../wire/clients/user-operations.ts";

/** The first byte of an operation, which tells the executor how to handle the remaining bytes. */
export const OperationKind = {
  /** `Service.apply`: may change the state. */
  Command: 0,
  /** `Service.query`, ordered like any command, so that what it reads is linearizable. */
  Query: 1,
  /**
   * A command or a query with its own kind, whose outcome gets a `Stamp` for a receipt.
   */
  Receipt: 4,
  /**
   * A command with an idempotency key (`KeyedCommand`), which may also follow `Receipt`.
   */
  Keyed: 7,
  /**
   * A query whose result is sent once and not kept, if its request has no other kind.
   */
  Read: 8,
  /** A query whose result also names the newest event (`wire/clients/cursor-result.ts`). */
  Cursor: 12,
  /** An operation on the table of users (`wire/clients/user-operations.ts`). */
  Users: USERS_KIND as typeof USERS_KIND,
  /** Announces the upload of an attachment (`wire/attachments.ts`). */
  Announce: ANNOUNCE_KIND as typeof ANNOUNCE_KIND,
  /** Reserves the id of an upload. */
  Reserve: RESERVE_KIND as typeof RESERVE_KIND,
  /** Gives an upload up. */
  Cancel: CANCEL_KIND as typeof CANCEL_KIND,
  /** An administrator lists, repeats or dismisses failures (`failure-operation.ts`). */
  Failures: 17,
  /**
   * Takes a position in the order for reads. Every version answers it as malformed, without calling the
   * service.
   */
  Barrier: 255,
} as const;
export type OperationKind = (typeof OperationKind)[keyof typeof OperationKind];

/** Encodes an operation: the kind, followed by the body, which only the service interprets. */
export function encodeOperation(kind: OperationKind, body: Uint8Array): Uint8Array {
  const operation = new Uint8Array(1 + body.length);
  operation[0] = kind;
  operation.set(body, 1);
  return operation;
}

/** Encodes an operation of the kind `Query` again, so that replicas keep no result. */
export function asRead(query: Uint8Array): Uint8Array {
  return encodeOperation(OperationKind.Read, query.subarray(1));
}

/** Splits an operation into its kind and a view of its body. Returns null if the kind is unknown. */
export function decodeOperation(
  operation: Uint8Array,
): { readonly kind: OperationKind; readonly body: Uint8Array } | null {
  const kind = operation[0];
  if (kind !== OperationKind.Command && kind !== OperationKind.Query) return null;
  return { kind, body: operation.subarray(1) };
}
