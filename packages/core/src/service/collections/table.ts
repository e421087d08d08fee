import { present } from "../../kernel/invariant.ts";
import { isWellFormed } from "../../wire/utf8.ts";
import type { FailedEntry } from "../interface/background-work.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { CollectionRules } from "../storage/collection-rules.ts";
import type { LookedUp } from "../storage/lookups.ts";
import { type Json, jsonText } from "../values/canonical-json.ts";
import { type CheckedData, isSameData } from "../values/checked-data.ts";
import { type Catalog, complete } from "./catalog.ts";
import { type Changes, type KeySet, PREFIXES } from "./changes.ts";
import { amountsOf, convertEntry, indexKeysOf, readValue, storedData } from "./entry-functions.ts";
import { conversionFailed, indexKeyFailed } from "./errors.ts";
import { isScanned, type Layout, type NextLayout } from "./layout.ts";
import { firstOf, type RangeNames } from "./ranges.ts";
import { type EntryWrite, type IndexedEntry, NO_KEYS, type StoredEntry } from "./stored-entry.ts";
import { givenKey, shownKey } from "./typed-keys.ts";
import { UniqueIndexes } from "./unique-indexes.ts";

/** What the tables of one state share. */
export interface Storage {
  readonly changes: Changes;
  readonly catalog: Catalog;
  readonly rangeNames: RangeNames;
  /** The invocation of the running command or query. */
  invocation: Invocation | undefined;
}

/** What a write needs to know of the entry that it has replaced. */
interface Replaced {
  readonly generation: number;
  readonly hasFailed: boolean;
}

/**
 * The stored entries of one collection as conversions and index builds see them, by the texts of their keys. A
 * subclass stores the rows.
 */
export abstract class Table {
  readonly name: string;
  rules: CollectionRules;
  readonly keys: KeySet;
  readonly failedKeys: KeySet;
  readonly unique: UniqueIndexes;
  readonly rangeNames: RangeNames;
  protected readonly catalog: Catalog;
  readonly #storage: Storage;

