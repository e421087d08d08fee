// The stored entries as a call finds them: in the state tree itself, or in a map that names them by texts.

import type { EntryBytes, Position, SortedEntries } from "../../../state-tree/sorted-entries.ts";
import { keyOfText, textOfKey } from "../../../state-tree/text-keys.ts";
import type { Total } from "../../../state-tree/totals.ts";
import { ORDERED_PART } from "../../../state-tree/tree-content.ts";
import { type ByteRange, rangeOf } from "../../../wire/byte-ranges.ts";
import { viewOfRange } from "../../../wire/range-views.ts";
import { type EntryMap, ORDERED_MARK } from "../../storage/entry-map.ts";

/** The keys from `from` up to, but not including, `to`, and the direction in which they are read. */
export interface StoredRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly reverse: boolean;
}

/** As {@link SortedEntries}, whose keys and positions it has. A position of a range may lack its value. */
export interface EntryStore extends Pick<SortedEntries, "find" | "put" | "delete" | "total"> {
  /** The entry with which a range would begin. It may lie beyond the range's other end, and so may the next ones. */
  first(range: StoredRange): Position | null;
  next(at: Position, range: StoredRange): Position | null;
  /** Whether the positions of ranges have their values. */
  readonly listsValues: boolean;
}

export class TreeStore implements EntryStore {
  readonly listsValues = true;
  readonly tree: SortedEntries;

  constructor(tree: SortedEntries) {
    this.tree = tree;
  }

  find(bytes: Uint8Array, start: number, end: number): Position {
    return this.tree.find(bytes, start, end);
  }

  first({ from, to, reverse }: StoredRange): Position | null {
    const bound = reverse ? to : from;
    const at = this.tree.find(bound, 0, bound.length);
    return at.isFound && !reverse ? at : this.tree.step(at, reverse);
  }

  next(at: Position, { reverse }: StoredRange): Position | null {
    return this.tree.step(at, reverse);
  }

  put(entry: EntryBytes, at: Position): void {
    this.tree.put(entry, at);
  }

  delete(entry: EntryBytes, at: Position): void {
    this.tree.delete(entry, at);
  }

  total(from: Uint8Array, to: Uint8Array, withSums: boolean): Total {
    return this.tree.total(from, to, withSums);
  }
}

/** A range is read in batches. It reads few names at first, because many loops end early. */
const BATCH = { first: 4, growth: 3, most: 64 } as const;
const ABSENT: Position = { isFound: false, bytes: new Uint8Array(0), keyStart: 0, valueStart: 0, end: 0 };

interface ListedName extends Position {
  readonly names: readonly string[];
  readonly index: number;
  /** The range of which these are the last names, if they are. */
  readonly ends: StoredRange | null;
}

/**
 * For entries that are in memory, in a conversion or still in a tree of feature level 9. Its positions stay valid
 * through writes.
 */
export class NamedStore implements EntryStore {
  readonly listsValues = false;
  readonly #map: EntryMap;

  constructor(map: EntryMap) {
    this.#map = map;
  }

  find(key: Uint8Array, start: number, end: number): Position {
    const bytes = this.#map.get(nameOfKey({ bytes: key, start, end }), true);
    return bytes === undefined
      ? ABSENT
      : { isFound: true, bytes, keyStart: 0, valueStart: 0, end: bytes.length };
  }

  first(range: StoredRange): Position | null {
    return this.#list(range, undefined, BATCH.first);
  }

  next(at: Position, range: StoredRange): Position | null {
    const { names, index, ends } = at as ListedName;
    if (index + 1 < names.length) return listed(names, index + 1, ends);
    if (ends === range) return null;
    return this.#list(range, names[index], Math.min(BATCH.most, BATCH.growth * names.length));
  }

  #list(range: StoredRange, after: string | undefined, limit: number): ListedName | null {
    const { reverse } = range;
    const from = after === undefined || reverse ? nameOfKey(rangeOf(range.from)) : `${after}\0`;
    const to = after === undefined || !reverse ? nameOfKey(rangeOf(range.to)) : after;
    const names = from < to ? this.#map.names({ from, to, reverse, limit }) : [];
    return listed(names, 0, names.length < limit ? range : null);
  }

  put({ bytes, keyStart, valueStart, end }: EntryBytes): void {
    this.#map.put(
      nameOfKey({ bytes, start: keyStart, end: valueStart }),
      viewOfRange(bytes, valueStart, end),
    );
  }

  delete({ bytes, keyStart, valueStart }: EntryBytes): void {
    this.#map.delete(nameOfKey({ bytes, start: keyStart, end: valueStart }));
  }

  total(from: Uint8Array, to: Uint8Array, withSums: boolean): Total {
    return this.#map.total(nameOfKey(rangeOf(from)), nameOfKey(rangeOf(to)), withSums);
  }
}

function listed(names: readonly string[], index: number, ends: StoredRange | null): ListedName | null {
  const name = names[index];
  if (name === undefined) return null;
  const bytes = keyOfName(name);
  return {
    isFound: true,
    bytes,
    keyStart: 0,
    valueStart: bytes.length,
    end: bytes.length,
    names,
    index,
    ends,
  };
}

/** The key in the state tree for an ordered name, in memory of its own. */
export function keyOfName(name: string): Uint8Array {
  const key = keyOfText(name, ORDERED_MARK.length - 1).slice();
  key[0] = ORDERED_PART;
  return key;
}

function nameOfKey({ bytes, start, end }: ByteRange): string {
  return ORDERED_MARK + textOfKey(bytes, start + 1, end);
}
