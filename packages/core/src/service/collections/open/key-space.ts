import type { EntryBytes } from "../../../state-tree/sorted-entries.ts";
import { keyOfText, writeKeyText } from "../../../state-tree/text-keys.ts";
import { NO_SUMS, type Total } from "../../../state-tree/totals.ts";
import { type ByteRange, copyRange, NO_BYTES, rangeOf, sizeOf } from "../../../wire/byte-ranges.ts";
import { type StateObserver, seenDownTo, seenUpTo } from "../../interface/state-observer.ts";
import { ORDERED_MARK } from "../../storage/entry-map.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import { WORK, type WorkMeter } from "../../values/work.ts";
import { endOfPrefix, type KeySet, writeInQueryError } from "../changes.ts";
import { type KeyPart, PART_END, partsBytesMax, writeParts } from "../key-bytes.ts";
import { type RowHeader, rowBytesMax, writeRow } from "../rows/row-header.ts";
import type { CallMemory } from "./call-memory.ts";
import { type EntryStore, keyOfName, type StoredRange } from "./entry-store.ts";
import { hashOf, OpenEntry, type OpenEntryTable } from "./open-entry.ts";
import { RangeCursor } from "./range-cursor.ts";
import { WrittenEntries } from "./written-entries.ts";

/** No stored key is longer, so the rest of a longer text cannot change a search. */
const KEY_LENGTH_MAX = 8_192;
const FNV_OFFSET = 0x811c_9dc5 | 0;

/** What the key spaces of one state share. */
export interface RunningCall {
  readonly store: EntryStore;
  readonly memory: CallMemory;
  readonly work: WorkMeter;
  readonly observer: StateObserver | undefined;
  /** Null outside a command. */
  readonly open: OpenEntryTable | null;
  /** The spaces that have {@link KeySpace.writes}. */
  readonly written: KeySpace[];
}

/** The entries with one prefix, as the running call sees them: a collection, its failed keys, or an index. */
export class KeySpace implements KeySet {
  /** As the names of an `EntryMap` begin. */
  readonly prefix: string;
  readonly prefixBytes: number;
  readonly seed: number;
  writes: WrittenEntries | null = null;
  readonly #call: RunningCall;
  /** The prefix in the tree, and the lowest key above all that begin with it. */
  readonly #start: Uint8Array;
  readonly #end: Uint8Array;
  readonly #prefixRange: ByteRange;

  constructor(call: RunningCall, prefix: string) {
    this.#call = call;
    this.prefix = ORDERED_MARK + prefix;
    this.#start = keyOfName(this.prefix);
    this.#end = keyOfName(endOfPrefix(this.prefix));
    this.#prefixRange = rangeOf(this.#start);
    this.prefixBytes = this.#start.length;
    this.seed = hashOf(FNV_OFFSET, this.#start, 0, this.prefixBytes);
  }

  /** An entry that is not open yet, as are those of the next three methods. */
  entryOfText(key: string): OpenEntry {
    const kept = this.#shortened(key);
    const start = this.#beginKey(3 * kept.length);
    const entry = this.#endKey(start, writeKeyText(kept, this.#call.memory.bytes, start));
    entry.knownText = key;
    return entry;
  }

  /** A key that is only looked up, and a bound, can be as long as a request. */
  #shortened(text: string): string {
    if (text.length <= KEY_LENGTH_MAX) return text;
    this.#call.work.units += (text.length - KEY_LENGTH_MAX) / WORK.keyCharactersPerUnit;
    return text.slice(0, KEY_LENGTH_MAX);
  }

  entryOfParts(parts: readonly KeyPart[]): OpenEntry {
    const start = this.#beginKey(partsBytesMax(parts));
    return this.#endKey(start, writeParts(parts, this.#call.memory.bytes, start));
  }

  entryOfBytes(key: ByteRange): OpenEntry {
    const start = this.#beginKey(sizeOf(key));
    return this.#endKey(start, copyRange(key, this.#call.memory.bytes, start));
  }

  /** An index's row for an entry. With an empty `key`, the beginning of all rows with this key in the index. */
  rowOf(indexKey: ByteRange, key: ByteRange): OpenEntry {
    const start = this.#beginKey(sizeOf(indexKey) + 1 + sizeOf(key));
    const { bytes } = this.#call.memory;
    const at = copyRange(indexKey, bytes, start);
    bytes[at] = PART_END;
    return this.#endKey(start, copyRange(key, bytes, at + 1));
  }

  /** Writes the prefix, and returns the offset from which a key of this size has room. */
  #beginKey(size: number): number {
    const { memory } = this.#call;
    const at = memory.reserve(this.prefixBytes + size);
    return copyRange(this.#prefixRange, memory.bytes, at);
  }