  constructor(name: string, rules: CollectionRules, storage: Storage) {
    if (/[:#]/.test(name) || !isWellFormed(name))
      throw new TypeError(`a collection cannot be called ${name}: leave out colons and number signs`);
    if (rules.mistake !== undefined) throw new TypeError(`the collection ${name}: ${rules.mistake}`);
    this.name = name;
    this.rules = rules;
    this.#storage = storage;
    this.catalog = storage.catalog;
    this.rangeNames = storage.rangeNames;
    this.unique = new UniqueIndexes(this, storage.changes);
    this.keys = storage.changes.keysWith(PREFIXES.ofEntries(name));
    this.failedKeys = storage.changes.keysWith(PREFIXES.ofFailedKeys(name));
  }

  /** The rows of an index, or one of a preparation's sets. */
  abstract rows(id: number): KeySet;

  /** The key must have an entry. */
  abstract entry(key: string): StoredEntry;

  /** As {@link entry}, without the value. */
  indexed(key: string): IndexedEntry {
    const { indexKeys, amounts = "", json } = this.entry(key);
    return { indexKeys, amounts, bytes: json.length };
  }

  /** Writes an entry and its rows in the indexes, without any check. */
  abstract store(layout: Layout, write: EntryWrite): void;

  /** Writes an entry in which only the failure has changed. */
  protected abstract storeFailed(layout: Layout, key: string, entry: StoredEntry): void;

  /** Writes the object of one entry, if the running command holds that object and has changed it. */
  abstract saveValue(key: string): void;

  /** Returns the change of the state that adds a layout, if commands have stored values that the newest one lacks. */
  abstract takeWantedLayout(): (() => void) | undefined;

  get layout(): Layout {
    return present(this.catalog.layoutOf(this.name), "a layout for each collection");
  }

  /** As {@link layout}, only to read and write rows. A query that uses it does not depend on the catalog. */
  get entryLayout(): Layout {
    return present(this.catalog.layoutForEntries(this.name), "a layout for each collection");
  }

  /** Whether a refusal leaves out the failed entry, which the caller may have no right to know. */
  get hidesFailures(): boolean {
    return this.#storage.invocation !== undefined;
  }

  /** Adds a key to one of a preparation's sets, unless it is there. */
  note(id: number, key: string): void {
    const keys = this.rows(id);
    if (!keys.has(key)) keys.add(key);
  }

  has(key: string): boolean {
    return this.keys.has(key);
  }

  /** Throws `conversionFailed` unless the running version can read an entry. */
  checkReadable(key: string): void {
    this.convert(this.entryLayout, key, this.entry(key));
  }

  /** Throws if a value differs from its data `before` in a way that these lookups would have shown. */
  checkSkipped(key: string, value: Json, before: CheckedData, lookedUp: readonly LookedUp[]): void {
    const data = readValue(this, key, value);
    if (isSameData(data, before)) return;
    const missed = lookedUp.find(
      (each) => this.#shownBy(each, key, data) !== this.#shownBy(each, key, before),
    );
    if (missed === undefined) return;
    const reader = missed === null ? "a sum" : `a lookup in the index ${missed}`;
    throw new Error(
      `${reader} may have missed a change in place of the entry ${shownKey(this.rules, key)} of ${this.name}: ` +
        "in a command with this many lookups, get the entry again directly before the change",
    );
  }

  /** What an index, or the sums, would store of a value. Throws {@link indexKeyFailed}. */
  #shownBy(lookedUp: LookedUp, key: string, data: CheckedData): string | undefined {
    const { layout } = this;
    if (lookedUp === null) return amountsOf(layout, this.rules, key, data);
    const indexes = layout.indexes.filter(({ name }) => name === lookedUp);
    const [indexKey] = this.isolated(() =>
      indexKeysOf({ ...layout, indexes }, this.rules, key, data),
    ).values();
    return indexKey;
  }

  /** Whether the running pass has yet to bring this entry up to date. */
  isDue(layout: Layout, { generation, failure }: StoredEntry): boolean {
    return generation < layout.generation && failure?.[0] !== layout.pass;
  }

  /** Converts and indexes an outdated entry, or marks the entry as failed. Returns the entry with its new value. */
  update(layout: Layout, key: string, entry: StoredEntry, onError?: (error: Error) => void): StoredEntry {
    const updated = this.tryUpdate(layout, key, entry);
    if (!(updated instanceof Error)) {
      this.replace(layout, { key, old: entry, next: updated });
      return updated;
    }
    if (entry.failure === undefined) {
      this.failedKeys.add(key);
      layout.failed += 1;
    }
    this.storeFailed(layout, key, { ...entry, failure: [layout.pass, updated.message] });
    onError?.(updated);
    return entry;
  }

  /** The entry as it would be up to date, or the reason why a user's function fails for it. */
  tryUpdate(layout: Layout, key: string, entry: StoredEntry): StoredEntry | Error {
    try {
      const json = this.convert(layout, key, entry);
      const next = this.upToDate(layout, key, { json, data: storedData(json) });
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

  protected convert(layout: Layout, key: string, entry: StoredEntry): Uint8Array {
    return this.isolated(() => convertEntry(layout, this.rules, key, entry));
  }

  protected upToDate(
    layout: Layout,
    key: string,
    value: { data: CheckedData; json: Uint8Array },
  ): StoredEntry {
    const indexKeys =
      layout.indexes.length === 0
        ? NO_KEYS
        : this.isolated(() => indexKeysOf(layout, this.rules, key, value.data));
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
  protected isolated<Result>(run: () => Result): Result {
    const { invocation } = this.#storage;
    return invocation?.withoutAgreedValues === undefined ? run() : invocation.withoutAgreedValues(run);
  }

  protected replace(layout: Layout, write: EntryWrite): void {
    const { key, old } = write;
    this.store(layout, write);
    this.noteReplaced(
      layout,
      key,
      old && { generation: old.generation, hasFailed: old.failure !== undefined },
    );
  }

  /** Tells a preparation and the running conversion of a write. */
  protected noteReplaced(layout: Layout, key: string, old: Replaced | undefined): void {
    if (layout.next !== undefined) this.#noteWritten(layout.next, key, old);
    if (old !== undefined && old.generation < layout.generation) this.#onOutdatedReplaced(layout, key, old);
  }

  /** A command runs no code of the next version, so a step gives the entry its prepared rows again. */
  #noteWritten(next: NextLayout, key: string, old: Replaced | undefined): void {
    if (old === undefined || isScanned(next, key)) this.note(next.writtenId, key);
    if (!next.isSettled) return;
    next.isSettled = false;
    this.catalog.save();
  }

  #onOutdatedReplaced(layout: Layout, key: string, old: Replaced): void {
    this.catalog.save();
    if (old.hasFailed) {
      this.failedKeys.remove(key);
      layout.failed -= 1;
    }
    layout.remaining -= 1;
    if (layout.remaining === 0) complete(layout);
  }
}
