import type { Digest } from "../../../kernel/ids.ts";
import { Writer } from "../../../wire/writer.ts";
import type { OwnedKey } from "./keyed-command.ts";

/** The first byte of each kind of entry in `Part.Idempotency`. */
const Tag = {
  Marks: 0,
  Record: 1,
  Account: 2,
  Group: 3,
  Heap: 4,
  Retention: 5,
  Note: 6,
  SpareMarks: 7,
  SpareAccount: 8,
  SpareGroup: 9,
} as const;

/** The entry with the counters of the whole part. */
export const MARKS_KEY: Uint8Array = Uint8Array.of(Tag.Marks);

/** The entry with the last retention that the records have met; absent for the default. */
export const RETENTION_KEY: Uint8Array = Uint8Array.of(Tag.Retention);

/** The entry with the counters of the spare keys; absent if there are none. */
export const SPARE_MARKS_KEY: Uint8Array = Uint8Array.of(Tag.SpareMarks);

/** The entry with the outcome for an idempotency key. */
export function recordKey({ identity, key }: OwnedKey): Uint8Array {
  return Writer.pooled(49).u8(Tag.Record).digest(identity).raw(key).finish();
}

/** The entry of a note. Its key covers who may read it. */
export function noteKey(key: Uint8Array): Uint8Array {
  return Writer.pooled(17).u8(Tag.Note).raw(key).finish();
}

/** The entry with what an identity holds. */
export function accountKey(identity: Digest): Uint8Array {
  return Writer.pooled(33).u8(Tag.Account).digest(identity).finish();
}

/** The entry of a group of keys that expire together. */
export function groupKey(number: number): Uint8Array {
  return Writer.pooled(7).u8(Tag.Group).u48(number).finish();
}

/** The entry with what an account has of spare keys. */
export function spareAccountKey(account: Digest): Uint8Array {
  return Writer.pooled(33).u8(Tag.SpareAccount).digest(account).finish();
}

/** The entry of a group of spare keys. */
export function spareGroupKey(number: number): Uint8Array {
  return Writer.pooled(7).u8(Tag.SpareGroup).u48(number).finish();
}

/** The entry of an item in the heap of expiries. */
export function heapKey(index: number): Uint8Array {
  return Writer.pooled(7).u8(Tag.Heap).u48(index).finish();
}
