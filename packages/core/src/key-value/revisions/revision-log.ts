import type { Retention } from "../../service/interface/service-traits.ts";
import type { WorkMeter } from "../../service/values/work.ts";
import type { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import type { OpenMap } from "../ordered-map.ts";
import type { PendingWrites } from "../pending-writes.ts";
import type { Stored } from "../results.ts";
import { RevisionChunks } from "./revision-chunks.ts";
import { firstMarks, type Marks, readMarks, writeMarks } from "./revision-marks.ts";
import type { PastChange } from "./revision-records.ts";

/**
 * One trimming does this much work, and twice the work with which changes were stored since the last, up to
 * `creditMax`.
 */
const TRIM_WORK = { base: 5_000, creditMax: 100_000 } as const;

/**
 * The changes of the store, each with what it has replaced (docs/design.md#revisions). The store keeps this
 * revision log from the first request of etcd's API on. An etcd revision counts the operations that have changed
 * keys, while the store's own revision counts changes.
 */
export class RevisionLog {
  /** The changes of earlier operations. */
  readonly chunks: RevisionChunks;
  readonly work: WorkMeter;
  readonly #marks: Marks;
  /** The changes of the running operation: those of its ended revisions, and those of its newest revision. */
  readonly #ended: PastChange[] = [];
  #pending: PastChange[] = [];
  #readsCompacted = false;

  private constructor(writes: PendingWrites, openMap: OpenMap, marks: Marks) {
    this.chunks = new RevisionChunks(writes, openMap, marks);
    this.work = writes.work;
    this.#marks = marks;
  }

  /**
   * Begins the revision log of a store at its own revision. If keys have changed before, the revision log begins at an
   * unused revision.
   */
  static begin(writes: PendingWrites, openMap: OpenMap, storeRevision: number): RevisionLog {
    const [revision, compacted] = storeRevision === 1 ? [1, 0] : [storeRevision + 1, storeRevision + 1];
    return new RevisionLog(writes, openMap, firstMarks(revision, compacted));
  }

  /** Reads what `commit` has written into the header. */
  static read(writes: PendingWrites, openMap: OpenMap, input: Reader): RevisionLog {
    return new RevisionLog(writes, openMap, readMarks(input));
  }

  /** The etcd revision, including the changes that the running operation has made so far. */
  get revision(): number {
    return this.#marks.revision + Number(this.#pending.length > 0);
  }

  /** The changes after this revision are in the index of versions, as far as they need to be. */
  get indexedAfter(): number {
    return this.#marks.indexedAfter;
  }

  /** The changes of the running operation. */
  get uncommitted(): PastChange[] {
    return [...this.#ended, ...this.#pending];
  }

  /** The size of the revision log that is not compacted, with its part of the index. */
  get countedBytes(): number {
    const { bytes, compactedBytes } = this.#marks;
    return bytes === 0 ? 0 : Math.floor(this.chunks.storedBytes * ((bytes - compactedBytes) / bytes));
  }

  /** The oldest revision at which a read may begin. */
  get compacted(): number {
    const { compacted, wholeFrom } = this.#marks;
    return this.#readsCompacted ? Math.min(compacted, wholeFrom) : compacted;
  }

  /**
   * The oldest revision at which a watch may begin. It follows `compacted` if that revision was too large to
   * stay stored.
   */
  get oldestWatched(): number {
    return Math.max(this.#marks.compacted, this.#marks.wholeFrom);
  }

  /** Whether a change after the event `after` is no longer stored. `newest` is the store's newest event. */
  hasDropped(after: number, newest: number): boolean {
    const { bytes, firstChunk } = this.#marks;
    return bytes === 0
      ? firstChunk > 0 && after < newest
      : this.chunks.firstOf(firstChunk).number > after + 1;
  }

  /** Lets the running operation read the compacted revisions that are still stored. */
  allowCompacted(): void {
    this.#readsCompacted = true;
  }

  /** Forbids reads below a revision. `trim` frees the changes later. */
  compact(revision: number): void {
    this.#marks.compacted = Math.max(this.#marks.compacted, revision);
  }

  /** Continues above the last revision of an exported cluster or an imported etcd. */
  skipPast(last: number): void {
    this.#marks.revision = last + 1;
    this.#marks.wholeFrom = last + 1;
    this.compact(last + 1);
  }

  /**
   * Makes the following changes a part of the newest revision. They must be deletions, and there must be at
   * least one.
   */
  continueRevision(): void {
    this.#marks.revision -= 1;
  }

  /** Notes a change of the running operation. */
  record(number: number, key: Uint8Array, before: Stored | null, isDeletion: boolean): void {
    const revision = this.#marks.revision + 1;
    this.#pending.push({ number, revision, key, before, lacksValue: false, isDeletion });
  }

  /** Ends the revision of the changes that were noted since the last call, if there are any. */
  endRevision(): void {
    this.#marks.revision = this.revision;
    for (const change of this.#pending) this.#ended.push(change);
    this.#pending = [];
  }

  /** Stores the changes of the running operation, and appends the marks to the store's header. */
  commit(header: Writer): void {
    const marks = this.#marks;
    const workBefore = this.work.units;
    this.endRevision();
    if (this.#ended.length > 0) this.chunks.append(this.#ended);
    marks.credit = Math.min(
      marks.credit + Math.ceil(2 * (this.work.units - workBefore)),
      TRIM_WORK.creditMax,
    );
    writeMarks(header, marks);
  }

  /** Whether `trim` has work. */
  needsTrim({ bytesKept, compactedBytesKept }: Retention): boolean {
    return this.#mayAdvance(bytesKept) || this.#mayDrop(compactedBytesKept);
  }

  /** Compacts what exceeds the retention, and frees compacted changes, with a bounded amount of work. */
  trim(retention: Retention): void {
    const marks = this.#marks;
    const workEnd = this.work.units + TRIM_WORK.base + marks.credit;
    marks.credit = 0;
    while (this.work.units < workEnd) {
      if (this.#mayDrop(retention.compactedBytesKept)) marks.compactedBytes -= this.chunks.dropFirst();
      else if (this.#mayAdvance(retention.bytesKept)) this.#advance(retention.bytesKept);
      else return;
    }
  }

  #mayAdvance(bytesKept: number): boolean {
    const { bytes, compactedBytes, settled, compacted } = this.#marks;
    return compactedBytes < bytes && (settled < compacted || this.countedBytes > bytesKept);
  }

  #mayDrop(compactedBytesKept: number): boolean {
    const { compactedBytes, firstChunk, lastChunk } = this.#marks;
    return compactedBytes > compactedBytesKept && (firstChunk < lastChunk || compactedBytesKept === 0);
  }

  /** Stops counting the oldest counted chunk, if it is compacted or exceeds the retention. */
  #advance(bytesKept: number): void {
    const marks = this.#marks;
    const { bytes, lastRevision } = this.chunks.read(marks.liveChunk);
    if (this.countedBytes > bytesKept) this.compact(lastRevision);
    if (lastRevision > marks.compacted) marks.settled = marks.compacted;
    else {
      marks.compactedBytes += bytes.length;
      marks.liveChunk += 1;
    }
  }
}
