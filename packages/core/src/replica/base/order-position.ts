import type { SequenceNumber } from "../../kernel/ids.ts";

/** The position of a batch in the global order. Slots count from the genesis, through all epochs. */
export interface OrderPosition {
  readonly seq: SequenceNumber;
  /** The index of the batch within slot `seq`. */
  readonly entry: number;
}

/** The position before the first slot, which every replica has reached. */
export const START: OrderPosition = { seq: 0, entry: 0 };

/** The `entry` that stands for the end of a slot. No batch has a higher index. */
export const END_OF_SLOT = 0xffff;

/** Whether `a` comes before `b` in the order. */
export function isBefore(a: OrderPosition, b: OrderPosition): boolean {
  return a.seq < b.seq || (a.seq === b.seq && a.entry < b.entry);
}

/** Counts a position from the genesis. The ordering counts from the epoch's start. */
export function fromGenesis<T extends OrderPosition>(
  position: T,
  { slotsBefore }: { readonly slotsBefore: number },
): T {
  return slotsBefore === 0 ? position : { ...position, seq: position.seq + slotsBefore };
}
