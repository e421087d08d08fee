import { present } from "../../../kernel/invariant.ts";
import type { EntryBytes } from "../../../state-tree/sorted-entries.ts";
import { textOfKey, writeKeyText } from "../../../state-tree/text-keys.ts";
import { areSameBytes, type ByteRange, NO_BYTES, rangeOf, sizeOf } from "../../../wire/byte-ranges.ts";
import { decodeRange } from "../../../wire/range-views.ts";
import type { CollectionRules } from "../../storage/collection-rules.ts";
import { type Json, parseStored } from "../../values/canonical-json.ts";
import { countSize, functionGuard } from "../../values/function-guard.ts";
import { WORK } from "../../values/work.ts";
import { PREFIXES } from "../changes.ts";
import { amountsOfValue, checkCopy, freeze, indexKeyOf } from "../entry-functions.ts";
import { boundedPartsOf } from "../index-key.ts";
import { partsBytesMax, writeParts } from "../key-bytes.ts";
import { encodeKeyList, holdsKeyList, replaceListedRows } from "../key-lists.ts";
import { builtIndexes, type IndexRecord, type Layout } from "../layout.ts";
import { COLLECTION_LIMITS } from "../limits.ts";
import {
  failureOf,
  findIndexKey,
  INDEX_KEY_OVERHEAD,
  indexKeysIn,
  JSON_BODY,
  keysOf,
  type RowHeader,
  readRow,
  writeIndexKey,
} from "../rows/row-header.ts";
import type { RowLayout } from "../rows/row-layout.ts";
import { entryOfRow } from "../rows/row-reader.ts";
import { declaredLayoutOf } from "../rows/schema-layout.ts";
import { layoutTextOf, SCALAR, widened } from "../rows/used-layout.ts";
import type { EntryWrite, IndexedEntry, StoredEntry } from "../stored-entry.ts";
import { type Storage, Table } from "../table.ts";
import type { KeySpace } from "./key-space.ts";
import type { OpenChanges } from "./open-changes.ts";
import type { OpenEntry } from "./open-entry.ts";
import { RowForms } from "./row-forms.ts";
import type { Snapshot } from "./snapshots.ts";

/** What the indexes have of a row. */
type Indexed = Pick<RowHeader, "keys" | "amounts">;

interface WriteFollower {
  /** Is called before an entry gets a row with these index keys or, for null, is deleted. */
  beforeWrite(collection: string, entry: OpenEntry, keys: ByteRange | null): void;
}

const NO_ROW: Indexed = { keys: NO_BYTES, amounts: NO_BYTES };
const NO_LAYOUTS: readonly string[] = [];

/** The rows of one collection. Every write keeps the indexes up to date, by the keys in the rows' headers. */
export class RowTable extends Table {
  declare readonly keys: KeySpace;
  readonly forms: RowForms;
  readonly #changes: OpenChanges;
  readonly #jobs: WriteFollower;
  readonly #indexes: KeySpace[] = [];
  /** A wider layout for the values that commands have stored as JSON since the last checkpoint. */
  #wanted: { readonly layout: RowLayout; readonly declared: RowLayout } | undefined = undefined;

  constructor(
    name: string,
    rules: CollectionRules,
    storage: Storage,
    { changes, jobs }: { changes: OpenChanges; jobs: WriteFollower },
  ) {
    super(name, rules, storage);
    this.#changes = changes;
    this.#jobs = jobs;
    this.forms = new RowForms(this, changes.memory);
  }

  get rowLayouts(): readonly string[] {
    return this.entryLayout.rowLayouts ?? NO_LAYOUTS;
  }

  override rows(id: number): KeySpace {
    this.#indexes[id] ??= this.#changes.keysWith(PREFIXES.ofIndex(id));
    return this.#indexes[id];
  }

  /** The parts of a row, counted as a read of its value. */
  readRow({ bytes, valueStart, end }: EntryBytes): RowHeader {
    const { work } = this.#changes;
    work.units += (end - valueStart) / WORK.decodedBytesPerUnit;
    if (work.usage !== undefined) work.usage.rowsRead += 1;
    return readRow(bytes, valueStart, end);
  }

