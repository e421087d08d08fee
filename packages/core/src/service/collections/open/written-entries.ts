import type { EntryBytes, Position } from "../../../state-tree/sorted-entries.ts";
import { SortedList } from "../../../state-tree/sorted-list.ts";
import { addTo, amountsIn, NO_SUMS, type Total } from "../../../state-tree/totals.ts";
import { type ByteRange, compareRanges } from "../../../wire/byte-ranges.ts";
import type { OpenEntry } from "./open-entry.ts";

/** The entries with one prefix that the running command has written. */
export class WrittenEntries {
  readonly entries: OpenEntry[] = [];
  /** How many more entries there are than the state has. */
  added = 0;
  /** The number of entries in the state, once the command has asked for it. */
  storedCount: number | undefined = undefined;
  hasDeletions = false;
  hasInsertions = false;
  // Most commands read no range of what they write, so the following members are made when they are first needed.
  #inserted: SortedList<ByteRange> | undefined = undefined;
  #all: SortedList<ByteRange> | undefined = undefined;
  #differences: Map<EntryBytes, Total> | undefined = undefined;

  /** Gives an entry that has been searched its new key and row or, with `isDeleted`, only its key. */
  write(entry: OpenEntry, written: EntryBytes, isDeleted: boolean): void {
    this.added += Number(!isDeleted) - Number(entry.row !== null);
    if (entry.written === null) {
      this.entries.push(entry);
      this.#all?.set(entry, true);
    } else this.#differences?.delete(entry.written);
    entry.written = written;
    entry.isDeleted = isDeleted;
    entry.wasDeleted ||= isDeleted;
    this.hasDeletions ||= isDeleted;
    this.hasInsertions ||= isInserted(entry);
    this.#inserted?.set(entry, isInserted(entry));
  }

  /** The nearest entry that a range must add to the stored ones: above a key, or with `reverse` below it. */
  nextInserted(key: ByteRange, reverse: boolean, isIncluded: boolean): OpenEntry | undefined {
    this.#inserted ??= new SortedList<ByteRange>(this.entries.filter(isInserted), compareRanges);
    return this.#inserted.neighbour(key, reverse, isIncluded) as OpenEntry | undefined;
  }

  /** Adds to a total what the writes in `[from, to)` change about it. Returns their number. */
  addBetween(total: Total, from: ByteRange, to: ByteRange | undefined): number {
    this.#all ??= new SortedList<ByteRange>([...this.entries], compareRanges);
    const entries = this.#all.between(from, to) as OpenEntry[];
    for (const entry of entries) {
      const { count, sums } = this.#differenceOf(entry);
      addTo(total, count, sums);
    }
    return entries.length;
  }

  #differenceOf(entry: OpenEntry): Total {
    this.#differences ??= new Map();
    const known = this.#differences.get(entry.written as EntryBytes);
    if (known !== undefined) return known;
    const difference = { count: 0, sums: NO_SUMS };
    const { row } = entry;
    const stored = entry.stored as Position;
    if (stored.isFound) addTo(difference, 1, amountsIn(stored.bytes, stored.valueStart, stored.end), -1);
    if (row !== null) addTo(difference, 1, amountsIn(row.bytes, row.valueStart, row.end));
    this.#differences.set(entry.written as EntryBytes, difference);
    return difference;
  }
}

/** An entry that was deleted and set again counts as inserted, so a run of deleted entries never gets a gap. */
export function isInserted({ written, isDeleted, wasDeleted, stored }: OpenEntry): boolean {
  return written !== null && !isDeleted && (wasDeleted || !(stored as Position).isFound);
}
