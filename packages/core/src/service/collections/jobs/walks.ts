// Finds the entries that a job has yet to visit, while commands move, add and delete entries.
//
// An entry's *place* is its lowest row within the walk's bounds, and the walk passes the places in their order. An
// entry is *due* if its place is ahead of the walk, unless the entry has a *mark*, which says the opposite. A write that
// takes a place across the walk sets or removes the mark, so no write changes whether an entry is due. After the last
// row no place is ahead, and the walk visits the entries that still have a mark.
import { textOfKey } from "../../../state-tree/text-keys.ts";
import { areSameBytes, type ByteRange, NO_BYTES, sizeOf } from "../../../wire/byte-ranges.ts";
import { WORK } from "../../values/work.ts";
import { endOfPrefix, PREFIXES } from "../changes.ts";
import { rowOf } from "../index-key.ts";
import { keysOfEntry } from "../key-lists.ts";
import type { KeySpace } from "../open/key-space.ts";
import type { OpenChanges } from "../open/open-changes.ts";
import type { OpenEntry } from "../open/open-entry.ts";
import type { RowAccess } from "../open/row-access.ts";
import type { RowTable } from "../open/row-table.ts";
import { firstOf, type Span } from "../ranges.ts";
import { findIndexKey, readRow } from "../rows/row-header.ts";

/** The rows that a job passes. They stay the same when a later version declares another index or range. */
export interface Walk extends Span {
  readonly collection: string;
  /** The lowest text that is ahead; null after the last row. */
  next: string | null;
}

/** The rows of one collection. */
export interface Rows {
  readonly table: RowTable;
  readonly access: RowAccess;
}

interface Walker {
  readonly number: number;
  readonly walk: Walk;
}

/** Moves the walks of all jobs, and keeps their marks. */
export class Walks {
  readonly #changes: OpenChanges;
  readonly #marks: KeySpace;
  /** Grows with each new mark. */
  #added = 0;

  constructor(changes: OpenChanges) {
    this.#changes = changes;
    this.#marks = changes.keysWith(PREFIXES.ofMarks);
  }

  /** A new walk, and the most entries that it visits. It ends with the present last row, so later keys need no marks. */
  begin({ table }: Rows, { indexId, from, to }: Span): { walk: Walk; total: number } {
    const rows = indexId === null ? table.keys : table.rows(indexId);
    // An index may have several rows for one entry.
    const total = Math.min(rows.total(from, to ?? undefined, false).count, table.keys.size);
    const [last] = total === 0 ? [] : rows.between(from, to ?? undefined, true);
    const next = last === undefined ? null : from;
    return { walk: { collection: table.name, indexId, from, to: `${last ?? ""}\0`, next }, total };
  }

  isOver({ number, walk }: Walker): boolean {
    return walk.next === null && !this.#hasMarks(number);
  }

  /** Passes one place with each item: an open entry that is due no longer, or null if the place has no such entry. */
  *pass({ number, walk }: Walker, rows: Rows, ahead: number): Generator<OpenEntry | null> {
    const { keys } = rows.table;
    if (walk.next !== null) yield* this.#passRows({ number, walk }, rows, ahead);
    walk.next = null;
    for (const mark of this.#marksOf(number)) {
      this.#marks.remove(mark);
      yield keys.read(keys.entryOfText(mark.slice(markOf(number, "").length)));
    }
  }

  *#passRows({ number, walk }: Walker, { table, access }: Rows, ahead: number): Generator<OpenEntry | null> {
    const { indexId } = walk;
    const range = { from: walk.next as string, to: walk.to as string };
    const added = this.#hasMarks(number) ? -1 : this.#added;
    for (const row of indexId === null ? access.entriesIn(range) : access.rowsIn(indexId, range, ahead)) {
      const { text } = row;
      const entry = table.keys.read(indexId === null ? row : access.entryOfRow(row));
      walk.next = `${text}\0`;
      // An entry may have a lower row. The rows of a dropped index also stay when their entries are written.
      const isPlace = this.placeOf(walk, entry) === text;
      const isMarked = isPlace && added !== this.#added && this.#unmark(markOf(number, entry.text));
      yield isPlace && !isMarked ? entry : null;
    }
  }

  /** The lowest row of an open entry within a span. */
  placeOf(span: Span, entry: OpenEntry): string | undefined {
    const keys = keysIn(entry);
    return keys === null ? undefined : this.#placeWith(span, entry, keys);
  }

  /** To be called before an entry gets a row with these index keys or, for null, is deleted. */
  beforeWrite({ number, walk }: Walker, entry: OpenEntry, keys: ByteRange | null): void {
    if (keys === null) return void this.#unmark(markOf(number, entry.text));
    const before = keysIn(entry);
    if (before !== null && areSameBytes(before, keys)) return;
    const wasAhead = before !== null && this.#isAhead(walk, entry, before);
    if (wasAhead === this.#isAhead(walk, entry, keys)) return;
    const mark = markOf(number, entry.text);
    if (this.#unmark(mark)) return;
    this.#marks.add(mark);
    this.#added += 1;
  }

  /** Deletes up to `count` marks of a job. Returns whether none is left. */
  clear(number: number, count: number): boolean {
    const marks = [...firstOf(this.#marksOf(number), count)];
    for (const mark of marks) this.#marks.remove(mark);
    return marks.length < count;
  }

  #isAhead(walk: Walk, entry: OpenEntry, keys: ByteRange): boolean {
    if (walk.next === null) return false;
    const place = this.#placeWith(walk, entry, keys);
    return place !== undefined && place >= walk.next;
  }

  #placeWith({ indexId, from, to }: Span, { text }: OpenEntry, keys: ByteRange): string | undefined {
    const isWithin = (row: string): boolean => row >= from && (to === null || row < to);
    if (indexId === null) return isWithin(text) ? text : undefined;
    const stored = findIndexKey(keys, indexId) ?? NO_BYTES;
    if (stored === NO_BYTES) return undefined;
    this.#changes.work.units += sizeOf(stored) / WORK.decodedBytesPerUnit;
    return keysOfEntry(textOfKey(stored.bytes, stored.start, stored.end))
      .map((key) => rowOf(key, text))
      .find(isWithin);
  }

  /** Returns whether there was such a mark. */
  #unmark(mark: string): boolean {
    if (!this.#marks.has(mark)) return false;
    this.#marks.remove(mark);
    return true;
  }

  #hasMarks(number: number): boolean {
    return this.#marksOf(number).next().done !== true;
  }

  #marksOf(number: number): Generator<string> {
    const prefix = markOf(number, "");
    return this.#marks.between(prefix, endOfPrefix(prefix));
  }
}

function markOf(number: number, key: string): string {
  return `${number}#${key}`;
}

/** The index keys in the header of an open entry; null if the entry does not exist. */
function keysIn({ row }: OpenEntry): ByteRange | null {
  return row && readRow(row.bytes, row.valueStart, row.end).keys;
}
