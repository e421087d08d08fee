import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { SegmentFile } from "../file/segment-file.ts";
import { bodyAt, FRAME_HEAD_BYTES, frameEnd } from "./frame.ts";

/** The body of every record begins with the record's slot. */
export const SLOT_BYTES = 6;
/**
 * The kind (the byte after the slot) of a checkpoint's record. That record is always the last of its slot.
 */
export const CHECKPOINT_KIND = 3;

/** Where the slots are in a segment. Slots without records are not listed. */
export interface SegmentIndex {
  /** The slots that have records, in ascending order. */
  readonly slots: SequenceNumber[];
  /** For each slot, the offset after its last record. */
  readonly ends: number[];
}

/**
 * The audit log's segments, oldest first. A segment has all records from the slot of its number to the slot
 * of its last record.
 */
export function segmentsIn(dir: string): SegmentFile[] {
  return SegmentFile.list(dir, "audit");
}

/**
 * Reads a segment up to slot `last`, and verifies the checksums. `damagedAt` is the offset of the first
 * record that is torn or damaged. The index then omits the slot before that record, because the record may
 * belong to that slot. `mayBeCut` is true if the last slot of the index may lack records, because it neither
 * ends with a checkpoint nor is the slot `last`.
 */
export function scanSegment(
  segment: SegmentFile,
  last: SequenceNumber = Number.POSITIVE_INFINITY,
): SegmentIndex & { readonly damagedAt: number | null; readonly mayBeCut: boolean } {
  const bytes = segment.readAll();
  const slots: SequenceNumber[] = [];
  const ends: number[] = [];
  let endsInCheckpoint = false;
  for (let offset = 0; offset < bytes.length;) {
    const body = bodyAt(bytes, offset);
    if (typeof body === "string" || body.length < SLOT_BYTES)
      return { slots: slots.slice(0, -1), ends: ends.slice(0, -1), damagedAt: offset, mayBeCut: false };
    const slot = body.readUIntLE(0, SLOT_BYTES);
    if (slot > last) break;
    offset += FRAME_HEAD_BYTES + body.length;
    if (slots.at(-1) !== slot) slots.push(slot);
    ends[slots.length - 1] = offset;
    endsInCheckpoint = body[SLOT_BYTES] === CHECKPOINT_KIND;
    if (slot === last && endsInCheckpoint) break;
  }
  return { slots, ends, damagedAt: null, mayBeCut: !endsInCheckpoint && slots.at(-1) !== last };
}

/**
 * Reads a range of a segment, and verifies the records that the range touches. Throws if one is damaged or
 * cannot be read.
 */
export function readVerified(
  segment: SegmentFile,
  { ends }: SegmentIndex,
  start: number,
  end: number,
): Buffer {
  const from = ends.findLast((each) => each <= start) ?? 0;
  const bytes = segment.read(from, ends.find((each) => each >= end) ?? end);
  for (let offset = 0; from + offset < end; offset = frameEnd(bytes, offset)) {
    const isTouched = offset + FRAME_HEAD_BYTES > bytes.length || from + frameEnd(bytes, offset) > start;
    if (isTouched && typeof bodyAt(bytes, offset) === "string") throw damageAt(from + offset);
  }
  return bytes.subarray(start - from, end - from);
}

/** The error for a damaged record of a segment. */
export function damageAt(offset: number): Error {
  return new Error(`The audit log's record at byte ${offset} is damaged or incomplete.`);
}
