import type { KeyType } from "./collection-types.ts";

/** The keys of an index from `from` up to, but not including, `to`. Without `to` the range has no end. */
export interface KeyRange {
  from: string;
  to: string | undefined;
}

/**
 * Is told which parts of a state are read and written, for shared results. A query's result can change only
 * after a write of a name that it has read, or of a key in a range that it has read. A write may be reported
 * although it is undone. Only some replicas have an observer, so it must not affect the service.
 *
 * The code that holds data reports its reads: what an accessor reaches counts as read whole, unless that
 * accessor records less (docs/design.md#live-queries).
 */
export interface StateObserver {
  read(name: string): void;
  /** The query has read something without a name, so its result can change with any write. */
  readAll(): void;
  wrote(name: string): void;
  /** The reader adjusts the returned range while it iterates. Undefined if no query is being recorded. */
  readRange(index: string, from: string, to: string | undefined): KeyRange | undefined;
  /** A key was added to an index, or removed from it. */
  wroteKey(index: string, key: string): void;
  /** A command has set or deleted an entry. `key` is the stored text of a key of this type. */
  wroteEntry?(collection: string, key: string, type: KeyType | undefined): void;
}

/**
 * Is told of each entry that a command saves or deletes, with its stored name and brief views of its bytes. As with
 * an observer, the write may still be undone, and the watcher must not affect the service.
 */
export type EntryWatcher = (name: string, after: Uint8Array | null, before: Uint8Array | undefined) => void;

/** Returns the key. A reader that stops at it does not depend on higher keys. */
export function seenUpTo(seen: KeyRange | undefined, key: string): string {
  if (seen !== undefined) seen.to = `${key}\0`;
  return key;
}

/** As {@link seenUpTo}, for a descending reader. */
export function seenDownTo(seen: KeyRange | undefined, key: string): string {
  if (seen !== undefined) seen.from = key;
  return key;
}
