import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";
import type { IndexChange } from "../interface/background-work.ts";
import type { CollectionRules, LayoutRules } from "../storage/collection-rules.ts";
import { jsonText, parseStored } from "../values/canonical-json.ts";
import { CATALOG_NAME, type Changes, PREFIXES } from "./changes.ts";
import { refuseHashed } from "./hashed-remains.ts";
import { builtIndexes, type IndexRecord, type Layout, type NextLayout } from "./layout.ts";
import { describeKeyType } from "./typed-keys.ts";

interface CatalogRecord {
  readonly layouts: Layout[];
  /** The indexes whose rows are not deleted yet. */
  readonly dropped: { readonly collection: string; readonly name: string; readonly id: number }[];
  nextIndexId: number;
}

/** The upgrade that brings the declarations into force. */
export interface LayoutUpgrade {
  readonly version: string;
  readonly from: LayoutRules;
  /** Present after a preparation: the version for which the indexes and sums are built. */
  readonly preparedFor?: string | undefined;
}

/**
 * The stored record of generations, indexes and background work. Whenever the record is read from the state, it is
 * fitted to the declarations, so no lookup uses an index that the state lacks. The fitted record is stored with the
 * next write that depends on it.
 */
export class Catalog {
  readonly #changes: Changes;
  readonly #rules: LayoutRules;
  readonly #upgrade: LayoutUpgrade | undefined;
  #record: CatalogRecord = { layouts: [], dropped: [], nextIndexId: 1 };
  #layouts = new Map<string, Layout>();
  /** Whether the fitting has changed the record since it was last stored. */
  #isUnsaved = false;
  /**
   * The layouts of new collections without indexes. Each is stored with its collection's first write, so that
   * declaring a collection changes no digest.
   */
  readonly #unwritten = new Set<Layout | undefined>();
  /** The layouts in which the fitting has begun a generation. */
  readonly #renewed = new Set<Layout>();
  /** The layouts whose indexes and sums the upgrade has found prepared. */
  readonly foundPrepared: Map<Layout, NextLayout> = new Map();
  /** What the fitting has changed about stored data. */
  fitted: IndexChange[] = [];
  /**
   * The ids of the indexes that the fitting builds anew. Once the fitted record is stored, no index has such
   * an id.
   */
  staleIds: ReadonlySet<number> = new Set();
  /** Whether a job still needs the rows of an index. */
  isWalked: (id: number) => boolean = () => false;

  constructor(changes: Changes, rules: LayoutRules, upgrade?: LayoutUpgrade) {
    this.#changes = changes;
    this.#rules = rules;
    this.#upgrade = upgrade;
  }

  /** The layouts of the declared collections, sorted by name. */
  get layouts(): Layout[] {
    return this.#record.layouts.filter(({ name }) => this.#rules.has(name));
  }

  /** The collections that are being prepared for the next version. */
  get prepared(): [Layout, NextLayout][] {
    return this.#record.layouts.flatMap((layout) => (layout.next ? [[layout, layout.next]] : []));
  }

  get dropped(): CatalogRecord["dropped"] {
    return this.#record.dropped;
  }

  /** The first dropped index whose rows may be deleted. */
  get discardable(): CatalogRecord["dropped"][number] | undefined {
    return this.dropped.find(({ id }) => !this.isWalked(id));
  }

  get isEmpty(): boolean {
    return this.#layouts.size === 0;
  }

  /** Whether a background step has anything to do. Rewriting rows costs several times as much before their move. */
  hasWork(awaitsMove: boolean): boolean {
    return (
      this.discardable !== undefined ||
      this.layouts.some(
        ({ cursor, uncheckedFrom, rewriteFrom }) =>
          cursor !== null || uncheckedFrom !== undefined || (rewriteFrom !== undefined && !awaitsMove),
      )
    );
  }

  hasNewGeneration(layout: Layout): boolean {
    return this.#renewed.has(layout);
  }

  /** A query that gets a layout here depends on the whole catalog. */
  layoutOf(collection: string): Layout | undefined {
    this.#changes.observer?.read(CATALOG_NAME);
    return this.#layouts.get(collection);
  }

  /** As {@link layoutOf} without a recorded read, only to decode entries. A write of the catalog changes no value. */
  layoutForEntries(collection: string): Layout | undefined {
    return this.#layouts.get(collection);
  }

