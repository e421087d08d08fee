import { present } from "../../kernel/invariant.ts";
import { isWellFormed } from "../../wire/utf8.ts";
import type { FailedEntry } from "../interface/background-work.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { CollectionRules } from "../storage/collection-rules.ts";
import type { LookedUp } from "../storage/lookups.ts";
import { jsonText } from "../values/canonical-json.ts";
import type { CheckedData } from "../values/checked-data.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { type Catalog, complete } from "./catalog.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { amountsOf, checkValue, convertEntry, indexKeysOf, storedData } from "./entry-functions.ts";
import { conversionFailed, indexKeyFailed } from "./errors.ts";
import { rowOf } from "./index-key.ts";
import { builtIndexes, isScanned, type Layout, type NextLayout } from "./layout.ts";
import { failedKeysOf, keysOf, type OrderedKeys, rowsOf } from "./ordered-keys.ts";
import { firstOf } from "./ranges.ts";
import {
  decodeEntry,
  type EntryWrite,
  encodeEntry,
  jsonOfGeneration,
  NO_KEYS,
  type StoredEntry,
} from "./stored-entry.ts";
import { givenKey } from "./typed-keys.ts";
import { UniqueIndexes } from "./unique-indexes.ts";

/** What the tables of one state share. */
export interface Storage {
  readonly changes: CollectionChanges;
  readonly catalog: Catalog;
  /** The invocation of the running command or query. */
  invocation: Invocation | undefined;
}

interface EncodedValue {
  readonly data: CheckedData;
  readonly json: Uint8Array;
}

/**
 * The stored entries of one collection, as JSON in the form of the running version. Every write keeps the
 * indexes up to date.
 */
export class Table {
  readonly name: string;
  rules: CollectionRules;
  readonly keys: OrderedKeys;
  /** The beginning of the names of the entries. */
  readonly prefix: string;
  readonly #storage: Storage;
  readonly #changes: CollectionChanges;
  readonly failedKeys: OrderedKeys;
  readonly unique: UniqueIndexes;
  /** One object for each index, so that an iteration notices changes. */
  readonly #rows = new Map<number, OrderedKeys>();

  constructor(name: string, rules: CollectionRules, storage: Storage) {
    if (/[:#]/.test(name) || !isWellFormed(name))
      throw new TypeError(`a collection cannot be called ${name}: leave out colons and number signs`);
    if (rules.mistake !== undefined) throw new TypeError(`the collection ${name}: ${rules.mistake}`);
    this.name = name;
    this.rules = rules;
    this.#storage = storage;
    this.#changes = storage.changes;
    this.unique = new UniqueIndexes(this, storage.changes);
    this.keys = keysOf(storage.changes, name);
    this.prefix = this.keys.prefix;
    this.failedKeys = failedKeysOf(storage.changes, name);
  }

  get layout(): Layout {
    return present(this.#storage.catalog.layoutOf(this.name), "a layout for each collection");
  }

  /** Whether a refusal leaves out the failed entry, which the caller may have no right to know. */
  get hidesFailures(): boolean {
    return this.#storage.invocation !== undefined;
  }

  /** Adds a key to one of a preparation's sets, unless it is there. */
  note(id: number, key: string): void {
    const keys = this.rows(id);
    if (!this.#changes.has(keys.prefix + key)) keys.add(key);
  }

  has(key: string, name: string = this.prefix + key): boolean {
    return this.#changes.has(name);
  }

  rows(id: number): OrderedKeys {
    const rows = this.#rows.get(id) ?? rowsOf(this.#changes, id);
    this.#rows.set(id, rows);
    return rows;
  }

  /**
   * The JSON of a value, as a view. An outdated entry is converted and stays stored as it is. Throws
   * {@link conversionFailed}.
   */
  read(key: string, name: string = this.prefix + key): Uint8Array | undefined {
    const bytes = this.#changes.bytes(name);
    if (bytes === undefined) return undefined;
    const layout = present(this.#storage.catalog.layoutForEntries(this.name), "a layout for each collection");
    return jsonOfGeneration(bytes, layout.generation) ?? this.#convert(layout, key, decodeEntry(bytes));
  }

  /**
   * Stores a value. Throws the schema's error, {@link indexKeyFailed} or `duplicateKey` before it changes
   * anything. The unique keys of a value that was changed in place are checked at the command's end.
   */
  write(key: string, value: EncodedValue, how: "new" | "replaced" | "in place", name: string): void {
    const isNew = how === "new";
    if (this.rules.schema) this.#isolated(() => checkValue(this.name, this.rules, key, value.data));
    const { layout } = this;
    this.#changes.checkWritable();
    const old = isNew ? undefined : this.#replacedEntry(layout, key);
    const next = this.#upToDate(layout, key, value);
    if (this.rules.unique.size > 0) this.unique.checkWrite(layout, { key, old, next }, how === "in place");
    this.#replace(layout, { key, old, next }, name);
    if (isNew) this.keys.noteChange(key, 1);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.keyType);
  }

  /** Deletes an entry, which must exist. */
  delete(key: string): void {
    const { layout } = this;
    this.#replace(layout, { key, old: this.#replacedEntry(layout, key), next: undefined });
    this.keys.noteChange(key, -1);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.keyType);
  }

  /** What an index, or the sums, would store of a value. Throws {@link indexKeyFailed}. */
  shownBy(lookedUp: LookedUp, key: string, data: CheckedData): string | undefined {
    const { layout } = this;
    if (lookedUp === null) return amountsOf(layout, this.rules, key, data);
    const indexes = layout.indexes.filter(({ name }) => name === lookedUp);
    const [indexKey] = this.#isolated(() =>
      indexKeysOf({ ...layout, indexes }, this.rules, key, data),
    ).values();
    return indexKey;
  }

  /** Whether the running pass has yet to bring this entry up to date. */
  isDue(layout: Layout, { generation, failure }: StoredEntry): boolean {
    return generation < layout.generation && failure?.[0] !== layout.pass;
  }

  /**
   * Converts and indexes an outdated entry, or marks the entry as failed. Returns the size of the JSON that
   * was written.
   */
  update(layout: Layout, key: string, entry: StoredEntry, onError?: (error: Error) => void): number {
    const updated = this.tryUpdate(layout, key, entry);
    if (!(updated instanceof Error)) {
      this.#replace(layout, { key, old: entry, next: updated });
      return updated.json.length;
    }
    if (entry.failure === undefined) {
      this.failedKeys.add(key);
      layout.failed += 1;
    }
    this.#changes.set(this.prefix + key, encodeEntry({ ...entry, failure: [layout.pass, updated.message] }));
    onError?.(updated);
    return entry.json.length;
  }

  /** The entry as it would be up to date, or the reason why a user's function fails for it. */
  tryUpdate(layout: Layout, key: string, entry: StoredEntry): StoredEntry | Error {
    try {
      const json = this.#convert(layout, key, entry);
      const next = this.#upToDate(layout, key, { json, data: storedData(json) });
      return this.unique.conflictOf(layout, { key, old: entry, next }) ?? next;
    } catch (error) {
      if (conversionFailed.is(error) || indexKeyFailed.is(error)) return error;
      throw error;
    }
  }

  /** The entries in the order of their keys, from `first` on. */
  *entriesFrom(first: string): Generator<[string, StoredEntry]> {
    for (const key of this.keys.between(first)) yield [key, this.entry(key)];
  }

  /** The first failed entries. */
  failures(count: number): FailedEntry[] {
    const keys = [...firstOf(this.failedKeys.between(""), count)];
    return keys.map((key) => ({
      key: this.rules.keyType ? jsonText(givenKey(this.rules, key)) : key,
      error: present(this.entry(key).failure, "a failure")[1],
    }));
  }

  entry(key: string): StoredEntry {
    return decodeEntry(present(this.#changes.bytes(this.prefix + key), "an entry for each key"));
  }

  /** The entry that a write replaces; undefined if nothing depends on that entry. */
  #replacedEntry({ indexes, sums, remaining, next }: Layout, key: string): StoredEntry | undefined {
    return indexes.length === 0 && sums === undefined && remaining === 0 && !next
      ? undefined
      : this.entry(key);
  }

  #convert(layout: Layout, key: string, entry: StoredEntry): Uint8Array {
    return this.#isolated(() => convertEntry(layout, this.rules, key, entry));
  }

  #upToDate(layout: Layout, key: string, value: EncodedValue): StoredEntry {
    const indexKeys =
      layout.indexes.length === 0
        ? NO_KEYS
        : this.#isolated(() => indexKeysOf(layout, this.rules, key, value.data));
    return {
      generation: layout.generation,
      indexKeys,
      failure: undefined,
      json: value.json,
      amounts: amountsOf(layout, this.rules, key, value.data),
    };
  }

  /**
   * Runs a user's functions as a background step does, so that their results do not depend on the running
   * command.
   */
  #isolated<Result>(run: () => Result): Result {
    const { invocation } = this.#storage;
    return invocation?.withoutAgreedValues === undefined ? run() : invocation.withoutAgreedValues(run);
  }

