import { invariant, present } from "../../kernel/invariant.ts";
import { WORK } from "../../service/values/work.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { contains, type Interval, NO_BYTES } from "../bytes.ts";
import type { OpenMap } from "../ordered-map.ts";
import { type PendingWrites, RecordKind, type Records, recordKey } from "../pending-writes.ts";
import type { Marks } from "./revision-marks.ts";
import {
  bytesMaxOf,
  changeAt,
  isIndexedAt,
  isOfKey,
  offsetsOf,
  type PastChange,
  type Position,
  selectChanges,
  writeIndexed,
  writeReplaced,
} from "./revision-records.ts";
import { type Place, VersionIndex } from "./version-index.ts";

/**
 * An operation continues the last chunk if its first change fits into this size, so that most puts change no
 * further page.
 */
const CONTINUED_BYTES_MAX = 3800;
/**
 * The further changes of an operation fill a chunk up to this size, because each chunk costs a page and its
 * branches.
 */
const CHUNK_BYTES_MAX = 32_000;
/**
 * The index has each change that replaces a multiple of this version, so a read undoes fewer changes of a key
 * than this.
 */
const INDEXED_VERSIONS = 16;
/** One record of the directory has the first positions of this many chunks. */
const DIRECTORY_CHUNKS = 128;
const POSITION_BYTES = 12;
/** An entry's size in the state tree, apart from its key and value. */
const ENTRY_BYTES = { hashed: 7, sorted: 5 } as const;
const CHUNK_KEY_BYTES = 8;
const SKIPPED_CHANGES_PER_UNIT = 8;

/**
 * The stored changes in their order, with a directory of the chunks and an index of versions. Methods update
 * the marks.
 */
export class RevisionChunks {
  readonly #writes: PendingWrites;
  readonly #openMap: OpenMap;
  readonly #marks: Marks;
  #versions: VersionIndex | undefined;
  #firsts: Map<number, Position> | undefined;

  constructor(writes: PendingWrites, openMap: OpenMap, marks: Marks) {
    this.#openMap = openMap;
    this.#writes = writes;
    this.#marks = marks;
  }

  get versions(): VersionIndex {
    this.#versions ??= new VersionIndex(this.#openMap(RecordKind.Version, this.indexRecords));
    return this.#versions;
  }

  /** The records whose size counts as that of the revision log's index. */
  get indexRecords(): Records {
    return {
      work: this.#writes.work,
      get: (key) => this.#writes.get(key),
      set: (key, value, units) => this.#setIndexRecord(key, value, units),
      walk: (...given) => this.#writes.walk(...given),
    };
  }

  /** What the revision log takes in the state tree. */
  get storedBytes(): number {
    const { bytes, indexBytes, firstChunk, lastChunk } = this.#marks;
    const entryBytes = this.#writes.isSorted ? ENTRY_BYTES.sorted : ENTRY_BYTES.hashed;
    return bytes === 0
      ? 0
      : bytes + indexBytes + (lastChunk - firstChunk + 1) * (entryBytes + CHUNK_KEY_BYTES);
  }