  /** Reads the record from the state, and fits it to the declarations. Throws for a hashed collection. */
  load(): void {
    const json = this.#changes.record(CATALOG_NAME);
    const stored = json && (parseStored(decodeUtf8(json)) as unknown as CatalogRecord);
    this.#record = stored ?? { layouts: [], dropped: [], nextIndexId: 1 };
    this.#layouts = new Map(this.#record.layouts.map((layout) => [layout.name, layout]));
    this.#isUnsaved = false;
    this.#renewed.clear();
    this.foundPrepared.clear();
    this.#unwritten.clear();
    this.fitted = [];
    for (const [name, rules] of [...this.#rules].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const wasUnsaved: boolean = this.#isUnsaved;
      const isNew = !this.#layouts.has(name);
      const layout = this.#layouts.get(name) ?? this.#addLayout(name);
      this.#fit(layout, rules, isNew);
      if (isNew && layout.indexes.length === 0) {
        this.#unwritten.add(layout);
        this.#isUnsaved = wasUnsaved;
      }
      this.#fitReversion(layout, rules);
    }
    this.#record.layouts.sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const layout of this.layouts) this.rebuild(layout, this.staleIds);
  }

  /** Drops those indexes of a collection that have one of the ids, and begins to build them anew. */
  rebuild(layout: Layout, ids: ReadonlySet<number>): void {
    const stale = layout.indexes.filter(({ id }) => ids.has(id));
    if (stale.length === 0) return;

    this.#isUnsaved = true;
    // A preparation may count on a stale index, and begins again.
    for (const each of this.prepared) this.abandon(...each);
    this.#dropIndexes(layout, stale);
    for (const { name } of stale) this.#addIndex(layout, name);
    this.#beginGeneration(layout);
    this.#beginPass(layout);
  }

  /** An id that no index has had. */
  takeId(): number {
    this.#record.nextIndexId += 1;
    return this.#record.nextIndexId - 1;
  }

  /** Replaces a collection's indexes and sums with the prepared ones. */
  adopt(layout: Layout, { indexes, fields, columns }: NextLayout): void {
    this.#isUnsaved = true;
    this.#dropIndexes(
      layout,
      layout.indexes.filter(({ id }) => !indexes.some((each) => each.id === id)),
    );
    layout.indexes = indexes;
    if (layout.sums || fields.length > 0) layout.sums = { fields, columns, isComplete: true };
    delete layout.next;
    delete layout.uncheckedFrom;
  }

  /** Drops what a preparation has stored for a collection. */
  abandon(layout: Layout, { writtenId, unfitId, columns }: NextLayout): void {
    this.#isUnsaved = true;
    const notes = [writtenId, unfitId].map((id) => ({ name: "", id, isComplete: false }));
    this.#dropIndexes(layout, [...builtIndexes(layout), ...notes]);
    // Entries keep the prepared amounts until they are written.
    if (columns.length > 0) layout.sums ??= { fields: [], isComplete: true };
    delete layout.next;
  }

  /**
   * Stores the record when the running command succeeds, with the changes that are made in place until then.
   */
  save(): void {
    this.#changes.saveRecordAtEnd(CATALOG_NAME, () => this.#text());
    this.#isUnsaved = false;
  }

  /** Stores the record if the fitting has changed it, or has added the layout of a collection that is written. */
  saveFitted(written?: Layout): void {
    if (this.#unwritten.delete(written) || this.#isUnsaved) this.save();
  }

  #text(): string {
    return jsonText({
      ...this.#record,
      layouts: this.#record.layouts.filter((each) => !this.#unwritten.has(each)),
    });
  }

  #fit(layout: Layout, rules: CollectionRules, isNew: boolean): void {
    refuseHashed(this.#changes, layout);
    if (layout.isOrdered === undefined) this.#isUnsaved = true;
    layout.isOrdered = true;
    if (this.#changes.hasRowLayouts && layout.rowLayouts === undefined) this.#fitRows(layout, isNew);
    this.#fitKeyType(layout, rules);
    if (layout.next && this.#upgrade?.preparedFor !== undefined)
      this.#fitPrepared(layout, layout.next, this.#upgrade);
    else this.#fitUnprepared(layout, rules, !isNew);
  }

  #fitRows(layout: Layout, isNew: boolean): void {
    this.#isUnsaved = true;
    layout.rowLayouts = [];
    if (!isNew) layout.rewriteFrom = "";
  }

  /** The prepared keys and amounts are those of the converted entries, so they hold during the conversion. */
  #fitPrepared(layout: Layout, next: NextLayout, { version, preparedFor }: LayoutUpgrade): void {
    this.foundPrepared.set(layout, next);
    if (version === preparedFor) this.adopt(layout, next);
    const conversion = this.#rules.get(layout.name)?.conversions.get(version);
    if (conversion === undefined) return;
    this.#isUnsaved = true;
    if (conversion.convert !== undefined) this.#beginGeneration(layout);
    this.#beginPass(layout, version);
  }

  #fitUnprepared(layout: Layout, rules: CollectionRules, isKnown: boolean): void {
    const { name } = layout;
    const conversion = this.#upgrade && rules.conversions.get(this.#upgrade.version);
    const converts = conversion?.convert !== undefined;
    const hasNewSums = fitSums(layout, rules, converts);
    const changes = this.#fitIndexes(layout, rules, converts);
    if (hasNewSums) changes.push({ collection: name, index: "", kind: "summed" });
    if (changes.length === 0 && conversion === undefined) return;

