import type { OrderedRange } from "../../../state-tree/entries.ts";
import type { Total } from "../../../state-tree/totals.ts";
import { Scratch } from "../../../wire/scratch.ts";
import { pooledUtf8 } from "../../../wire/utf8.ts";
import type { KeyRange, StateObserver } from "../../interface/state-observer.ts";
import { BufferedWrites } from "../../storage/buffered-writes.ts";
import { type EntryMap, isOrderedName } from "../../storage/entry-map.ts";
import type { LookedUp } from "../../storage/lookups.ts";
import { WORK, type WorkMeter } from "../../values/work.ts";
import { type Changes, type Watchers, writeInQueryError } from "../changes.ts";
import { OpenValues } from "./open-values.ts";
import { OrderedKeys } from "./ordered-keys.ts";

const VALUE = new Scratch(2_048);

/**
 * The entries of all collections of a service, by entry name. A command's writes are buffered until the
 * command succeeds, so a command that throws changes nothing. A read of a name is reported to the observer. A
 * read of a range counts as a read of the whole state, unless its caller passes the record that it has made.
 */
export class CollectionChanges implements Changes {
  readonly hasRowLayouts = false;
  /** The values that the running command may change in place; null outside a command. */
  open: OpenValues | null = null;
  /** The meter of the running command or query. */
  work: WorkMeter = { units: 0 };
  observer: StateObserver | undefined = undefined;
  readonly #watchers: Watchers;
  readonly #saved: EntryMap;
  /** The buffered writes of the running command, null outside a command. */
  #changes: BufferedWrites | null = null;
  /** The checks that the running command must pass when all its values are written. */
  #checks: (() => void)[] | undefined;
  /** The sizes that the running command has read, by the name of the set of keys. */
  #sizes: Map<string, number> | undefined;
  /** The records that the running command stores when it succeeds, by name. */
  #records: Map<string, () => string> | undefined;

  constructor(saved: EntryMap, watchers: Watchers = new Set()) {
    this.#saved = saved;
    this.#watchers = watchers;
  }

  keysWith(prefix: string): OrderedKeys {
    return new OrderedKeys(this, prefix);
  }

  read<Result>(run: () => Result): Result {
    return run();
  }

  saveValues(): void {
    this.open?.save();
  }

  saveForLookup(collection: string, lookedUp: LookedUp): void {
    this.open?.saveForLookup(collection, lookedUp);
  }

  pendingWrites(): (string | Uint8Array)[] {
    return [...this.checkWritable().writes].flatMap(([name, value]) => (value ? [name, value] : []));
  }

  setRecord(name: string, text: string | null): void {
    if (text === null) this.delete(name);
    else this.set(name, text);
  }

