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
import { failedKeysOf, type KeySet, keysOf, rowsOf } from "./key-set.ts";
import { builtIndexes, isScanned, type Layout, type NextLayout } from "./layout.ts";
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
  /** The rule `preparedVersions`. */
  hidesFailures?: boolean;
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
  readonly keys: KeySet;
  readonly #hashedPrefix: string;
  readonly #storage: Storage;
  readonly #changes: CollectionChanges;
  readonly failedKeys: KeySet;
  readonly unique: UniqueIndexes;
  /** One object for each index, so that an iteration notices changes. */
  readonly #rows = new Map<number, KeySet>();

  constructor(name: string, rules: CollectionRules, storage: Storage) {
    if (/[:#]/.test(name) || !isWellFormed(name))
      throw new TypeError(`a collection cannot be called ${name}: leave out colons and number signs`);
    this.name = name;
    this.rules = rules;
    this.#hashedPrefix = `${name}:`;
    this.#storage = storage;
    this.#changes = storage.changes;
    this.unique = new UniqueIndexes(this, storage.changes);
    this.keys = keysOf(storage.changes, name, () => this.#layoutForEntries);
    this.failedKeys = failedKeysOf(storage.changes, name, () => this.layout);
  }

  /** Undefined if the collection is hashed, and has never had an index or a conversion. */
  get layout(): Layout | undefined {
    return this.#storage.catalog.layoutOf(this.name);
  }

  get #layoutForEntries(): Layout | undefined {
    return this.#storage.catalog.layoutForEntries(this.name);
  }

  /** The beginning of the names of the entries. During a move, an entry may still be stored under another name. */
  get prefix(): string {
    return this.#layoutForEntries?.isOrdered ? this.keys.ordered.prefix : this.#hashedPrefix;
  }

  /** The keys, the failed keys, and the rows of each index. */
  get sets(): KeySet[] {
    return [this.keys, this.failedKeys, ...(this.layout?.indexes ?? []).map(({ id }) => this.rows(id))];
  }

  /** Whether a refusal leaves out the failed entry, which the caller may have no right to know. */
  get hidesFailures(): boolean {
    const { hidesFailures, invocation } = this.#storage;
    return hidesFailures === true && invocation !== undefined && this.rules.table !== undefined;
  }

  /** Adds a key to one of a preparation's sets, unless it is there. */
  note(id: number, key: string): void {
    const keys = this.rows(id);
    if (!this.#changes.has(keys.ordered.prefix + key)) keys.add(key);
  }

  has(key: string, name: string = this.prefix + key): boolean {
    return this.#changes.has(this.#storedName(key, name));
  }

  rows(id: number): KeySet {
    const rows = this.#rows.get(id) ?? rowsOf(this.#changes, id, () => this.#layoutForEntries);
    this.#rows.set(id, rows);
    return rows;
  }

  /**
   * The JSON of a value, as a view. An outdated entry is converted and stays stored as it is. Throws
   * {@link conversionFailed}.
   */
  read(key: string, name: string = this.prefix + key): Uint8Array | undefined {
    const bytes = this.#changes.bytes(this.#storedName(key, name));
    const layout = this.#layoutForEntries;
    if (bytes === undefined || layout === undefined) return bytes;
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
    if (layout === undefined) this.#changes.set(name, value.json);
    else {
      this.#changes.checkWritable();
      const old = isNew ? undefined : this.#replacedEntry(layout, key);
      const next = this.#upToDate(layout, key, value);
      if (this.rules.table?.unique.size)
        this.unique.checkWrite(layout, { key, old, next }, how === "in place");
      this.#replace(layout, { key, old, next }, name);
    }
    if (isNew) this.keys.add(key);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.table?.keyType);
  }

  /** Deletes an entry, which must exist. */
  delete(key: string): void {
    const { layout } = this;
    if (layout === undefined) this.#changes.delete(this.prefix + key);
    else this.#replace(layout, { key, old: this.#replacedEntry(layout, key), next: undefined });
    this.keys.remove(key);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.table?.keyType);
  }

  /** What an index, or the sums, would store of a value. Throws {@link indexKeyFailed}. */
  shownBy(lookedUp: LookedUp, key: string, data: CheckedData): string | undefined {
    const layout = present(this.layout, "a layout for a collection with lookups");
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
    this.#changes.set(
      this.#storedName(key),
      encodeEntry({ ...entry, failure: [layout.pass, updated.message] }),
    );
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
      key: this.rules.table?.keyType ? jsonText(givenKey(this.rules, key)) : key,
      error: present(this.entry(key).failure, "a failure")[1],
    }));
  }

  entry(key: string): StoredEntry {
    return decodeEntry(present(this.#changes.bytes(this.#storedName(key)), "an entry for each key"));
  }

  #storedName(key: string, name: string = this.prefix + key): string {
    const isMoving = this.#layoutForEntries?.move !== undefined;
    return isMoving && this.keys.isHashed(key) ? this.#hashedPrefix + key : name;
  }

  /** The entry that a write replaces; undefined if nothing depends on that entry. */
  #replacedEntry(
    { isOrdered, indexes, sums, remaining, next }: Layout,
    key: string,
  ): StoredEntry | undefined {
    return isOrdered && indexes.length === 0 && sums === undefined && remaining === 0 && !next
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
  store(layout: Layout, { key, old, next }: EntryWrite, name?: string): void {
    this.#storage.catalog.saveFitted(layout);
    const amounts = next?.amounts ?? "";
    const hasOtherAmounts = amounts !== (old?.amounts ?? "");
    const indexes = layout.next ? [...layout.indexes, ...builtIndexes(layout)] : layout.indexes;
    for (const { id } of indexes) this.#replaceRow(id, { key, old, next }, hasOtherAmounts);
    if (next === undefined) this.#changes.delete(this.#storedName(key));
    else this.#changes.set(this.#storedName(key, name), encodeEntry(next));
    if (hasOtherAmounts) this.keys.setAmounts(key, amounts);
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