    this.#isUnsaved = true;
    if (converts || hasNewSums || changes.some(({ kind }) => kind === "added")) this.#beginGeneration(layout);
    // A new cluster stores no record before its first write, so an empty collection's indexes seem new.
    if (isKnown || layout.total > 0) this.fitted.push(...changes);
    this.#beginPass(layout, conversion && this.#upgrade?.version);
  }

  #fitKeyType(layout: Layout, { keyType }: CollectionRules): void {
    const stored = layout.keyType ?? describeKeyType();
    const declared = describeKeyType(keyType);
    if (stored === declared) return;
    if (this.#sizeOf(layout) > 0)
      throw new ConfigurationError(
        `each key stored in ${layout.name} is ${stored}, and the program declares ${declared}: ` +
          "keep the type of the keys, or declare a second collection and move the entries there",
      );
    layout.keyType = declared;
    this.#isUnsaved = true;
  }

  #sizeOf(layout: Layout): number {
    return this.#changes.keysWith(PREFIXES.ofEntries(layout.name)).size;
  }

  /** `version` is that of the conversion which the pass adds, if it adds one. */
  #beginPass(layout: Layout, version?: string): void {
    if (layout.remaining === 0) return complete(layout);
    if (version !== undefined) layout.conversions.push({ generation: layout.generation, version });
    // The new pass also tries the failed entries again.
    layout.pass += 1;
    layout.cursor = {};
  }

  #fitReversion(layout: Layout, { reversion }: CollectionRules): void {
    if (reversion === undefined || reversion.version !== this.#upgrade?.version) return;
    const { version, undoes } = reversion;
    if (undoes === null || !layout.conversions.some((each) => each.version === undoes)) return;

    this.#isUnsaved = true;
    layout.conversions.push({ generation: layout.generation, version, undoes });
    layout.pass += 1;
    layout.cursor = {};
  }

  /**
   * A key function cannot be compared with another, so an upgrade keeps an index only if both versions
   * declare the same object.
   */
  #fitIndexes(layout: Layout, rules: CollectionRules, converts: boolean): IndexChange[] {
    const { indexes, unique, severalKeys } = rules;
    const before = this.#upgrade?.from.get(layout.name) ?? rules;
    const isKept = ({ name, isUnique }: IndexRecord): boolean =>
      !converts &&
      !isUnique === !unique.has(name) &&
      indexes.has(name) &&
      indexes.get(name) === before.indexes.get(name) &&
      severalKeys.has(name) === before.severalKeys.has(name);
    const dropped = layout.indexes.filter((index) => !isKept(index));
    this.#dropIndexes(layout, dropped);
    const added = [...indexes.keys()].filter((name) => !layout.indexes.some((index) => index.name === name));
    for (const name of added) this.#addIndex(layout, name);
    return [
      ...dropped.map(({ name }) => ({ collection: layout.name, index: name, kind: "removed" as const })),
      ...added.map((index) => ({ collection: layout.name, index, kind: "added" as const })),
    ];
  }

  #dropIndexes(layout: Layout, dropped: readonly IndexRecord[]): void {
    this.#record.dropped.push(...dropped.map(({ name, id }) => ({ collection: layout.name, name, id })));
    layout.indexes = layout.indexes.filter((index) => !dropped.includes(index));
  }

  #addIndex(layout: Layout, name: string): void {
    const isUnique = this.#rules.get(layout.name)?.unique.has(name);
    layout.indexes.push({
      name,
      id: this.takeId(),
      isComplete: false,
      ...(isUnique && { isUnique }),
    });
  }

  #beginGeneration(layout: Layout): void {
    layout.total = this.#sizeOf(layout);
    layout.remaining = layout.total;
    layout.generation += Number(layout.total > 0);
    this.#renewed.add(layout);
  }

  #addLayout(name: string): Layout {
    const counts = { generation: 0, total: 0, remaining: 0, failed: 0, pass: 0 };
    const layout: Layout = { name, ...counts, conversions: [], indexes: [], cursor: null };
    this.#record.layouts.push(layout);
    this.#layouts.set(name, layout);
    return layout;
  }
}

/** Records that a collection has no outdated entry. */
export function complete(layout: Layout): void {
  layout.conversions = [];
  for (const index of layout.indexes) index.isComplete = true;
  if (layout.sums !== undefined) layout.sums.isComplete = true;
}

/** Returns whether the entries need other amounts. */
function fitSums(layout: Layout, { sums: fields }: CollectionRules, converts: boolean): boolean {
  if (jsonText(fields) === jsonText(layout.sums?.fields ?? []) && !(converts && fields.length > 0))
    return false;
  layout.sums = { fields, isComplete: false };
  return true;
}
