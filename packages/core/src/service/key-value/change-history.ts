import { present } from "../../kernel/invariant.ts";
import { HEAD_BYTES } from "../../state-tree/page-bytes.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { WORK } from "../work.ts";
import { contains, type Interval, NO_BYTES } from "./bytes.ts";
import { ETCD_LIMITS, KEY_BYTES_MAX, LARGE_VALUE_BYTES_MAX } from "./limits.ts";
import { type PendingWrites, RecordKind, recordKey } from "./pending-writes.ts";
import { readRevisions, type Stored, writeRevisions } from "./results.ts";

/** What a change has replaced. */
export interface Replaced {
  /** The number of the change's event. */
  readonly number: number;
  /** The etcd revision of the change. */
  readonly revision: number;
  /** The key's value and etcd revisions before the change; null if the key was absent. */
  readonly before: Stored | null;
  /** Whether the value of `before` is left out. */
  readonly lacksValue: boolean;
}

/** A change in the history. */
export interface PastChange extends Replaced {
  readonly key: Uint8Array;
}

/** The part of the history that is stored in the store's header. */
interface Marks {
  revision: number;
  compacted: number;
  firstChunk: number;
  lastChunk: number;
  changes: number;
  bytes: number;
}

/** An operation continues the last chunk if its first change fits into this size, so that most puts change no further page. */
const CONTINUED_BYTES_MAX = 3800;
/** The further changes of an operation fill a chunk up to this size, because each chunk costs a page and its branches. */
const CHUNK_BYTES_MAX = 32_000;
/** The size of an encoded {@link Replaced} without its value. */
export const REPLACED_BYTES = 41;
/** The offset of the kind of `before` in an encoded {@link Replaced}. */
const KIND_AT = 12;
const Before = { Absent: 0, Whole: 1, WithoutValue: 2 } as const;

/**
 * The newest changes of the store, each with what it has replaced (docs/adr/etcd-api.md). The store keeps this history from the first
 * request of etcd's API on. An etcd revision counts the operations that have changed keys, while the store's own revision counts changes.
 */
export class ChangeHistory {
  readonly #writes: PendingWrites;
  readonly #marks: Marks;
  /** The changes of the running operation: those of its ended revisions, and those of its newest revision. */
  readonly #ended: PastChange[] = [];
  #pending: PastChange[] = [];

  private constructor(writes: PendingWrites, marks: Marks) {
    this.#writes = writes;
    this.#marks = marks;
  }

  /** Begins the history of a store at its own revision. If keys have changed before, the history begins at an unused revision. */
  static begin(writes: PendingWrites, storeRevision: number): ChangeHistory {
    const [revision, compacted] = storeRevision === 1 ? [1, 0] : [storeRevision + 1, storeRevision + 1];
    return new ChangeHistory(writes, {
      revision,
      compacted,
      firstChunk: 0,
      lastChunk: 0,
      changes: 0,
      bytes: 0,
    });
  }

  /** Reads what `commit` has written into the header. */
  static read(writes: PendingWrites, input: Reader): ChangeHistory {
    return new ChangeHistory(writes, {
      revision: input.u48(),
      compacted: input.u48(),
      firstChunk: input.u48(),
      lastChunk: input.u48(),
      changes: input.u32(),
      bytes: input.u32(),
    });
  }

  /** The etcd revision, including the changes that the running operation has made so far. */
  get revision(): number {
    return this.#marks.revision + Number(this.#pending.length > 0);
  }

  /** What the history takes in the state tree, whose keys have one more byte. The state's quota leaves this out. */
  get storedBytes(): number {
    const { changes, bytes, firstChunk, lastChunk } = this.#marks;
    return changes === 0 ? 0 : bytes + (lastChunk - firstChunk + 1) * (HEAD_BYTES + 1 + keyOfChunk(0).length);
  }

  /** The oldest revision at which a read or a watch may begin. */
  get compacted(): number {
    return this.#marks.compacted;
  }

  /** The number of the oldest stored change; 0 if there is none. */
  get firstNumber(): number {
    return this.#marks.changes === 0 ? 0 : this.#firstOf(this.#marks.firstChunk).number;
  }