  /** The JSON of an outdated entry in the running version. Throws `conversionFailed`. */
  converted(entry: OpenEntry, row: RowHeader): ByteRange {
    return rangeOf(this.convert(this.entryLayout, entry.text, this.#decode(row)));
  }

  #decode(row: RowHeader): StoredEntry {
    return entryOfRow(row, (number) => this.forms.compiled(number).layout);
  }

  override entry(key: string): StoredEntry {
    const { row } = this.keys.read(this.keys.entryOfText(key));
    return this.#decode(this.readRow(present(row, "an entry for each key")));
  }

  override indexed(key: string): IndexedEntry {
    const { row } = this.keys.read(this.keys.entryOfText(key));
    const { keys, amounts, body } = this.readRow(present(row, "an entry for each key"));
    return {
      indexKeys: indexKeysIn(keys),
      amounts: textOf(amounts) ?? "",
      bytes: sizeOf(keys) + sizeOf(body),
    };
  }

  override saveValue(key: string): void {
    this.#changes.values?.saveOne(this.keys.open(this.keys.entryOfText(key)));
  }

  /**
   * Stores a value. Throws the schema's error, `indexKeyFailed` or `duplicateKey` before it changes anything. The
   * unique keys of a value that was changed in place are checked at the command's end.
   */
  write(entry: OpenEntry, snapshot: Snapshot, isInPlace: boolean): void {
    this.#changes.checkWritable();
    const { rules } = this;
    const layout = this.entryLayout;
    const isPlain = rules.schema === undefined && layout.indexes.length === 0 && layout.sums === undefined;
    const value = isPlain ? null : snapshot.copy();
    const keys = isPlain ? NO_BYTES : this.isolated(() => this.#checkAndIndex(layout, entry, value));
    const amounts = layout.sums ? this.#bytesOf(amountsOfValue(layout, rules, entry, value)) : NO_BYTES;
    const { body } = snapshot;
    const next = {
      amounts,
      generation: layout.generation,
      keys,
      failure: NO_BYTES,
      layout: snapshot.layout,
      body,
    };
    if (snapshot.layout === JSON_BODY && rules.schema !== undefined) this.#noteUse(value);
    if (rules.unique.size > 0) this.#checkUnique(layout, entry, next, isInPlace);
    this.#replace(layout, entry, next);
  }

  /** Deletes an entry, which must exist. */
  delete(entry: OpenEntry): void {
    this.#replace(this.entryLayout, entry, null);
  }

  /** Runs the schema and the key functions on a copy of a value. Returns the keys of the row's header. */
  #checkAndIndex(layout: Layout, entry: OpenEntry, value: Json): ByteRange {
    const { name, rules } = this;
    checkCopy(name, rules, entry, value);
    if (layout.indexes.length === 0) return NO_BYTES;
    freeze(value);
    const hasLists = rules.severalKeys.size > 0;
    const keys = layout.indexes.map((index) => {
      const encode = hasLists && rules.severalKeys.has(index.name) ? this.#encodeKeyList : this.#encodeKey;
      return indexKeyOf(this, index.name, { key: entry, value }, encode);
    });
    const { memory } = this.#changes;
    let at = memory.reserve(keys.reduce((sum, key) => sum + (key ? INDEX_KEY_OVERHEAD + sizeOf(key) : 0), 0));
    for (let index = 0; index < keys.length; index += 1) {
      const key = keys[index];
      if (key !== undefined)
        at = writeIndexKey((layout.indexes[index] as IndexRecord).id, key, memory.bytes, at);
    }
    return memory.take(at);
  }

  readonly #encodeKey = (key: unknown): ByteRange => {
    const parts = boundedPartsOf(key);
    const { memory } = this.#changes;
    const start = memory.reserve(partsBytesMax(parts));
    return memory.take(writeParts(parts, memory.bytes, start));
  };