  #endKey(start: number, end: number): OpenEntry {
    const { memory } = this.#call;
    memory.take(end);
    return new OpenEntry(this, memory.bytes, start, end);
  }

  /** The searched record of an entry. In a command, that is the same object each time. */
  open(given: OpenEntry): OpenEntry {
    const { open, store, observer } = this.#call;
    const entry = open === null ? given : open.intern(given);
    if (open === null) observer?.read(this.prefix + entry.text);
    entry.stored ??= store.find(entry.bytes, entry.start - this.prefixBytes, entry.end);
    return entry;
  }

  /** As {@link open}, counted as a read unless the command holds the entry's value. */
  read(given: OpenEntry): OpenEntry {
    const entry = this.open(given);
    if (entry.held !== null) return entry;
    const isFirstUse = entry === given && entry.written === null;
    this.#call.work.units += (isFirstUse ? WORK.read : 0) + sizeOf(given) / WORK.scannedBytesPerUnit;
    return entry;
  }

  /** Gives an open entry a row. */
  write(entry: OpenEntry, row: RowHeader): void {
    const valueStart = this.#copyKey(entry, rowBytesMax(row));
    this.#note(entry, valueStart, writeRow(row, this.#call.memory.bytes, valueStart), false);
  }

  /** Gives an open entry a value that has only amounts, or none. */
  writeAmounts(entry: OpenEntry, amounts: ByteRange): void {
    const valueStart = this.#copyKey(entry, sizeOf(amounts));
    this.#note(entry, valueStart, copyRange(amounts, this.#call.memory.bytes, valueStart), false);
  }

  erase(entry: OpenEntry): void {
    const end = this.#copyKey(entry, 0);
    this.#note(entry, end, end, true);
  }

  /** The tree takes a key and its value in one piece. A key that a range has given also lies in a page that may change. */
  #copyKey(entry: OpenEntry, valueBytes: number): number {
    const start = this.#beginKey(sizeOf(entry) + valueBytes);
    return copyRange(entry, this.#call.memory.bytes, start);
  }

  #note(entry: OpenEntry, valueStart: number, end: number, isDeleted: boolean): void {
    const { memory, work } = this.#call;
    const { bytes, start: keyStart } = memory.take(end);
    const written: EntryBytes = { bytes, keyStart, valueStart, end };
    this.#writesOfCommand().write(entry, written, isDeleted);
    work.units += WORK.write + (end - valueStart) / WORK.decodedBytesPerUnit;
  }

  #writesOfCommand(): WrittenEntries {
    if (this.writes !== null) return this.writes;
    if (this.#call.open === null) throw writeInQueryError();
    this.writes = new WrittenEntries();
    this.#call.written.push(this);
    return this.writes;
  }

  has(key: string): boolean {
    return this.read(this.entryOfText(key)).row !== null;
  }

  add(key: string, amounts = ""): void {
    const entry = this.open(this.entryOfText(key));
    this.writeAmounts(entry, amounts === "" ? NO_BYTES : rangeOf(keyOfText(amounts)));
  }

  remove(key: string): void {
    this.erase(this.open(this.entryOfText(key)));
  }

  /** A command counts the stored entries once. */
  get size(): number {
    const { open, observer } = this.#call;
    observer?.readRange(this.prefix, "", undefined);
    if (open === null) return this.#storedTotal(this.#rangeOf("", undefined, false), false).count;
    const writes = this.#writesOfCommand();
    writes.storedCount ??= this.#storedTotal(this.#rangeOf("", undefined, false), false).count;
    return writes.storedCount + writes.added;
  }

  total(from: string, to: string | undefined, withSums: boolean): Total {
    if (to !== undefined && to <= from) return { count: 0, sums: NO_SUMS };
    if (from === "" && to === undefined && !withSums) return { count: this.size, sums: NO_SUMS };
    this.#call.observer?.readRange(this.prefix, from, to);
    const range = this.#rangeOf(from, to, false);
    const total = this.#storedTotal(range, withSums);
    const end = to === undefined ? undefined : this.#ownKey(range.to);
    this.#call.work.units += WORK.key * (this.writes?.addBetween(total, this.#ownKey(range.from), end) ?? 0);
    return total;
  }

  #storedTotal({ from, to }: StoredRange, withSums: boolean): Total {
    this.#call.work.units += WORK.total;
    return this.#call.store.total(from, to, withSums);
  }

  *between(from: string, to?: string, reverse = false): Generator<string> {
    for (const { text } of this.entriesBetween(from, to, reverse)) yield text;
  }

  /** As {@link between}. The entries need not be open. */
  *entriesBetween(from: string, to: string | undefined, reverse: boolean): Generator<OpenEntry> {
    const seen = this.#call.observer?.readRange(this.prefix, from, to);
    const noteSeen = reverse ? seenDownTo : seenUpTo;
    const cursor = new RangeCursor(this, this.#call, this.#rangeOf(from, to, reverse));
    for (let entry = cursor.next(); entry !== null; entry = cursor.next()) {
      if (seen !== undefined) noteSeen(seen, entry.text);
      yield entry;
    }
    if (seen !== undefined) Object.assign(seen, { from, to });
  }

  /** Whether a key begins with the bytes of this entry, which must end with {@link PART_END}. */
  hasKeyAfter({ bytes, start, end }: OpenEntry): boolean {
    const from = bytes.slice(start - this.prefixBytes, end);
    const to = from.slice();
    to[end - start + this.prefixBytes - 1] = PART_END + 1;
    return new RangeCursor(this, this.#call, { from, to, reverse: false }).next() !== null;
  }

  #rangeOf(from: string, to: string | undefined, reverse: boolean): StoredRange {
    const boundOf = (text: string): Uint8Array => {
      const kept = this.#shortened(text);
      this.#call.work.units += kept.length / WORK.scannedBytesPerUnit;
      return keyOfName(this.prefix + kept);
    };
    return {
      from: from === "" ? this.#start : boundOf(from),
      to: to === undefined ? this.#end : boundOf(to),
      reverse,
    };
  }

  #ownKey(key: Uint8Array): ByteRange {
    return { bytes: key, start: this.prefixBytes, end: key.length };
  }
}
freezeClass(KeySpace);
