import type { EntryBytes, Position } from "../../../state-tree/sorted-entries.ts";
import { amountsEndIn } from "../../../state-tree/totals.ts";
import { areSameBytes, type ByteRange, compareRanges } from "../../../wire/byte-ranges.ts";
import { viewOfRange } from "../../../wire/range-views.ts";
import { encodeUtf8 } from "../../../wire/utf8.ts";
import type { StateObserver } from "../../interface/state-observer.ts";
import type { EntryMap } from "../../storage/entry-map.ts";
import type { LookedUp } from "../../storage/lookups.ts";
import { WORK, type WorkMeter } from "../../values/work.ts";
import { type Changes, type Watchers, writeInQueryError } from "../changes.ts";
import { CallMemory } from "./call-memory.ts";
import { type EntryStore, NamedStore, TreeStore } from "./entry-store.ts";
import { HeldValues } from "./held-values.ts";
import { KeySpace, type RunningCall } from "./key-space.ts";
import { type OpenEntry, OpenEntryTable } from "./open-entry.ts";
import type { WrittenEntries } from "./written-entries.ts";

const { sort } = Array.prototype;

/**
 * Runs calls on the entries of all collections. A command keeps a record of each entry that it uses, and the state
 * changes only when the command has succeeded (docs/design.md#collections).
 */
export class OpenChanges implements Changes, RunningCall {
  readonly hasRowLayouts = true;
  work: WorkMeter = { units: 0 };
  observer: StateObserver | undefined = undefined;
  store: EntryStore;
  readonly memory: CallMemory = new CallMemory();
  open: OpenEntryTable | null = null;
  readonly written: KeySpace[] = [];
  /** Null outside a command. */
  values: HeldValues | null = null;
  readonly map: EntryMap;
  readonly #watchers: Watchers;
  readonly #spaces = new Map<string, KeySpace>();
  readonly #table = new OpenEntryTable();
  readonly #named: NamedStore;
  #tree: TreeStore | undefined = undefined;
  /** What the running command must pass when all its values are written, and what follows its commit. */
  #checks: (() => void)[] | undefined = undefined;
  #effects: (() => void)[] | undefined = undefined;
  /** The records that the running command stores when it succeeds, by name. */
  #records: Map<string, () => string | null> | undefined = undefined;

  constructor(map: EntryMap, watchers: Watchers = new Set()) {
    this.map = map;
    this.#watchers = watchers;
    this.#named = new NamedStore(map);
    this.store = this.#named;
  }

  keysWith(prefix: string): KeySpace {
    const space = this.#spaces.get(prefix) ?? new KeySpace(this, prefix);
    this.#spaces.set(prefix, space);
    return space;
  }

  read<Result>(run: () => Result): Result {
    if (this.open !== null) return run();
    const outer = this.store;
    this.store = this.#storeOfCall();
    try {
      return run();
    } finally {
      this.store = outer;
    }
  }

  change<Result>(run: () => Result, isStrict: boolean): Result {
    const values = new HeldValues(isStrict);
    this.memory.clear();
    this.store = this.#storeOfCall();
    this.open = this.#table;
    this.values = values;
    let isSaved = false;
    try {
      const result = run();
      this.#saveAndCheck(values);
      this.#commit();
      isSaved = true;
      return result;
    } finally {
      this.#end();
      values.end(isSaved);
    }
  }

  /**
   * For a command that runs several of a service's functions, after each. That function's changes are then checked as
   * at the end of a command, and the next function shares no object with it.
   */
  endFunction(): void {
    const values = this.checkWritable();
    this.#saveAndCheck(values);
    values.release();
  }

  #saveAndCheck(values: HeldValues): void {
    values.save();
    if (this.#checks !== undefined) for (const check of this.#checks) check();
    this.#checks = undefined;
  }

  /** Between calls, a view of the state reads by names, because it may iterate while the cache reuses memory. */
  #storeOfCall(): EntryStore {
    const sorted = this.map.sorted?.();
    if (sorted === undefined) return this.#named;
    if (this.#tree?.tree !== sorted) this.#tree = new TreeStore(sorted);
    return this.#tree;
  }

