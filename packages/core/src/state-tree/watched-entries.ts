import type { WriteWatcher } from "./entries.ts";
import type { EntryBytes, Position, SortedEntries } from "./sorted-entries.ts";
import type { Total } from "./totals.ts";
import { ORDERED_PART } from "./tree-content.ts";

interface Watched {
  readonly onWrite: WriteWatcher | null;
}

/** Sorted entries whose writes reach the watchers of a part and of {@link ORDERED_PART}. */
export class WatchedEntries implements SortedEntries {
  readonly entries: SortedEntries;
  readonly #part: Watched;
  readonly #ordered: Watched;

  constructor(entries: SortedEntries, part: Watched, ordered: Watched) {
    this.entries = entries;
    this.#part = part;
    this.#ordered = ordered;
  }

  find(bytes: Uint8Array, start: number, end: number): Position {
    return this.entries.find(bytes, start, end);
  }

  step(from: Position, reverse: boolean): Position | null {
    return this.entries.step(from, reverse);
  }

  put(entry: EntryBytes, at: Position): void {
    const { bytes, keyStart, valueStart, end } = entry;
    this.#watcherOf(entry)?.(bytes.subarray(keyStart + 1, valueStart), bytes.subarray(valueStart, end));
    this.entries.put(entry, at);
  }

  delete(entry: EntryBytes, at: Position): void {
    const watcher = this.#watcherOf(entry);
    if (watcher === null) return this.entries.delete(entry, at);
    // The key may lie in a page, and the watcher may write.
    const key = entry.bytes.slice(entry.keyStart, entry.valueStart);
    watcher(key.subarray(1), undefined);
    this.entries.delete({ bytes: key, keyStart: 0, valueStart: key.length, end: key.length }, at);
  }

  total(from: Uint8Array, to: Uint8Array, withSums: boolean): Total {
    return this.entries.total(from, to, withSums);
  }

  #watcherOf({ bytes, keyStart }: EntryBytes): WriteWatcher | null {
    return (bytes[keyStart] === ORDERED_PART ? this.#ordered : this.#part).onWrite;
  }
}