  /**
   * Runs a function that may write, and applies its writes. If the function throws, the writes are discarded.
   */
  change<Result>(run: () => Result, isStrict: boolean): Result {
    const open = new OpenValues(isStrict);
    this.#changes = new BufferedWrites(this.#saved);
    const changes = this.#changes.writes;
    this.open = open;
    let isSaved = false;
    try {
      const result = run();
      open.save();
      for (const check of this.#checks ?? []) check();
      this.#applyAll(changes);
      for (const [name, textOf] of this.#records ?? []) this.#saveRecord(name, textOf());
      isSaved = true;
      return result;
    } finally {
      this.#changes = null;
      this.#checks = undefined;
      this.#sizes = undefined;
      this.open = null;
      this.#records = undefined;
      open.end(isSaved);
    }
  }

  /**
   * The shape of the ordered tree depends on the order of its writes, so they are sorted: an edit that reorders a
   * command's lines must not change the digest.
   */
  #applyAll(changes: ReadonlyMap<string, Uint8Array | null>): void {
    for (const name of [...changes.keys()].sort()) this.#apply(name, changes.get(name) as Uint8Array | null);
  }

  #apply(name: string, value: Uint8Array | null): void {
    this.observer?.wrote(name);
    if (this.#watchers.size > 0)
      for (const watch of this.#watchers) watch(name, value, this.#saved.get(name, true));
    if (value === null) this.#saved.delete(name);
    else this.#saved.put(name, value);
  }

  has(name: string): boolean {
    this.observer?.read(name);
    this.#countKey(name);
    this.work.units += WORK.read;
    const changed = this.#changes?.writes.get(name);
    return changed === undefined ? this.#saved.get(name, true) !== undefined : changed !== null;
  }

  /** The encoded value, as a view that must not be changed, written or kept beyond the call. */
  bytes(name: string): Uint8Array | undefined {
    this.observer?.read(name);
    this.#countKey(name);
    const bytes = this.#find(name);
    this.work.units += WORK.read + (bytes?.length ?? 0) / WORK.decodedBytesPerUnit;
    if (bytes !== undefined && this.work.usage !== undefined) this.work.usage.rowsRead += 1;
    return bytes;
  }

  /** Buffers a write. Bytes are not copied. */
  set(name: string, value: string | Uint8Array): void {
    const bytes = typeof value === "string" ? pooledUtf8(value) : value;
    this.checkWritable().set(name, bytes);
    this.work.units += WORK.write + bytes.length / WORK.decodedBytesPerUnit;
  }

  delete(name: string): void {
    this.checkWritable().set(name, null);
    this.work.units += WORK.write;
  }

  /** As `EntryMap.names`, with the running command's writes. */
  names(range: OrderedRange<string>, recorded?: KeyRange): string[] {
    if (recorded === undefined) this.observer?.readAll();
    const names = (this.#changes ?? this.#saved).names(range);
    this.work.units += WORK.read + WORK.key * (this.#changes?.takeVisited() ?? names.length);
    this.#countKey(range.from);
    this.#countKey(range.to);
    for (const name of names) this.#countKey(name);
    return names;
  }

  /** As `EntryMap.readAhead`. It counts as no work. */
  readAhead(names: () => readonly string[]): void {
    this.#saved.readAhead?.(names);
  }

  /** As `EntryMap.total`, with the running command's writes. */
  total(from: string, to: string, withSums = false, recorded?: KeyRange): Total {
    if (recorded === undefined) this.observer?.readAll();
    const total = (this.#changes ?? this.#saved).total(from, to, withSums);
    this.work.units += WORK.total + WORK.key * (this.#changes?.takeVisited() ?? 0);
    for (const name of [from, to]) this.#countKey(name);
    return total;
  }

  /** The number of all names with a prefix. A command counts them once, and must then call {@link resize}. */
  size(prefix: string, end: string, recorded?: KeyRange): number {
    const size = this.#sizes?.get(prefix) ?? this.total(prefix, end, false, recorded).count;
    if (this.#changes !== null) this.#sizes = (this.#sizes ?? new Map()).set(prefix, size);
    return size;
  }

  resize(prefix: string, added: number): void {
    const size = this.#sizes?.get(prefix);
    if (size !== undefined) this.#sizes?.set(prefix, size + added);
  }

  /** Runs a check at the end of the running command, which fails if the check throws. */
  checkAtEnd(check: () => void): void {
    this.#checks ??= [];
    this.#checks.push(check);
  }

  /** As {@link bytes}, for a record of the engine. */
  record(name: string): Uint8Array | undefined {
    this.observer?.read(name);
    const bytes = this.#find(name);
    this.work.units += WORK.read + (bytes?.length ?? 0) / WORK.readBytesPerUnit;
    return bytes;
  }

  /** Has a record stored when the running command succeeds, with the text that it has then. */
  saveRecordAtEnd(name: string, textOf: () => string): void {
    this.checkWritable();
    this.#records = (this.#records ?? new Map()).set(name, textOf);
  }

  #saveRecord(name: string, text: string): void {
    const bytes = VALUE.encode(text);
    this.#saved.put(name, bytes);
    this.observer?.wrote(name);
    this.work.units += WORK.write + bytes.length / WORK.readBytesPerUnit;
  }

  /** Throws outside a command. Returns the command's writes. */
  checkWritable(): BufferedWrites {
    if (this.#changes === null) throw writeInQueryError();
    return this.#changes;
  }

  /** A key that is only looked up, and a bound, can be as long as a request. */
  #countKey(name: string): void {
    if (isOrderedName(name)) this.work.units += name.length / WORK.keyCharactersPerUnit;
  }

  #find(name: string): Uint8Array | undefined {
    return (this.#changes ?? this.#saved).get(name, true);
  }
}
