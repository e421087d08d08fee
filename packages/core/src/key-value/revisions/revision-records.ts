import { KEY_BYTES_MAX } from "../../service/storage/entries.ts";
import { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import { type Interval, NO_BYTES } from "../bytes.ts";
import { CHOSEN_ID_BYTES } from "../lease-id.ts";
import { LARGE_VALUE_BYTES_MAX } from "../limits.ts";
import { hasChosenLeaseAt, readRevisions, type Stored, writeRevisions } from "../results.ts";

/** The place of a change in the revision log. */
export interface Position {
  /** The number of the change's event. */
  readonly number: number;
  /** The etcd revision of the change. */
  readonly revision: number;
}

/** What a change has replaced. */
export interface Replaced extends Position {
  /** The key's value and etcd revisions before the change; null if the key was absent. */
  readonly before: Stored | null;
  /** Whether the value of `before` is left out. */
  readonly lacksValue: boolean;
}

/** A change in the revision log. */
export interface PastChange extends Replaced {
  readonly key: Uint8Array;
  /** False for all unindexed changes. */
  readonly isDeletion: boolean;
}

/** The size of an encoded {@link Replaced} without its value and a chosen id. */
export const REPLACED_BYTES = 41;
/** The offsets of the revision and of the kind of `before` in an encoded {@link Replaced}. */
const REVISION_AT = 6;
const KIND_AT = 12;
/**
 * The last two kinds have whole values, and mark the changes that are in the index of versions. Results do
 * not have them.
 */
const Before = { Absent: 0, Whole: 1, WithoutValue: 2, Indexed: 3, Deleted: 4 } as const;

export function writeReplaced(out: Writer, change: Replaced, kind: number = Before.Whole): Writer {
  const { number, revision, before, lacksValue } = change;
  out.u48(number).u48(revision);
  if (before === null) return out.u8(Before.Absent);
  writeRevisions(out.u8(lacksValue ? Before.WithoutValue : kind), before.revisions);
  return out.bytes(lacksValue ? NO_BYTES : before.value);
}

export function writeIndexed(out: Writer, change: PastChange): Writer {
  return writeReplaced(out, change, change.isDeletion ? Before.Deleted : Before.Indexed);
}

export function readReplaced(input: Reader): Replaced {
  const number = input.u48();
  const revision = input.u48();
  const kind = input.u8();
  const before =
    kind === Before.Absent
      ? null
      : { revisions: readRevisions(input), value: input.bytes(LARGE_VALUE_BYTES_MAX) };
  return { number, revision, before, lacksValue: kind === Before.WithoutValue };
}

export function bytesMaxOf({ key, before, lacksValue }: PastChange): number {
  const idBytes = before?.revisions.chosenLease === undefined ? 0 : CHOSEN_ID_BYTES;
  return (
    4 + key.length + REPLACED_BYTES + idBytes + (before === null || lacksValue ? 0 : before.value.length)
  );
}

/** The change at an offset of a chunk. A chunk is a sequence of keys, each followed by a {@link Replaced}. */
export function changeAt(chunk: Uint8Array, at: number): PastChange {
  const input = new Reader(chunk.subarray(at));
  const key = input.bytes(KEY_BYTES_MAX);
  const { number, revision, before, lacksValue } = readReplaced(input);
  return { number, revision, key, before, lacksValue, isDeletion: kindAt(chunk, at) === Before.Deleted };
}

/** The offsets of a chunk's changes. */
export function offsetsOf(chunk: Uint8Array): number[] {
  const offsets: number[] = [];
  for (let at = 0; at < chunk.length; at = endOfChange(chunk, at)) offsets.push(at);
  return offsets;
}

/** Whether the change at an offset has this key and revision. */
export function isOfKey(chunk: Uint8Array, at: number, key: Uint8Array, revision: number): boolean {
  if (compareKeyAt(chunk, at, key) !== 0) return false;
  return new Reader(chunk.subarray(at + 4 + key.length + REVISION_AT)).u48() === revision;
}

export function isIndexedAt(chunk: Uint8Array, at: number): boolean {
  return kindAt(chunk, at) >= Before.Indexed;
}

/**
 * Appends a chunk's changes of an interval to `selected`, without decoding the others. Returns the number of
 * the chunk's changes.
 */
export function selectChanges(chunk: Uint8Array, { start, end }: Interval, selected: PastChange[]): number {
  let count = 0;
  for (let at = 0; at < chunk.length; at = endOfChange(chunk, at)) {
    if (compareKeyAt(chunk, at, start) >= 0 && compareKeyAt(chunk, at, end) < 0)
      selected.push(changeAt(chunk, at));
    count += 1;
  }
  return count;
}

function endOfChange(chunk: Uint8Array, start: number): number {
  const at = start + 4 + lengthAt(chunk, start);
  if (chunk[at + KIND_AT] === Before.Absent) return at + KIND_AT + 1;
  const valueAt = at + REPLACED_BYTES + (hasChosenLeaseAt(chunk, at + KIND_AT + 1) ? CHOSEN_ID_BYTES : 0);
  return valueAt + lengthAt(chunk, valueAt - 4);
}

function kindAt(chunk: Uint8Array, at: number): number {
  return chunk[at + 4 + lengthAt(chunk, at) + KIND_AT] as number;
}

/** Like `compareBytes`, for the key of the change at this offset. */
function compareKeyAt(chunk: Uint8Array, at: number, other: Uint8Array): number {
  const length = lengthAt(chunk, at);
  for (let i = 0; i < length && i < other.length; i += 1) {
    if (chunk[at + 4 + i] !== other[i]) return (chunk[at + 4 + i] as number) - (other[i] as number);
  }
  return length - other.length;
}

/** The length of a key or value. Its fourth byte is always 0. */
function lengthAt(chunk: Uint8Array, at: number): number {
  return (chunk[at] as number) | ((chunk[at + 1] as number) << 8) | ((chunk[at + 2] as number) << 16);
}
