import { DIGEST_BYTES, type Digest, type SequenceNumber } from "@destiny/core/kernel/ids";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import type { ByteQueue } from "../export/byte-queue.ts";

// On a machine's client port, under an ALPN name of its own: a member sends the request of an export, signed
// with its host key, which names a slot. The machine answers with a list of its slots from that slot
// backwards, and then with their records in the same order.

/** The most bytes of records in one answer: 16 MiB. */
export const BACKFILL_BYTES_MAX = 16_777_216;
/** The most slots in one answer. */
export const BACKFILL_SLOTS_MAX = 8_192;
/**
 * Records get the time that they need at this rate, besides the timeouts, because they have only a part of a
 * busy link.
 */
export const BACKFILL_BYTES_PER_MILLI = 32;
const ENTRY_BYTES = 10 + DIGEST_BYTES;

/** The length and the digest of one slot's records. */
export interface ListedSlot {
  readonly slot: SequenceNumber;
  readonly length: number;
  readonly digest: Digest;
}

export function encodeSlotList(slots: readonly ListedSlot[]): Uint8Array {
  const out = new Writer(4 + slots.length * ENTRY_BYTES).u32(slots.length);
  for (const { slot, length, digest } of slots) out.u48(slot).u32(length).digest(digest);
  return out.finish();
}

/** Reads the list with which an answer begins. Throws `DecodeError`. */
export async function readSlotList(queue: ByteQueue): Promise<ListedSlot[]> {
  const count = new Reader(await readBytes(queue, 4)).u32();
  if (count > BACKFILL_SLOTS_MAX) throw new DecodeError("a list of too many slots");
  const input = new Reader(await readBytes(queue, count * ENTRY_BYTES));
  return Array.from({ length: count }, () => ({
    slot: input.u48(),
    length: input.u32(),
    digest: input.digest(),
  }));
}

/** Takes the next bytes of an answer. Throws `DecodeError` if the answer ends before. */
export async function readBytes(queue: ByteQueue, length: number): Promise<Uint8Array> {
  if (await queue.fill(length)) return queue.take(length);
  throw new DecodeError("an answer that is cut short");
}

/** The number of slots with which two lists begin alike. */
export function commonLength(one: readonly ListedSlot[], other: readonly ListedSlot[]): number {
  const at = one.findIndex(
    ({ slot, length, digest }, i) =>
      other[i]?.slot !== slot || other[i]?.length !== length || other[i]?.digest !== digest,
  );
  return at < 0 ? one.length : at;
}