  #end(): void {
    const { written } = this;
    while (written.length > 0) (written.pop() as KeySpace).writes = null;
    this.#table.clear();
    this.store = this.#named;
    this.open = null;
    this.values = null;
    this.#checks = undefined;
    this.#effects = undefined;
    this.#records = undefined;
  }

  /**
   * The shape of the tree depends on the order of its writes, so they are sorted: an edit that reorders a command's
   * lines must not change the digest.
   */
  #commit(): void {
    const { written } = this;
    if (written.length > 1) sort.call(written, comparePrefixes);
    // Sorting and reporting read the pages as they were.
    for (const { writes } of written) this.#prepare(writes as WrittenEntries);
    for (const { writes } of written) this.#apply(writes as WrittenEntries);
    if (this.#records !== undefined)
      for (const [name, textOf] of this.#records) this.#saveRecord(name, textOf());
    if (this.#effects !== undefined) for (const effect of this.#effects) effect();
  }

  #prepare({ entries }: WrittenEntries): void {
    if (entries.length > 1) sort.call(entries, compareRanges);
    if (this.observer !== undefined || this.#watchers.size > 0)
      for (const entry of entries) this.#report(entry);
  }

  #apply({ entries }: WrittenEntries): void {
    for (const { written, stored, isDeleted } of entries) {
      if (!isDeleted) this.store.put(written as EntryBytes, stored as Position);
      else if ((stored as Position).isFound) this.store.delete(written as EntryBytes, stored as Position);
    }
  }

  #report({ space: { prefix }, text, row, stored }: OpenEntry): void {
    const before = stored?.isFound === true ? stored : null;
    this.observer?.wrote(prefix + text);
    if (row === null || before === null || !areSameBytes(amountsOf(row), amountsOf(before)))
      this.observer?.wroteKey(prefix, text);
    for (const watch of this.#watchers)
      watch(prefix + text, row && valueIn(row), before ? valueIn(before) : undefined);
  }

  saveValues(): void {
    this.values?.save();
  }

  saveForLookup(collection: string, lookedUp: LookedUp): void {
    this.values?.saveForLookup(collection, lookedUp);
  }

  checkAtEnd(check: () => void): void {
    this.#checks ??= [];
    this.#checks.push(check);
  }

  /** Runs a function when the running command has changed the state. */
  afterCommit(effect: () => void): void {
    this.#effects ??= [];
    this.#effects.push(effect);
  }

  /** Throws outside a command. */
  checkWritable(): HeldValues {
    if (this.values === null) throw writeInQueryError();
    return this.values;
  }

  pendingWrites(): (string | Uint8Array)[] {
    const entries = this.written.flatMap(({ writes }) => writes?.entries ?? []);
    return entries.flatMap(({ text, row }) => (row === null ? [] : [text, valueIn(row)]));
  }

  record(name: string): Uint8Array | undefined {
    this.observer?.read(name);
    const pending = this.#records?.get(name)?.();
    if (pending === null) return undefined;
    const bytes = pending === undefined ? this.map.get(name, true) : encodeUtf8(pending);
    this.work.units += WORK.read + (bytes?.length ?? 0) / WORK.readBytesPerUnit;
    return bytes;
  }

  setRecord(name: string, text: string | null): void {
    this.saveRecordAtEnd(name, () => text);
  }

  saveRecordAtEnd(name: string, textOf: () => string | null): void {
    this.checkWritable();
    this.#records = (this.#records ?? new Map()).set(name, textOf);
  }

  #saveRecord(name: string, text: string | null): void {
    if (text === null) this.map.delete(name);
    else this.map.put(name, encodeUtf8(text));
    this.observer?.wrote(name);
    this.work.units += WORK.write + (text?.length ?? 0) / WORK.readBytesPerUnit;
  }
}

function comparePrefixes(one: KeySpace, other: KeySpace): number {
  return one.prefix < other.prefix ? -1 : 1;
}

function valueIn({ bytes, valueStart, end }: EntryBytes): Uint8Array {
  return viewOfRange(bytes, valueStart, end);
}

function amountsOf({ bytes, valueStart, end }: EntryBytes): ByteRange {
  return { bytes, start: valueStart, end: amountsEndIn(bytes, valueStart, end) };
}
