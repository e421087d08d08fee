import { compareBytes } from "../kernel/bytes.ts";
import { StepsPending } from "../service/interface/service-traits.ts";
import { Reader } from "../wire/reader.ts";
import { encodeUtf8 } from "../wire/utf8.ts";
import { Writer } from "../wire/writer.ts";
import { contains, type Interval, readList } from "./bytes.ts";
import { RecordKind, recordKey } from "./pending-writes.ts";

/**
 * Keys that an operation has deleted, and that steps must still remove from the state
 * (docs/design.md#large-deletions).
 */
export interface PendingDeletion {
  /** The number of these keys. */
  readonly remaining: number;
  /** The ended lease to which the keys are attached; 0 if they are the keys of `intervals`. */
  readonly lease: number;
  /** No two intervals overlap. */
  readonly intervals: readonly Interval[];
}

/** The key of the store's one {@link PendingDeletion}. */
export const DELETION_KEY: Uint8Array = recordKey(RecordKind.Deletion, encodeUtf8("pending deletion"));

/** The only byte of the command that runs a step. No client may submit this command. */
export const DELETION_STEP_TAG = 31;

/** An operation has changed nothing, and must run again after the last step of the pending deletion. */
export class DeletionPending extends StepsPending {
  override readonly name = "DeletionPending";
  readonly remaining: number;

  constructor({ remaining }: PendingDeletion) {
    super(`the store is still removing ${remaining} deleted keys`);
    this.remaining = remaining;
  }
}

/** Whether a stored key with this lease is one of the deleted keys. */
export function covers(deletion: PendingDeletion, key: Uint8Array, lease: number): boolean {
  return (lease !== 0 && lease === deletion.lease) || deletion.intervals.some((each) => contains(each, key));
}

/** The parts of an interval that lie outside the deletion's intervals, in ascending order. */
export function partsOutside(deletion: PendingDeletion | null, keys: Interval): Interval[] {
  const parts: Interval[] = [];
  let { start } = keys;
  const holes = (deletion?.intervals ?? []).filter((each) => overlap(each, keys));
  for (const hole of holes.sort((a, b) => compareBytes(a.start, b.start))) {
    if (compareBytes(start, hole.start) < 0) parts.push({ start, end: hole.start });
    start = hole.end;
  }
  if (compareBytes(start, keys.end) < 0) parts.push({ start, end: keys.end });
  return parts;
}

export function overlap(a: Interval, b: Interval): boolean {
  return compareBytes(a.start, b.end) < 0 && compareBytes(b.start, a.end) < 0;
}

export function encodeDeletion({ remaining, lease, intervals }: PendingDeletion): Uint8Array {
  const out = new Writer(64).u32(remaining).u48(lease).u32(intervals.length);
  for (const { start, end } of intervals) out.bytes(start).bytes(end);
  return out.finish();
}

export function decodeDeletion(bytes: Uint8Array): PendingDeletion {
  const input = new Reader(bytes);
  const readInterval = (): Interval => ({ start: input.bytes(bytes.length), end: input.bytes(bytes.length) });
  return { remaining: input.u32(), lease: input.u48(), intervals: readList(input, readInterval) };
}
