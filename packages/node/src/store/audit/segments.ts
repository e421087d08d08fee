import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { bodyAt, FRAME_HEAD_BYTES } from "./frame.ts";

/** The body of every record begins with the record's slot. */
export const SLOT_BYTES = 6;
/**
 * The kind (the byte after the slot) of a checkpoint's record. That record is always the last of its slot.
 */
export const CHECKPOINT_KIND = 3;

const SEGMENT_NAME = /^audit-(\d+)\.log$/;

/** A file of the audit log. It has all records from slot `first` to the slot of its last record. */
export interface Segment {
  readonly first: SequenceNumber;
  readonly path: string;
  bytes: number;
}

/** Where the slots are in a segment. Slots without records are not listed. */
export interface SegmentIndex {
  /** The slots that have records, in ascending order. */
  readonly slots: SequenceNumber[];
  /** For each slot, the offset after its last record. */
  readonly ends: number[];
}

/** An empty segment, whose file does not exist yet. */
export function newSegment(dir: string, first: SequenceNumber): Segment {
  return { first, path: join(dir, `audit-${first}.log`), bytes: 0 };
}

/** The segments in a replica's data folder, oldest first. */
export function segmentsIn(dir: string): Segment[] {
  return readdirSync(dir)
    .flatMap((name) => {
      const first = SEGMENT_NAME.exec(name)?.[1];
      const path = join(dir, name);
      return first === undefined ? [] : [{ first: Number(first), path, bytes: statSync(path).size }];
    })
    .sort((a, b) => a.first - b.first);
}

/**
 * Reads a segment up to slot `last`, and verifies the checksums. `damagedAt` is the offset of the first
 * record that is torn or damaged. The index then omits the slot before that record, because the record may
 * belong to that slot. `mayBeCut` is true if the last slot of the index may lack records, because it neither
 * ends with a checkpoint nor is the slot `last`.
 */
export function scanSegment(
  { path }: Segment,
  last: SequenceNumber = Number.POSITIVE_INFINITY,
): SegmentIndex & { readonly damagedAt: number | null; readonly mayBeCut: boolean } {
  const bytes = readFileSync(path);
  const slots: SequenceNumber[] = [];
  const ends: number[] = [];
  let endsInCheckpoint = false;
  for (let offset = 0; offset < bytes.length; ) {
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
