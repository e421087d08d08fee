import { present } from "../../kernel/invariant.ts";
import { isWellFormed, pooledUtf8, utf8Length } from "../../wire/utf8.ts";
import type { FailedEntry } from "../interface/background-work.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { CollectionRules } from "../storage/collection-rules.ts";
import { type Catalog, complete, failedKeysOf, keysOf, type Layout, rowsOf } from "./catalog.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import { checkValue, convertEntry, indexKeysOf } from "./entry-functions.ts";
import { conversionFailed, indexKeyFailed } from "./errors.ts";
import type { KeyIndex } from "./index/key-index.ts";
import { rowOf } from "./index-key.ts";
import { firstOf } from "./ranges.ts";
import { decodeEntry, encodeEntry, jsonOfGeneration, type StoredEntry } from "./stored-entry.ts";

/** What the tables of one state share. */
export interface Storage {
  readonly changes: CollectionChanges;
  readonly catalog: Catalog;
  /** The invocation of the running command or query. */
  invocation: Invocation | undefined;
}

/**
 * The stored entries of one collection, as JSON in the form of the running version. Every write keeps the
 * indexes up to date.
 */
export class Table {
  readonly name: string;
  rules: CollectionRules;
  readonly keys: KeyIndex;
  /** The beginning of the names of the entries. */
  readonly prefix: string;
  readonly #storage: Storage;
  readonly #changes: CollectionChanges;
  readonly #failedKeys: KeyIndex;
  /** One object for each index, so that an iteration notices changes. */
  readonly #rows = new Map<number, KeyIndex>();

  constructor(name: string, rules: CollectionRules, storage: Storage) {
    if (/[:#]/.test(name) || !isWellFormed(name))
      throw new TypeError(`a collection cannot be called ${name}: leave out colons and number signs`);
    this.name = name;
    this.rules = rules;
    this.prefix = `${name}:`;
    this.#storage = storage;
    this.#changes = storage.changes;
    this.keys = keysOf(storage.changes, name);
    this.#failedKeys = failedKeysOf(storage.changes, name);
  }

  /** Undefined if the collection has never had an index or a conversion. */
  get layout(): Layout | undefined {
    return this.#storage.catalog.layoutOf(this.name);
  }

  rows(id: number): KeyIndex {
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
    const { layout } = this;
    if (bytes === undefined || layout === undefined) return bytes;
    return (
      jsonOfGeneration(bytes, layout.generation) ?? pooledUtf8(this.#convert(layout, key, decodeEntry(bytes)))
    );
  }

  /** Stores a value. Throws the schema's error or {@link indexKeyFailed} before it changes anything. */
  write(key: string, json: string, isNew: boolean, name: string): void {
    if (this.rules.schema) this.#isolated(() => checkValue(this.name, this.rules, key, json));
    const { layout } = this;
    if (layout === undefined) this.#changes.set(name, json);
    else {
      this.#changes.checkWritable();
      this.#replace(layout, key, isNew ? undefined : this.#entry(key), this.#upToDate(layout, key, json));
    }
    if (isNew) this.keys.add(key);
  }

  /** Deletes an entry, which must exist. */
  delete(key: string): void {
    const { layout } = this;
    if (layout === undefined) this.#changes.delete(this.prefix + key);
    else this.#replace(layout, key, this.#entry(key), undefined);
    this.keys.remove(key);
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
      this.#replace(layout, key, entry, updated);
      return utf8Length(updated.json);
    }
    if (entry.failure === undefined) {
      this.#failedKeys.add(key);
      layout.failed += 1;
    }
    this.#changes.set(this.prefix + key, encodeEntry({ ...entry, failure: [layout.pass, updated.message] }));
    onError?.(updated);
    return utf8Length(entry.json);
  }

  /** The entry as it would be up to date, or the reason why a user's function fails for it. */
  tryUpdate(layout: Layout, key: string, entry: StoredEntry): StoredEntry | Error {
    try {
      return this.#upToDate(layout, key, this.#convert(layout, key, entry));
    } catch (error) {
      if (conversionFailed.is(error) || indexKeyFailed.is(error)) return error;
      throw error;
    }
  }

  /** The entries in the order of their keys, from `first` on. */
  *entriesFrom(first: string): Generator<[string, StoredEntry]> {
    for (const key of this.keys.ascending(first)) yield [key, this.#entry(key)];
  }

  /** The first failed entries. */
  failures(count: number): FailedEntry[] {
    const keys = [...firstOf(this.#failedKeys.ascending(""), count)];
    return keys.map((key) => ({ key, error: present(this.#entry(key).failure, "a failure")[1] }));
  }

  #entry(key: string): StoredEntry {
    return decodeEntry(present(this.#changes.bytes(this.prefix + key), "an entry for each key"));
  }

  #convert(layout: Layout, key: string, entry: StoredEntry): string {
    return this.#isolated(() => convertEntry(layout, this.rules, key, entry));
  }

  #upToDate(layout: Layout, key: string, json: string): StoredEntry {
    const indexKeys = this.#isolated(() => indexKeysOf(layout, this.rules, key, json));
    return { generation: layout.generation, indexKeys, failure: undefined, json };
  }

  /**
   * Runs a user's functions as a background step does, so that their results do not depend on the running
   * command.
   */
  #isolated<Result>(run: () => Result): Result {
    const { invocation } = this.#storage;
    return invocation?.withoutAgreedValues === undefined ? run() : invocation.withoutAgreedValues(run);
  }

  #replace(layout: Layout, key: string, old: StoredEntry | undefined, next: StoredEntry | undefined): void {
    this.#storage.catalog.saveFitted();
    for (const { id } of layout.indexes) {
      const [from, to] = [old?.indexKeys.get(id), next?.indexKeys.get(id)];
      if (from === to) continue;
      if (from !== undefined) this.rows(id).remove(rowOf(from, key));
      if (to !== undefined) this.rows(id).add(rowOf(to, key));
    }
    if (next === undefined) this.#changes.delete(this.prefix + key);
    else this.#changes.set(this.prefix + key, encodeEntry(next));
    if (old !== undefined && old.generation < layout.generation) this.#onOutdatedReplaced(layout, key, old);
  }

  #onOutdatedReplaced(layout: Layout, key: string, old: StoredEntry): void {
    this.#storage.catalog.save();
    if (old.failure !== undefined) {
      this.#failedKeys.remove(key);
      layout.failed -= 1;
    }
    layout.remaining -= 1;
    if (layout.remaining === 0) complete(layout);
  }
}
