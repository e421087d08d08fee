import type { Position } from "../../../state-tree/sorted-entries.ts";
import { type ByteRange, compareRanges, rangeOf, sizeOf } from "../../../wire/byte-ranges.ts";
import { WORK, type WorkMeter } from "../../values/work.ts";
import type { EntryStore, StoredRange } from "./entry-store.ts";
import { OpenEntry, type OpenEntryTable, type Prefixed } from "./open-entry.ts";
import type { WrittenEntries } from "./written-entries.ts";

interface Space extends Prefixed {
  readonly writes: WrittenEntries | null;
}

interface Call {
  readonly store: EntryStore;
  readonly work: WorkMeter;
  readonly open: OpenEntryTable | null;
}

/**
 * Reads a range: the stored entries without those that the running command has deleted, merged with those that it has
 * inserted. The command may write between two steps.
 */
export class RangeCursor {
  readonly #space: Space;
  readonly #call: Call;
  readonly #store: EntryStore;
  readonly #range: StoredRange;
  /** The bound at which the reading ends, with its prefix. */
  readonly #limit: ByteRange;
  /** The position of the next stored entry; null after the last. */
  #at: Position | null;
  /** Whether the entry at that position has been read, so that a step is due. A loop may end before. */
  #isPassed = false;
  #last: OpenEntry | null = null;

  constructor(space: Space, call: Call, range: StoredRange) {
    this.#space = space;
    this.#call = call;
    this.#store = call.store;
    this.#range = range;
    this.#limit = rangeOf(range.reverse ? range.from : range.to);
    call.work.units += WORK.read;
    this.#at = this.#within(call.store.first(range));
  }

  next(): OpenEntry | null {
    if (this.#isPassed) this.#at = this.#after(this.#at as Position);
    const { writes } = this.#space;
    if (writes?.hasDeletions === true) this.#passDeleted();
    const stored = this.#at && this.#entryAt(this.#at);
    const inserted = writes?.hasInsertions === true ? this.#nextInserted(writes) : undefined;
    this.#isPassed = stored !== null && (inserted === undefined || this.#precedes(stored, inserted));
    const entry = this.#isPassed ? stored : (inserted ?? null);
    if (entry === null) return null;
    this.#last = entry;
    this.#call.work.units += WORK.key + sizeOf(entry) / WORK.scannedBytesPerUnit;
    return entry;
  }

  #entryAt(at: Position): OpenEntry {
    const space = this.#space;
    const entry = new OpenEntry(space, at.bytes, at.keyStart + space.prefixBytes, at.valueStart);
    if (this.#store.listsValues) entry.stored = at;
    return entry;
  }

  #after(at: Position): Position | null {
    return this.#within(this.#store.next(at, this.#range));
  }

  #within(at: Position | null): Position | null {
    return at !== null && this.#isInside({ bytes: at.bytes, start: at.keyStart, end: at.valueStart })
      ? at
      : null;
  }

  /** For a key with its prefix, which does not precede the range. */
  #isInside(key: ByteRange): boolean {
    return compareRanges(key, this.#limit) < 0 !== this.#range.reverse;
  }

  #precedes(one: OpenEntry, other: OpenEntry): boolean {
    return compareRanges(one, other) < 0 !== this.#range.reverse;
  }

  /**
   * Each deleted entry remembers how far its run reaches. A loop that deletes the first entry again and again would
   * otherwise pass over all its earlier deletions.
   */
  #passDeleted(): void {
    const direction = this.#range.reverse ? 1 : 0;
    const passed: OpenEntry[] = [];
    let reached: Position | null = null;
    while (this.#at !== null) {
      const entry = this.#call.open?.find(this.#entryAt(this.#at));
      if (entry?.wasDeleted !== true) break;
      passed.push(entry);
      reached = entry.deletedUpTo?.[direction] ?? this.#at;
      this.#at = this.#within(reached) && this.#after(reached);
    }
    for (const entry of passed) {
      entry.deletedUpTo ??= [null, null];
      entry.deletedUpTo[direction] = reached;
    }
    this.#call.work.units += WORK.key * passed.length;
  }

  #nextInserted(writes: WrittenEntries): OpenEntry | undefined {
    const entry =
      this.#last === null
        ? this.#firstInserted(writes)
        : writes.nextInserted(this.#last, this.#range.reverse, false);
    if (entry === undefined) return undefined;
    const { bytes, start, end } = entry;
    return this.#isInside({ bytes, start: start - this.#space.prefixBytes, end }) ? entry : undefined;
  }

  #firstInserted(writes: WrittenEntries): OpenEntry | undefined {
    const { from, to, reverse } = this.#range;
    const { prefixBytes } = this.#space;
    const bytes = reverse ? to : from;
    // A range without an upper bound ends with a key above the prefix, and no key has the byte 0xff.
    const isAbove = reverse && to[prefixBytes - 1] !== from[prefixBytes - 1];
    const bound = isAbove ? rangeOf(Uint8Array.of(0xff)) : { bytes, start: prefixBytes, end: bytes.length };
    return writes.nextInserted(bound, reverse, !reverse);
  }
}
