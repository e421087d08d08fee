import type { Digest } from "../kernel/ids.ts";
import { Reader } from "./reader.ts";
import type { Request } from "./request.ts";
import { Writer } from "./writer.ts";

/** First byte of the operation. It differs from the first bytes of all other operations. */
const READY = 6;
const READY_BYTES = 41;

/**
 * A next member's statement that it can run the description of a change. The member sends it as a request under the host key that the
 * description names. With serial number 0 it names no change, and only makes a new epoch order its first slot.
 */
export interface Ready {
  /** The epoch that the change begins; with serial number 0, the epoch that has begun. */
  readonly epoch: number;
  readonly serial: number;
  /** The digest of the change. */
  readonly change: Digest;
}

/** The fields of the request, for `Request.create`. */
export function readyFields(
  hostKey: Digest,
  { epoch, serial, change }: Ready,
): Parameters<typeof Request.create>[0] {
  const operation = new Writer(READY_BYTES).u8(READY).u32(epoch).u32(serial).digest(change).finish();
  return { client: hostKey, timestamp: serial + 1, operations: [operation] };
}

/** The statement that is a request's only operation; null for any other request. */
export function readyOf({ operations, timestamp }: Request): Ready | null {
  const operation = operations[0];
  if (operation?.[0] !== READY || operation.length !== READY_BYTES || operations.length !== 1) return null;
  const input = new Reader(operation.subarray(1));
  const ready = { epoch: input.u32(), serial: input.u32(), change: input.digest() };
  return timestamp === ready.serial + 1 ? ready : null;
}