  #replace(layout: Layout, write: EntryWrite, name?: string): void {
    const { key, old } = write;
    this.store(layout, write, name);
    if (layout.next !== undefined) this.#noteWritten(layout.next, write);
    if (old !== undefined && old.generation < layout.generation) this.#onOutdatedReplaced(layout, key, old);
  }

  /** A command runs no code of the next version, so a step gives the entry its prepared rows again. */
  #noteWritten(next: NextLayout, { key, old }: EntryWrite): void {
    if (old === undefined || isScanned(next, key)) this.note(next.writtenId, key);
    if (!next.isSettled) return;
    next.isSettled = false;
    this.#storage.catalog.save();
  }

  /** Writes an entry and its rows, without any check. */
  store(layout: Layout, { key, old, next }: EntryWrite, name: string = this.prefix + key): void {
    this.#storage.catalog.saveFitted(layout);
    const amounts = next?.amounts ?? "";
    const hasOtherAmounts = amounts !== (old?.amounts ?? "");
    const indexes = layout.next ? [...layout.indexes, ...builtIndexes(layout)] : layout.indexes;
    for (const { id } of indexes) this.#replaceRow(id, { key, old, next }, hasOtherAmounts);
    if (next === undefined) this.#changes.delete(name);
    else this.#changes.set(name, encodeEntry(next));
    if (hasOtherAmounts) this.keys.noteChange(key, 0);
  }

  #replaceRow(id: number, { key, old, next }: EntryWrite, hasOtherAmounts: boolean): void {
    const from = old?.indexKeys.get(id);
    const to = next?.indexKeys.get(id);
    if (from === to && !hasOtherAmounts) return;
    countSize(SIZE_STEPS.keyCharacter * key.length);
    const rows = this.rows(id);
    const amounts = next?.amounts ?? "";
    if (from === to && to !== undefined) return rows.setAmounts(rowOf(to, key), amounts);
    if (from !== undefined) rows.remove(rowOf(from, key));
    if (to !== undefined) rows.add(rowOf(to, key), amounts);
  }

  #onOutdatedReplaced(layout: Layout, key: string, old: StoredEntry): void {
    this.#storage.catalog.save();
    if (old.failure !== undefined) {
      this.failedKeys.remove(key);
      layout.failed -= 1;
    }
    layout.remaining -= 1;
    if (layout.remaining === 0) complete(layout);
  }
}
