// The names of the entries that collections store. A collection's name has no colon and no number sign.
//   an entry         NAME:KEY
//   a failed key     NAME#!KEY
//   an index's row   ##ID#ROW
//   a job's mark     ##marks#JOB#KEY
//   the catalog      ##, which is a record, and not among the ordered names
//   jobs             ##jobs, ##finished jobs and ##job JOB, which are records too
import type { Total } from "../../state-tree/totals.ts";
import type { EntryWatcher, StateObserver } from "../interface/state-observer.ts";
import type { LookedUp } from "../storage/lookups.ts";
import { PlainDataError } from "../values/data-errors.ts";
import type { WorkMeter } from "../values/work.ts";

export const CATALOG_NAME = "##";

/**
 * The keys of a collection, its failed keys, or the rows of an index, as background work and cursors name them: as
 * texts. The running command's writes are included.
 */
export interface KeySet {
  readonly size: number;
  has(key: string): boolean;
  /** Adds a key whose value has only amounts, or nothing. The key must not be in the set yet. */
  add(key: string, amounts?: string): void;
  /** Removes a key, which must be in the set. */
  remove(key: string): void;
  /** Without `withSums`, only the count need be right. */
  total(from: string, to: string | undefined, withSums: boolean): Total;
  /** Yields the keys in `[from, to)`. Changes are visible for keys that the iteration has not reached yet. */
  between(from: string, to?: string, reverse?: boolean): Generator<string>;
}

/**
 * The entries of all collections of a service. A command's writes are held back until the command succeeds, so a
 * command that throws changes nothing.
 */
export interface Changes {
  /** The meter of the running command or query. */
  work: WorkMeter;
  observer: StateObserver | undefined;
  /** Whether rows can be binary, as from feature level 10 on. */
  readonly hasRowLayouts: boolean;
  /** All names that begin with a prefix. */
  keysWith(prefix: string): KeySet;
  /**
   * Runs a function that may write, and applies its writes unless it throws. With `isStrict`, its values are frozen
   * afterwards, and its `Lookups` are bounded.
   */
  change<Result>(run: () => Result, isStrict: boolean): Result;
  read<Result>(run: () => Result): Result;
  /** Writes all objects that the running command has changed in place. Throws if one is no longer a valid value. */
  saveValues(): void;
  /** As {@link saveValues}, for what a lookup in this collection must see. */
  saveForLookup(collection: string, lookedUp: LookedUp): void;
  /** Runs a check at the end of the running command, which fails if the check throws. */
  checkAtEnd(check: () => void): void;
  /** The names and stored values that the running command has set. */
  pendingWrites(): (string | Uint8Array)[];
  /** A record of the engine, as a view that must not be changed or kept. */
  record(name: string): Uint8Array | undefined;
  /** Sets a record or, for null, deletes it. */
  setRecord(name: string, text: string | null): void;
  /** Has a record stored when the running command succeeds, with the text that it has then. */
  saveRecordAtEnd(name: string, textOf: () => string): void;
}

/** Are told of each write. The set outlasts a change of the feature level. */
export type Watchers = ReadonlySet<EntryWatcher>;

export const PREFIXES = {
  ofEntries: (collection: string): string => `${collection}:`,
  ofFailedKeys: (collection: string): string => `${collection}#!`,
  ofIndex: (id: number): string => `${CATALOG_NAME}${id}#`,
  ofMarks: `${CATALOG_NAME}marks#` as string,
} as const;

/** The lowest text above all that begin with one of the {@link PREFIXES}. */
export function endOfPrefix(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

export function writeInQueryError(): Error {
  return new PlainDataError("a query does not change the state");
}
