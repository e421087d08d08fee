import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { encodeJson, type Json, PlainDataError } from "./canonical-json.ts";
import { StateOutsideCommandError } from "./data-errors.ts";
import type { OpenValues } from "./open-values.ts";
import { WORK, type WorkMeter } from "./work.ts";

/** The map that stores the encoded entries of all collections, by entry name. */
export interface EntryMap {
  get(name: string): Uint8Array | undefined;
  put(name: string, value: Uint8Array): void;
  delete(name: string): void;
}

/** A record of the engine, such as a node of an index, which a command decodes once and changes in place. */
export interface DecodedRecord<Value> {
  readonly value: Value;
  /** The size of the value's encoding; null if that is not known. */
  bytes: number | null;
  /** Whether the record is encoded and written when the command succeeds. */
  isChanged: boolean;
}

/** A record as it is saved, with the size of its encoding. */
interface StoredRecord {
  readonly value: Json;
  readonly bytes: number;
}

/** About 16 MB of branches. */
const KEPT_RECORDS_MAX = 8_192;

/**
 * The entries of all collections of a service, by entry name. A command's writes are buffered until the
 * command succeeds, so a command that throws changes nothing.
 */
export class CollectionChanges {
  readonly #saved: EntryMap;
  /** The buffered writes of the running command. Null marks a deletion. */
  readonly #changes = new Map<string, Uint8Array | null>();
  readonly #records = new Map<string, DecodedRecord<unknown>>();
  /** The records that stay decoded between commands: the branches of indexes. */
  readonly #kept = new Map<string, StoredRecord>();
  /**
   * The values that the running command may change in place; null outside a command, or if values are frozen.
   */
  open: OpenValues | null = null;
  /** The meter of the running command or query. */
  work: WorkMeter = { units: 0 };
  #writable = false;

  constructor(saved: EntryMap) {
    this.#saved = saved;
  }

  /**
   * Runs a function that may write, and applies its writes. If the function throws, the writes are discarded.
   */
  change<Result>(run: () => Result, open: OpenValues | null): Result {
    this.#writable = true;
    this.open = open;
    try {
      const result = run();
      open?.save();
      if (open?.changedLate && [...open.changedLate].some((name) => !this.#changes.has(name)))
        throw new StateOutsideCommandError();
      this.#commit();
      return result;
    } catch (error) {
      // The command may have changed these records in place.
      for (const name of this.#records.keys()) this.#kept.delete(name);
      throw error;
    } finally {
      this.#writable = false;
      this.open = null;
      open?.end();
      this.#changes.clear();
      if (this.#records.size > 0) this.#records.clear();
    }
  }

  #commit(): void {
    for (const [name, { value, isChanged }] of this.#records)
      if (isChanged) this.set(name, encodeRecord(value));
    for (const [name, value] of this.#changes) {
      this.#kept.delete(name);
      if (value === null) this.#saved.delete(name);
      else this.#saved.put(name, value);
    }
  }

  has(name: string): boolean {
    this.work.units += WORK.read;
    const changed = this.#changes.get(name);
    return changed === undefined ? this.#saved.get(name) !== undefined : changed !== null;
  }

  /** The value of a record, which the caller must not change. */
  read(name: string, isKept = false): Json | undefined {
    const record = this.#records.get(name);
    if (record !== undefined) return record.value as Json;
    return this.#load(name, isKept)?.value;
  }

  /**
   * A record that stays decoded until the running command ends. Its value is `absent` if it is not stored.
   */
  record<Value>(name: string, absent: Value, isKept = false): DecodedRecord<Value> {
    this.checkWritable();
    let record = this.#records.get(name);
    if (record === undefined) {
      const stored = this.#load(name, isKept);
      record = { value: stored?.value ?? absent, bytes: stored?.bytes ?? null, isChanged: false };
      this.#records.set(name, record);
    }
    return record as DecodedRecord<Value>;
  }

  /** Forgets the kept records. To be called when the saved entries were replaced. */
  forget(): void {
    this.#kept.clear();
  }

  /** A kept record counts as the same work as a stored one, because replicas keep different records. */
  #load(name: string, isKept: boolean): StoredRecord | undefined {
    const kept = isKept ? this.#kept.get(name) : undefined;
    if (kept !== undefined) {
      this.work.units += WORK.read + kept.bytes / WORK.decodedBytesPerUnit;
      return kept;
    }
    const bytes = this.bytes(name);
    if (bytes === undefined) return undefined;
    const stored = { value: decodeRecord(bytes), bytes: bytes.length };
    if (isKept && this.#kept.size >= KEPT_RECORDS_MAX) this.#kept.clear();
    if (isKept) this.#kept.set(name, stored);
    return stored;
  }

  /** Replaces a record. The value is encoded when the command succeeds, so later changes in place count. */
  write(name: string, value: object): void {
    this.checkWritable();
    this.#records.set(name, { value, bytes: null, isChanged: true });
  }

  /** The encoded value, as a view that must not be changed or kept. */
  bytes(name: string): Uint8Array | undefined {
    const changed = this.#changes.get(name);
    const bytes = changed === undefined ? this.#saved.get(name) : (changed ?? undefined);
    this.work.units += WORK.read + (bytes?.length ?? 0) / WORK.decodedBytesPerUnit;
    return bytes;
  }

  /** Buffers a write. `bytes` must encode plain data, and is retained without copying. */
  set(name: string, bytes: Uint8Array): void {
    this.checkWritable();
    this.work.units += WORK.write + bytes.length / WORK.decodedBytesPerUnit;
    this.#changes.set(name, bytes);
  }

  delete(name: string): void {
    this.checkWritable();
    this.work.units += WORK.write;
    this.#changes.set(name, null);
    this.#records.delete(name);
    this.#kept.delete(name);
  }

  /** Notes a change to a value of an earlier command. The running command fails unless it writes that entry. */
  noteLateChange(name: string): void {
    if (this.open === null) throw new StateOutsideCommandError();
    this.open.changedLate ??= new Set();
    this.open.changedLate.add(name);
  }

  checkWritable(): void {
    if (!this.#writable) throw new PlainDataError("a query does not change the state");
  }
}

/** The nodes of indexes are lists of checked keys and of ids, for which JSON has only one spelling. */
function encodeRecord(value: unknown): Uint8Array {
  return Array.isArray(value) ? encodeUtf8(JSON.stringify(value)) : encodeJson(value);
}

/**
 * Decodes a record without the checks of `decodeJson`, which slow down indexes. `encodeJson` has checked
 * every stored record.
 */
function decodeRecord(bytes: Uint8Array): Json {
  return JSON.parse(decodeUtf8(bytes));
}
