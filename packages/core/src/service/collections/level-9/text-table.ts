import { present } from "../../../kernel/invariant.ts";
import type { CollectionRules } from "../../storage/collection-rules.ts";
import type { CheckedData } from "../../values/checked-data.ts";
import { countSize } from "../../values/function-guard.ts";
import { SIZE_STEPS } from "../../values/work.ts";
import { PREFIXES } from "../changes.ts";
import { checkValue } from "../entry-functions.ts";
import { rowOf } from "../index-key.ts";
import { isKeyList, replaceListedRows } from "../key-lists.ts";
import { builtIndexes, type Layout } from "../layout.ts";
import type { EntryWrite, StoredEntry } from "../stored-entry.ts";
import { type Storage, Table } from "../table.ts";
import type { CollectionChanges } from "./collection-changes.ts";
import type { OrderedKeys } from "./ordered-keys.ts";
import { decodeEntry, encodeEntry, jsonOfGeneration } from "./text-entry.ts";

interface EncodedValue {
  readonly data: CheckedData;
  readonly json: Uint8Array;
}

/** The entries of one collection as JSON. Every write keeps the indexes up to date. */
export class TextTable extends Table {
  declare readonly keys: OrderedKeys;
  /** The beginning of the names of the entries. */
  readonly prefix: string;
  readonly #changes: CollectionChanges;
  /** One object for each index, so that an iteration notices changes. */
  readonly #rows = new Map<number, OrderedKeys>();

  constructor(name: string, rules: CollectionRules, storage: Storage, changes: CollectionChanges) {
    super(name, rules, storage);
    this.#changes = changes;
    this.prefix = this.keys.prefix;
  }

  override rows(id: number): OrderedKeys {
    const rows = this.#rows.get(id) ?? this.#changes.keysWith(PREFIXES.ofIndex(id));
    this.#rows.set(id, rows);
    return rows;
  }

  override entry(key: string): StoredEntry {
    return decodeEntry(present(this.#changes.bytes(this.prefix + key), "an entry for each key"));
  }

  protected override storeFailed(_: Layout, key: string, entry: StoredEntry): void {
    this.#changes.set(this.prefix + key, encodeEntry(entry));
  }

  override saveValue(key: string): void {
    this.#changes.open?.saveOne(this.prefix + key);
  }

  /** These rows have no layout. */
  override takeWantedLayout(): undefined {
    return undefined;
  }

  /**
   * The JSON of a value, as a view. An outdated entry is converted and stays stored as it is. Throws
   * {@link conversionFailed}.
   */
  read(key: string, name: string = this.prefix + key): Uint8Array | undefined {
    const bytes = this.#changes.bytes(name);
    if (bytes === undefined) return undefined;
    const layout = this.entryLayout;
    return jsonOfGeneration(bytes, layout.generation) ?? this.convert(layout, key, decodeEntry(bytes));
  }

  /**
   * Stores a value. Throws the schema's error, {@link indexKeyFailed} or `duplicateKey` before it changes
   * anything. The unique keys of a value that was changed in place are checked at the command's end.
   */
  write(key: string, value: EncodedValue, how: "new" | "replaced" | "in place"): void {
    const isNew = how === "new";
    if (this.rules.schema) this.isolated(() => checkValue(this.name, this.rules, key, value.data));
    const { layout } = this;
    this.#changes.checkWritable();
    const old = isNew ? undefined : this.#replacedEntry(layout, key);
    const next = this.upToDate(layout, key, value);
    if (this.rules.unique.size > 0) this.unique.checkWrite(layout, { key, old, next }, how === "in place");
    this.replace(layout, { key, old, next });
    if (isNew) this.keys.noteChange(key, 1);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.keyType);
  }

  /** Deletes an entry, which must exist. */
  delete(key: string): void {
    const { layout } = this;
    this.replace(layout, { key, old: this.#replacedEntry(layout, key), next: undefined });
    this.keys.noteChange(key, -1);
    this.#changes.observer?.wroteEntry?.(this.name, key, this.rules.keyType);
  }

  /** The entry that a write replaces; undefined if nothing depends on that entry. */
  #replacedEntry({ indexes, sums, remaining, next }: Layout, key: string): StoredEntry | undefined {
    return indexes.length === 0 && sums === undefined && remaining === 0 && !next
      ? undefined
      : this.entry(key);
  }

  override store(layout: Layout, { key, old, next }: EntryWrite): void {
    const name = this.prefix + key;
    this.catalog.saveFitted(layout);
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
    // A preparation can build such an index for a version that comes into force with a raise.
    if (isKeyList(from) || isKeyList(to)) return replaceListedRows(rows, { key, from, to, amounts });
    if (from === to && to !== undefined) return rows.setAmounts(rowOf(to, key), amounts);
    if (from !== undefined) rows.remove(rowOf(from, key));
    if (to !== undefined) rows.add(rowOf(to, key), amounts);
  }
}