  /**
   * The changes from the first for which `isWanted` holds. `isWanted` must also hold for all later changes.
   */
  *from(isWanted: (position: Position) => boolean): Generator<PastChange> {
    for (let chunk = this.#chunkOf(isWanted); chunk <= this.#marks.lastChunk; chunk += 1)
      yield* this.#changesOf(chunk).filter(isWanted);
  }

  /** An interval's unindexed changes after a revision. `visited` counts those of all keys. */
  unindexedAfter(revision: number, interval: Interval): { changes: PastChange[]; visited: number } {
    if (revision >= this.#marks.indexedAfter) return { changes: [], visited: 0 };
    const isWanted = (position: Position): boolean => position.revision > revision;
    const first = this.#chunkOf(isWanted);
    const oldest = this.#changesOf(first).filter(isWanted);
    const changes = oldest.filter(({ key }) => contains(interval, key));
    let visited = oldest.length;
    for (let chunk = first + 1; chunk < this.#marks.indexedChunk; chunk += 1)
      visited += this.#select(chunk, interval, changes);
    return { changes, visited };
  }

  /** The first change of a key in a revision. The change must be stored. */
  find(key: Uint8Array, revision: number): PastChange {
    const isWanted = (position: Position): boolean => position.revision >= revision;
    for (let chunk = this.#chunkOf(isWanted); ; chunk += 1) {
      invariant(chunk <= this.#marks.lastChunk, "the revision log must have each change of a kept revision");
      const { bytes, offsets } = this.read(chunk);
      const found = offsets.find((at) => isOfKey(bytes, at, key, revision));
      if (found !== undefined) return changeAt(bytes, found);
    }
  }

  at({ chunk, offset }: Place): PastChange {
    return changeAt(this.#bytesOf(chunk), offset);
  }

  /**
   * The position of a chunk's first change. The directory spares a search the chunks, which may be large and
   * on disk.
   */
  firstOf(chunk: number): Position {
    const at = chunk - this.#marks.indexedChunk;
    if (at < 0) return this.at({ chunk, offset: 0 });
    this.#firsts ??= new Map();
    const known = this.#firsts.get(chunk);
    if (known !== undefined) return known;
    const record = present(this.#writes.get(this.#keyOfDirectory(chunk)), "each chunk in the directory");
    const input = new Reader(record.subarray((at % DIRECTORY_CHUNKS) * POSITION_BYTES));
    const first = { number: input.u48(), revision: input.u48() };
    this.#firsts.set(chunk, first);
    return first;
  }

  /** A chunk with the offsets of its changes, and the revision of its last change. */
  read(chunk: number): { bytes: Uint8Array; offsets: number[]; lastRevision: number } {
    const bytes = this.#bytesOf(chunk);
    const offsets = offsetsOf(bytes);
    this.#writes.work.units += offsets.length / SKIPPED_CHANGES_PER_UNIT;
    const last = changeAt(bytes, present(offsets.at(-1), "a change in each chunk"));
    return { bytes, offsets, lastRevision: last.revision };
  }

  /** Appends changes to the last chunk and to new chunks. Each chunk is built once. */
  append(changes: readonly PastChange[]): void {
    const marks = this.#marks;
    const last = this.#openChunkFor(changes[0] as PastChange);
    const out = Writer.pooled(changes.reduce((sum, change) => sum + bytesMaxOf(change), last.length));
    const starts = this.#encode(changes, out.raw(last));
    this.#versions?.flush();
    const bytes = out.finish();
    for (const [index, start] of starts.entries())
      this.#writes.set(keyOfChunk(marks.lastChunk + index), bytes.subarray(start, starts[index + 1]));
    marks.lastChunk += starts.length - 1;
    this.#writes.work.units += (bytes.length - last.length) / WORK.storedBytesPerUnit;
    marks.bytes += bytes.length - last.length;
  }

  /** Deletes the first chunk, and returns its size. */
  dropFirst(): number {
    const marks = this.#marks;
    const { bytes, offsets, lastRevision } = this.read(marks.firstChunk);
    this.versions.delete(offsets.filter((at) => isIndexedAt(bytes, at)).map((at) => changeAt(bytes, at)));
    if ((marks.firstChunk - marks.indexedChunk) % DIRECTORY_CHUNKS === DIRECTORY_CHUNKS - 1)
      this.#setIndexRecord(this.#keyOfDirectory(marks.firstChunk), undefined);
    this.#writes.set(keyOfChunk(marks.firstChunk), undefined);
    marks.wholeFrom = Math.max(marks.wholeFrom, lastRevision + 1);
    marks.bytes -= bytes.length;
    marks.firstChunk += 1;
    marks.lastChunk = Math.max(marks.lastChunk, marks.firstChunk);
    return bytes.length;
  }

  /**
   * Returns the bytes of the last chunk, after it has begun a new one if the change cannot continue the old
   * one.
   */
  #openChunkFor(change: PastChange): Uint8Array {
    const marks = this.#marks;
    const last = this.#bytesOf(marks.lastChunk);
    const isClosed = marks.lastChunk < Math.max(marks.indexedChunk, marks.liveChunk);
    if (last.length === 0 || (!isClosed && last.length + bytesMaxOf(change) <= CONTINUED_BYTES_MAX))
      return last;
    marks.lastChunk += 1;
    return NO_BYTES;
  }

  /**
   * Writes changes and enters them into the directory and the index. Returns the offsets at which chunks
   * begin.
   */
  #encode(changes: readonly PastChange[], out: Writer): number[] {
    const { lastChunk } = this.#marks;
    const starts = [0];
    let revision = 0;
    let revisionStart = 0;
    for (const change of changes) {
      const at = out.length;
      const filled = at - (starts.at(-1) as number);
      if (filled > 0 && filled + bytesMaxOf(change) > CHUNK_BYTES_MAX) starts.push(at);
      if (change.revision !== revision) {
        revision = change.revision;
        revisionStart = at;
      }
      const place = { chunk: lastChunk + starts.length - 1, offset: at - (starts.at(-1) as number) };
      if (this.#enter(change, place, at - revisionStart)) writeIndexed(out.bytes(change.key), change);
      else writeReplaced(out.bytes(change.key), change);
    }
    return starts;
  }

  /**
   * Returns whether the change has entered the index. Besides some versions, the index has the changes that
   * `find` would not find, or not quickly: deletions, a key's further changes in one revision, and those that
   * lie more than a chunk into their revision.
   */
  #enter(change: PastChange, place: Place, revisionBytes: number): boolean {
    if (place.offset === 0) {
      const key = this.#keyOfDirectory(place.chunk);
      const record = this.#writes.get(key) ?? NO_BYTES;
      const out = Writer.pooled(record.length + POSITION_BYTES).raw(record);
      this.#setIndexRecord(key, out.u48(change.number).u48(change.revision).finish());
    }
    if (change.before === null) return false;
    const { version, modRevision } = change.before.revisions;
    const isFindable =
      !change.isDeletion && modRevision < change.revision && revisionBytes <= CHUNK_BYTES_MAX;
    if (isFindable && version % INDEXED_VERSIONS !== 0) return false;
    this.versions.add(change, place);
    return true;
  }

  #setIndexRecord(key: Uint8Array, value: Uint8Array | undefined, units?: number): void {
    const former = this.#writes.get(key);
    // A record must leave the count with the size with which it has entered, perhaps at feature level 9.
    const bytes = key.length + (key[1] === RecordKind.Version ? ENTRY_BYTES.sorted : ENTRY_BYTES.hashed);
    if (former !== undefined) this.#marks.indexBytes -= bytes + former.length;
    if (value !== undefined) this.#marks.indexBytes += bytes + value.length;
    this.#writes.set(key, value, units);
  }

  /** The last chunk that begins with an unwanted change, or else the first chunk. */
  #chunkOf(isWanted: (position: Position) => boolean): number {
    let { firstChunk: low, lastChunk: high } = this.#marks;
    // Most readers want only the newest changes, so the search tries the last chunk first.
    for (let probe = high; low < high; probe = Math.ceil((low + high) / 2)) {
      if (isWanted(this.firstOf(probe))) high = probe - 1;
      else low = probe;
    }
    return low;
  }

  #select(chunk: number, interval: Interval, selected: PastChange[]): number {
    const known = selected.length;
    const count = selectChanges(this.#bytesOf(chunk), interval, selected);
    this.#writes.work.units += count / SKIPPED_CHANGES_PER_UNIT + WORK.read * (selected.length - known);
    return count;
  }

  #changesOf(chunk: number): PastChange[] {
    const bytes = this.#bytesOf(chunk);
    const changes = offsetsOf(bytes).map((at) => changeAt(bytes, at));
    this.#writes.work.units += changes.length;
    return changes;
  }

  #bytesOf(chunk: number): Uint8Array {
    return this.#writes.get(keyOfChunk(chunk)) ?? NO_BYTES;
  }

  #keyOfDirectory(chunk: number): Uint8Array {
    const record = Math.floor((chunk - this.#marks.indexedChunk) / DIRECTORY_CHUNKS);
    return recordKey(RecordKind.ChunkDirectory, new Writer(6).u48(record).finish());
  }
}

function keyOfChunk(chunk: number): Uint8Array {
  return recordKey(RecordKind.RevisionChunk, new Writer(6).u48(chunk).finish());
}