  readonly #encodeKeyList = (keys: unknown): ByteRange | undefined => {
    const list = encodeKeyList(keys);
    if (list === undefined) return undefined;
    const { memory } = this.#changes;
    const start = memory.reserve(3 * list.length);
    return memory.take(writeKeyText(list, memory.bytes, start));
  };

  #bytesOf(amounts: string): ByteRange {
    const { memory } = this.#changes;
    const start = memory.reserve(amounts.length);
    return memory.take(writeKeyText(amounts, memory.bytes, start));
  }

  /** A new key that no row of a complete index has needs no further check. */
  #checkUnique(layout: Layout, entry: OpenEntry, next: RowHeader, isDeferred: boolean): void {
    const old = headerOf(entry);
    const mayConflict = ({ id, isUnique, isComplete }: IndexRecord): boolean => {
      const key = isUnique && findIndexKey(next.keys, id);
      if (key === undefined || areSameKeys(key, findIndexKey(old?.keys ?? NO_BYTES, id))) return false;
      return (
        !isComplete || holdsKeyList(key) || this.rows(id).hasKeyAfter(this.rows(id).rowOf(key, NO_BYTES))
      );
    };
    if (!layout.indexes.some(mayConflict)) return;
    const write = { key: entry.text, old: old ? this.#decode(old) : undefined, next: this.#decode(next) };
    this.unique.checkWrite(layout, write, isDeferred);
  }

  #replace(layout: Layout, entry: OpenEntry, next: RowHeader | null): void {
    const isNeeded = layout.indexes.length > 0 || layout.remaining > 0 || layout.next !== undefined;
    const old = isNeeded ? headerOf(entry) : null;
    this.#storeRow(layout, entry, old, next);
    if (layout.next !== undefined || layout.remaining > 0)
      this.noteReplaced(
        layout,
        entry.text,
        old ? { generation: old.generation, hasFailed: sizeOf(old.failure) > 0 } : undefined,
      );
    this.#changes.observer?.wroteEntry?.(this.name, entry.text, this.rules.keyType);
  }

  override store(layout: Layout, { key, next }: EntryWrite): void {
    const entry = this.keys.open(this.keys.entryOfText(key));
    this.#storeRow(layout, entry, headerOf(entry), next === undefined ? null : this.#rowOf(layout, next));
  }

  protected override storeFailed(layout: Layout, key: string, entry: StoredEntry): void {
    this.store(layout, { key, old: entry, next: entry });
  }

  #rowOf(layout: Layout, { amounts = "", generation, indexKeys, failure, json }: StoredEntry): RowHeader {
    const isJson = this.rules.schema === undefined && this.rowLayouts.length === 0;
    const binary = isJson ? null : this.#binaryOf(layout, parseStored(decodeRange(json, 0, json.length)));
    return {
      amounts: this.#bytesOf(amounts),
      generation,
      keys: keysOf(indexKeys),
      failure: failureOf(failure),
      layout: binary?.layout ?? JSON_BODY,
      body: binary?.body ?? rangeOf(json),
    };
  }

  /** Writes an entry and its rows in the indexes, without any check. */
  #storeRow(layout: Layout, entry: OpenEntry, old: RowHeader | null, next: RowHeader | null): void {
    this.catalog.saveFitted(layout);
    this.#jobs.beforeWrite(this.name, entry, next?.keys ?? null);
    const from = old ?? NO_ROW;
    const to = next ?? NO_ROW;
    if (!(areSameBytes(from.keys, to.keys) && areSameBytes(from.amounts, to.amounts)))
      for (const { id } of layout.next ? [...layout.indexes, ...builtIndexes(layout)] : layout.indexes)
        this.#updateIndex(id, entry, from, to);
    if (next === null) this.keys.erase(entry);
    else this.keys.write(entry, next);
  }

  #updateIndex(id: number, entry: OpenEntry, from: Indexed, to: Indexed): void {
    const before = findIndexKey(from.keys, id);
    const after = findIndexKey(to.keys, id);
    const hasMoved = !areSameKeys(before, after);
    if (!hasMoved && areSameBytes(from.amounts, to.amounts)) return;
    const rows = this.rows(id);
    countSize(sizeOf(entry) / 2);
    if (holdsKeyList(before) || holdsKeyList(after)) {
      const amounts = textOf(to.amounts) ?? "";
      if (hasMoved)
        replaceListedRows(rows, { key: entry.text, from: textOf(before), to: textOf(after), amounts });
      return;
    }
    if (hasMoved && before !== undefined) rows.erase(rows.open(rows.rowOf(before, entry)));
    if (after !== undefined) rows.writeAmounts(rows.open(rows.rowOf(after, entry)), to.amounts);
  }

  /** Background work widens the layout at once, because it visits each row only once. */
  #binaryOf(layout: Layout, value: Json): Snapshot | null {
    const binary = this.forms.binaryOf(value);
    if (binary !== null) return binary;
    const declared = this.#declaredLayout();
    const wider = widened(this.#newestLayout, declared, value);
    if (wider === this.#newestLayout) return null;
    this.#addLayout(layout, layoutTextOf(wider, declared));
    return this.forms.binaryOf(value);
  }

  /**
   * The layout for a command's value is stored only at the next checkpoint. A replica replays the commands since its
   * checkpoint with a program that may have been edited, and a new schema must not change what those commands write.
   */
  #noteUse(value: Json): void {
    const declared = this.#declaredLayout();
    const known = (): RowLayout => this.#wanted?.layout ?? this.#newestLayout;
    if (widened(known(), declared, value) === known()) return;
    this.#changes.afterCommit(() => {
      this.#wanted = { layout: widened(known(), declared, value), declared };
    });
  }

  override takeWantedLayout(): (() => void) | undefined {
    const wanted = this.#wanted;
    this.#wanted = undefined;
    return wanted && (() => this.#addLayout(this.entryLayout, layoutTextOf(wanted.layout, wanted.declared)));
  }

  #addLayout(layout: Layout, text: string | null): void {
    const texts = this.rowLayouts;
    if (text === null || texts.at(-1) === text || texts.length >= COLLECTION_LIMITS.rowLayoutsMax) return;
    layout.rowLayouts = [...texts, text];
    this.catalog.saveFitted(layout);
    this.catalog.save();
  }

  get #newestLayout(): RowLayout {
    const { length } = this.rowLayouts;
    return length === 0 ? SCALAR : this.forms.compiled(length - 1).layout;
  }

  #declaredLayout(): RowLayout {
    const { schema } = this.rules;
    return schema === undefined
      ? SCALAR
      : this.isolated(() => functionGuard().pure(() => declaredLayoutOf(schema)));
  }
}

function headerOf({ row }: OpenEntry): RowHeader | null {
  return row && readRow(row.bytes, row.valueStart, row.end);
}

function textOf(range: ByteRange | undefined): string | undefined {
  return range && textOfKey(range.bytes, range.start, range.end);
}

function areSameKeys(one: ByteRange | undefined, other: ByteRange | undefined): boolean {
  return one === undefined || other === undefined ? one === other : areSameBytes(one, other);
}
