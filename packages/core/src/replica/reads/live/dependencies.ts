import { SetMap } from "../../../kernel/containers/set-map.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { KeyRange, StateObserver } from "../../../service/interface/state-observer.ts";
import { Rooms } from "../../../wire/clients/accounts.ts";
import { LIVE_LIMITS, LIVE_MEMORY } from "./limits.ts";

/** What a name or a range counts beside its text. */
const READ_BYTES = 256;

const PREFIX_LENGTH_MAX = 160;
/** With more ranges under one prefix, comparisons with keys outside a range are counted. */
const CROWD = 64;
/** A range counts as written after this many of them, so that the budget for runs also limits comparisons. */
const MISSES_MAX = 256;

interface Reads<Reader> {
  readonly reader: Reader;
  readonly names: Set<string>;
  readonly ranges: ReadRange<Reader>[];
  /** Counts repeated reads too. */
  count: number;
  /** Whether the run has read something without a name. */
  hasReadAll: boolean;
}

/** Records what queries read, and reports a query once when any of that is written. */
export class Dependencies<Reader extends { readonly caller: Digest }> implements StateObserver {
  readonly #onOutdated: (reader: Reader) => void;
  readonly #isObserved: boolean;
  readonly #reads = new Map<Reader, Reads<Reader>>();
  readonly #byName = new SetMap<string, Reader>();
  readonly #byIndex = new Map<string, ReadRanges<Reader>>();
  /** The readers that depend on the whole state. */
  readonly #unrecorded = new Set<Reader>();
  readonly #timed = new Set<Reader>();
  readonly #memory = new Rooms(LIVE_MEMORY);
  #running: Reads<Reader> | undefined;

  /** `isObserved` says whether the state reports all reads and writes. */
  constructor(isObserved: boolean, onOutdated: (reader: Reader) => void) {
    this.#isObserved = isObserved;
    this.#onOutdated = onOutdated;
  }

  get isEmpty(): boolean {
    return this.#reads.size + this.#unrecorded.size === 0;
  }

  /** Runs the query of a reader that is new or outdated. */
  record<Result>(reader: Reader, run: () => Result): { result: Result; readCount: number } {
    const reads: Reads<Reader> = { reader, names: new Set(), ranges: [], count: 0, hasReadAll: false };
    this.#running = reads;
    try {
      return { result: run(), readCount: reads.count };
    } finally {
      this.#running = undefined;
      this.#file(reads);
    }
  }

  forget(reader: Reader): void {
    this.#unrecorded.delete(reader);
    this.#timed.delete(reader);
    const reads = this.#reads.get(reader);
    if (reads === undefined) return;
    for (const name of reads.names) this.#byName.remove(name, reader);
    for (const range of reads.ranges) this.#byIndex.get(range.index)?.remove(range);
    this.#memory.add(reader.caller, -bytesOf(reads));
    this.#reads.delete(reader);
  }

  read(name: string): void {
    this.#countRead()?.names.add(name);
  }

  readAll(): void {
    if (this.#running !== undefined) this.#running.hasReadAll = true;
  }

  readTime(): void {
    if (this.#running !== undefined) this.#timed.add(this.#running.reader);
  }

  readRange(index: string, from: string, to: string | undefined): KeyRange | undefined {
    const reads = this.#countRead();
    reads?.ranges.push({ index, from, to, reader: reads.reader, misses: 0 });
    return reads?.ranges.at(-1);
  }

  wrote(name: string): void {
    this.#byName.get(name)?.forEach(this.#outdate);
  }

  wroteKey(index: string, key: string): void {
    this.#byIndex.get(index)?.readersOf(key).forEach(this.#outdate);
  }

  /** Called after each executed entry. */
  onExecuted(): void {
    this.#unrecorded.forEach(this.#outdate);
  }

  onTimeChanged(): void {
    this.#timed.forEach(this.#outdate);
  }

  /** Called when the state has been replaced as a whole. */
  onReplaced(): void {
    [...this.#unrecorded, ...this.#reads.keys()].forEach(this.#outdate);
  }

  readonly #outdate = (reader: Reader): void => {
    this.#onOutdated(reader);
    this.forget(reader);
  };

  /** Returns the record that takes the read, if there is one. */
  #countRead(): Reads<Reader> | undefined {
    const reads = this.#running;
    if (reads === undefined) return undefined;
    reads.count += 1;
    return isTooLong(reads) ? undefined : reads;
  }

  #file(reads: Reads<Reader>): void {
    const { reader } = reads;
    const isComplete = this.#isObserved && !reads.hasReadAll && !isTooLong(reads);
    if (!isComplete || !this.#memory.take(reader.caller, bytesOf(reads)))
      return void this.#unrecorded.add(reader);

    this.#reads.set(reader, reads);
    for (const name of reads.names) this.#byName.add(name, reader);
    for (const range of reads.ranges) {
      const ranges = this.#byIndex.get(range.index) ?? new ReadRanges();
      this.#byIndex.set(range.index, ranges);
      ranges.add(range);
    }
  }
}

function isTooLong({ names, ranges }: Reads<unknown>): boolean {
  return names.size + ranges.length > LIVE_LIMITS.readsMax;
}

function bytesOf({ names, ranges }: Reads<unknown>): number {
  let bytes = READ_BYTES * (names.size + ranges.length);
  for (const name of names) bytes += name.length;
  for (const { from, to = "" } of ranges) bytes += from.length + to.length;
  return bytes;
}

/** A range that a reader has read. */
interface ReadRange<Reader> extends KeyRange {
  readonly index: string;
  readonly reader: Reader;
  misses: number;
}

/** Finds the ranges of one index that contain a key. A range is filed under the prefix that its keys share. */
class ReadRanges<Reader> {
  readonly #byPrefix = new SetMap<string, ReadRange<Reader>>();
  readonly #prefixLengths = new Set<number>();

  add(range: ReadRange<Reader>): void {
    const prefix = prefixOf(range);
    this.#byPrefix.add(prefix, range);
    this.#prefixLengths.add(prefix.length);
  }

  remove(range: ReadRange<Reader>): void {
    this.#byPrefix.remove(prefixOf(range), range);
    if (this.#byPrefix.size === 0) this.#prefixLengths.clear();
  }

  readersOf(key: string): Reader[] {
    const readers: Reader[] = [];
    for (const length of this.#prefixLengths) {
      const ranges = length <= key.length ? this.#byPrefix.get(key.slice(0, length)) : undefined;
      if (ranges === undefined) continue;
      for (const range of ranges) if (compare(range, key, ranges.size > CROWD)) readers.push(range.reader);
    }
    return readers;
  }
}

/** Returns whether the range counts as written. */
function compare(range: ReadRange<unknown>, key: string, isCrowded: boolean): boolean {
  if (key >= range.from && (range.to === undefined || key < range.to)) return true;
  if (isCrowded) range.misses += 1;
  return range.misses > MISSES_MAX;
}

function prefixOf({ from, to = "" }: KeyRange): string {
  const lengthMax = Math.min(from.length, PREFIX_LENGTH_MAX);
  let length = 0;
  while (length < lengthMax && from[length] === to[length]) length += 1;
  return from.slice(0, length);
}