  /** Forbids reads below a revision. The changes stay stored until newer changes displace them. */
  compact(revision: number): void {
    this.#marks.compacted = Math.max(this.#marks.compacted, revision);
  }

  /** Continues above every revision of the cluster that was exported. */
  skipPast(restoreMark: number): void {
    this.#marks.revision = restoreMark + 1;
    this.compact(restoreMark + 1);
  }

  /** Notes a change of the running operation. */
  record(number: number, key: Uint8Array, before: Stored | null): void {
    this.#pending.push({ number, revision: this.#marks.revision + 1, key, before, lacksValue: false });
  }

  /** The changes in their order, from the first for which `isWanted` holds. `isWanted` must also hold for all later changes. */
  *changesFrom(isWanted: (change: PastChange) => boolean): Generator<PastChange> {
    for (let chunk = this.#chunkOf(isWanted); chunk <= this.#marks.lastChunk; chunk += 1)
      yield* this.#changesOf(chunk).filter(isWanted);
    yield* [...this.#ended, ...this.#pending].filter(isWanted);
  }

  /** The changes of an interval after a revision, in their order. `visited` counts the changes of all keys after that revision. */
  changesAfter(revision: number, interval: Interval): { changes: PastChange[]; visited: number } {
    const isWanted = (change: PastChange): boolean => change.revision > revision;
    const isWithin = ({ key }: PastChange): boolean => contains(interval, key);
    const first = this.#chunkOf(isWanted);
    const oldest = this.#changesOf(first).filter(isWanted);
    const newest = [...this.#ended, ...this.#pending].filter(isWanted);
    const changes = oldest.filter(isWithin);
    let visited = oldest.length + newest.length;
    for (let chunk = first + 1; chunk <= this.#marks.lastChunk; chunk += 1) {
      const bytes = this.#bytesOf(chunk);
      this.#writes.work.units += bytes.length / WORK.scannedBytesPerUnit;
      visited += selectChanges(bytes, interval, changes);
    }
    this.#writes.work.units += WORK.read * changes.length;
    return { changes: changes.concat(newest.filter(isWithin)), visited };
  }

  /** Ends the revision of the changes that were noted since the last call, if there are any. */
  endRevision(): void {
    const replacedBytes = this.#pending.reduce((sum, { before }) => sum + (before?.value.length ?? 0), 0);
    // The end of a lease cannot be refused, so a revision that replaces too much compacts the history.
    const lacksValue = replacedBytes > ETCD_LIMITS.replacedBytesMax;
    this.#marks.revision = this.revision;
    if (lacksValue) this.compact(this.#marks.revision);
    for (const change of this.#pending) this.#ended.push(lacksValue ? { ...change, lacksValue } : change);
    this.#pending = [];
  }

  /** Stores the changes of the running operation, drops the oldest changes, and appends the marks to the store's header. */
  commit(header: Writer): void {
    const marks = this.#marks;
    this.endRevision();
    if (this.#ended.length > 0) this.#append(this.#ended);
    while (marks.changes > ETCD_LIMITS.historyChangesMax || marks.bytes > ETCD_LIMITS.historyBytesMax) {
      this.#dropFirstChunk();
    }
    header.u48(marks.revision).u48(marks.compacted).u48(marks.firstChunk).u48(marks.lastChunk);
    header.u32(marks.changes).u32(marks.bytes);
  }

  /** Appends changes to the last chunk and to new chunks. Each chunk is built once. */
  #append(changes: readonly PastChange[]): void {
    const marks = this.#marks;
    let last = this.#bytesOf(marks.lastChunk);
    if (last.length > 0 && last.length + bytesMaxOf(changes[0] as PastChange) > CONTINUED_BYTES_MAX) {
      marks.lastChunk += 1;
      last = NO_BYTES;
    }
    const room = changes.reduce((sum, change) => sum + bytesMaxOf(change), last.length);
    const out = Writer.pooled(room).raw(last);
    const starts = [0];
    for (const change of changes) {
      const filled = out.length - (starts.at(-1) as number);
      if (filled > 0 && filled + bytesMaxOf(change) > CHUNK_BYTES_MAX) starts.push(out.length);
      writeReplaced(out.bytes(change.key), change);
    }
    const bytes = out.finish();
    for (const [index, start] of starts.entries())
      this.#writes.set(keyOfChunk(marks.lastChunk + index), bytes.subarray(start, starts[index + 1]));
    marks.lastChunk += starts.length - 1;
    this.#writes.work.units += (bytes.length - last.length) / WORK.storedBytesPerUnit;
    marks.changes += changes.length;
    marks.bytes += bytes.length - last.length;
  }

  /** The last chunk that begins with an unwanted change, or else the first chunk. */
  #chunkOf(isWanted: (change: PastChange) => boolean): number {
    const { firstChunk, lastChunk, changes } = this.#marks;
    let [low, high] = [firstChunk, changes === 0 ? firstChunk : lastChunk];
    // Most readers want only the newest changes, so the search tries the last chunk first.
    for (let probe = high; low < high; probe = Math.ceil((low + high) / 2)) {
      if (isWanted(this.#firstOf(probe))) high = probe - 1;
      else low = probe;
    }
    return low;
  }

  #dropFirstChunk(): void {
    const marks = this.#marks;
    const dropped = this.#changesOf(marks.firstChunk);
    this.compact(present(dropped.at(-1), "a change in each chunk").revision + 1);
    marks.changes -= dropped.length;
    marks.bytes -= this.#bytesOf(marks.firstChunk).length;
    this.#writes.set(keyOfChunk(marks.firstChunk), undefined);
    marks.firstChunk += 1;
  }

  #bytesOf(chunk: number): Uint8Array {
    return this.#writes.get(keyOfChunk(chunk)) ?? NO_BYTES;
  }

  #firstOf(chunk: number): PastChange {
    return readChange(new Reader(this.#bytesOf(chunk)));
  }

  #changesOf(chunk: number): PastChange[] {
    const input = new Reader(this.#bytesOf(chunk));
    const changes: PastChange[] = [];
    while (input.remaining > 0) changes.push(readChange(input));
    this.#writes.work.units += changes.length;
    return changes;
  }
}

export function writeReplaced(out: Writer, { number, revision, before, lacksValue }: Replaced): Writer {
  out.u48(number).u48(revision);
  if (before === null) return out.u8(Before.Absent);
  writeRevisions(out.u8(lacksValue ? Before.WithoutValue : Before.Whole), before.revisions);
  return out.bytes(lacksValue ? NO_BYTES : before.value);
}

export function readReplaced(input: Reader): Replaced {
  const [number, revision, kind] = [input.u48(), input.u48(), input.u8()];
  const before =
    kind === Before.Absent
      ? null
      : { revisions: readRevisions(input), value: input.bytes(LARGE_VALUE_BYTES_MAX) };
  return { number, revision, before, lacksValue: kind === Before.WithoutValue };
}

function bytesMaxOf({ key, before, lacksValue }: PastChange): number {
  return 4 + key.length + REPLACED_BYTES + (before === null || lacksValue ? 0 : before.value.length);
}

function readChange(input: Reader): PastChange {
  return { key: input.bytes(KEY_BYTES_MAX), ...readReplaced(input) };
}

/** Appends a chunk's changes of an interval to `selected`, without decoding the others. Returns the number of the chunk's changes. */
function selectChanges(chunk: Uint8Array, { start, end }: Interval, selected: PastChange[]): number {
  let count = 0;
  for (let at = 0; at < chunk.length; count += 1) {
    if (compareKeyAt(chunk, at, start) >= 0 && compareKeyAt(chunk, at, end) < 0)
      selected.push(readChange(new Reader(chunk.subarray(at))));
    at += 4 + lengthAt(chunk, at);
    const isAbsent = chunk[at + KIND_AT] === Before.Absent;
    at += isAbsent ? KIND_AT + 1 : REPLACED_BYTES + lengthAt(chunk, at + REPLACED_BYTES - 4);
  }
  return count;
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

function keyOfChunk(chunk: number): Uint8Array {
  return recordKey(RecordKind.HistoryChunk, new Writer(6).u48(chunk).finish());
}
