import type { CollectionRules } from "../storage/collection-rules.ts";
import type { Changes, KeySet } from "./changes.ts";
import { duplicateKey, indexBuilding, indexIncomplete } from "./errors.ts";
import { decodeIndexKey, hasNull, keyInRow, rowOf } from "./index-key.ts";
import { isKeyList, keysOfEntry } from "./key-lists.ts";
import type { IndexRecord, Layout } from "./layout.ts";
import { firstOf, keysIn } from "./ranges.ts";
import type { EntryWrite, StoredEntry } from "./stored-entry.ts";
import { showKey, shownKey } from "./typed-keys.ts";

/** What the checks need of a `Table`. */
interface IndexedTable {
  readonly name: string;
  readonly rules: CollectionRules;
  rows(id: number): KeySet;
  saveValue(key: string): void;
  tryUpdate(layout: Layout, key: string, entry: StoredEntry): StoredEntry | Error;
}

/** Keeps two entries of a collection from having the same key in a unique index. */
export class UniqueIndexes {
  readonly #table: IndexedTable;
  readonly #changes: Changes;

  constructor(table: IndexedTable, changes: Changes) {
    this.#table = table;
    this.#changes = changes;
  }

  /**
   * Throws if a command may not make this write. With `isDeferred`, a duplicate only counts at the command's end,
   * because values that were changed in place are written in no particular order.
   */
  checkWrite(layout: Layout, write: EntryWrite, isDeferred: boolean): void {
    let kept: IndexRecord | undefined;
    for (const [index, indexKey] of newKeysOf(layout, write)) {
      if (!index.isComplete && index !== kept) this.#checkKept(layout, write, index);
      kept = index;
      const check = (holdersMax: number): void => {
        if (this.#holdersOf(index, indexKey).length > holdersMax) throw this.#refusal(index, indexKey);
      };
      const holders = this.#holdersOf(index, indexKey);
      if (holders.length === 0) continue;
      if (isDeferred) this.#changes.checkAtEnd(() => check(1));
      else {
        // The command may have given the other entry another key in place.
        for (const holder of holders) this.#table.saveValue(holder);
        check(0);
      }
    }
  }

  /** Why a background step cannot make this write; undefined if it can. */
  conflictOf(layout: Layout, write: EntryWrite): Error | undefined {
    const taken = newKeysOf(layout, write).find((each) => this.#holdersOf(...each).length > 0);
    if (taken === undefined) return undefined;
    const subject = `the entry ${shownKey(this.#table.rules, write.key)} cannot be indexed: `;
    return this.#refusal(...taken, subject);
  }

  /** The other entry that has a key which the write takes in one of these indexes. Not for callers' eyes. */
  holderOf(indexes: IndexRecord[], write: EntryWrite): { index: string; key: string } | undefined {
    for (const [index, indexKey] of newKeysOf({ indexes }, write)) {
      const [key] = this.#holdersOf(index, indexKey);
      if (key !== undefined) return { index: index.name, key };
    }
    return undefined;
  }

  /** An incomplete index lacks keys that are taken, so only a failed entry can get a new key. */
  #checkKept(layout: Layout, { key, old, next }: EntryWrite, { id, name }: IndexRecord): void {
    if (old?.failure !== undefined && layout.cursor === null) return;
    if (layout.cursor === null)
      throw indexIncomplete(
        { collection: layout.name, index: name },
        `the unique index ${name} of ${layout.name} cannot check a new key until all failed entries are repaired`,
      );
    const before = old && this.#table.tryUpdate(layout, key, old);
    if (!(before instanceof Error) && addedKeys(id, before, next).length === 0) return;
    throw indexBuilding(
      { collection: layout.name, index: name },
      `the unique index ${name} of ${layout.name} is being built, and cannot check a new key: try again later`,
    );
  }

  #holdersOf({ id }: IndexRecord, indexKey: string): string[] {
    return [...firstOf(keysIn(this.#table.rows(id), { prefix: rowOf(indexKey, "") }), 2)].map(keyInRow);
  }

  /** The message does not name the other entry, which the caller may have no right to know. */
  #refusal({ name: index }: IndexRecord, indexKey: string, subject = ""): Error {
    const { name: collection } = this.#table;
    const parts = decodeIndexKey(indexKey);
    const shown = showKey(parts.length === 1 ? parts[0] : parts);
    const message = `another entry of ${collection} has the key ${shown} in the unique index ${index}`;
    return duplicateKey({ collection, index }, subject + message);
  }
}

/** The keys in unique indexes that a write gives its entry. */
function newKeysOf({ indexes }: Pick<Layout, "indexes">, { old, next }: EntryWrite): [IndexRecord, string][] {
  return indexes.flatMap((index): [IndexRecord, string][] =>
    index.isUnique ? addedKeys(index.id, old, next).map((key) => [index, key]) : [],
  );
}

/** Leaves out the keys with a null, which may repeat. */
function addedKeys(id: number, old: StoredEntry | undefined, next: StoredEntry | undefined): string[] {
  const from = old?.indexKeys.get(id);
  const to = next?.indexKeys.get(id);
  if (to === undefined || to === from) return [];
  if (!(isKeyList(from) || isKeyList(to))) return hasNull(to) ? [] : [to];
  const before = new Set(keysOfEntry(from));
  return keysOfEntry(to).filter((key) => !(before.has(key) || hasNull(key)));
}
