import { decodeUtf8 } from "../wire/utf8.ts";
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

/**
 * The entries of all collections of a service, by entry name. A command's writes are buffered until the
 * command succeeds, so a command that throws changes nothing.
 */
export class CollectionChanges {
  readonly #saved: EntryMap;
  /** The buffered writes of the running command. Null marks a deletion. */
  readonly #changes = new Map<string, Uint8Array | null>();
  readonly #records = new Map<string, DecodedRecord<unknown>>();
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
      for (const [name, { value, isChanged }] of this.#records)
        if (isChanged) this.set(name, encodeJson(value));
      for (const [name, value] of this.#changes) {
        if (value === null) this.#saved.delete(name);
        else this.#saved.put(name, value);
      }
      return result;
    } finally {
      this.#writable = false;
      this.open = null;
      open?.end();
      this.#changes.clear();
      if (this.#records.size > 0) this.#records.clear();
    }
  }

  has(name: string): boolean {
    this.work.units += WORK.read;
    const changed = this.#changes.get(name);
    return changed === undefined ? this.#saved.get(name) !== undefined : changed !== null;
  }

  /** The value of a record, which the caller must not change. */
  read(name: string): Json | undefined {
    const record = this.#records.get(name);
    if (record !== undefined) return record.value as Json;
    const bytes = this.bytes(name);
    return bytes === undefined ? undefined : decodeRecord(bytes);
  }

  /**
   * A record that stays decoded until the running command ends. Its value is `absent` if it is not stored.
   */
  record<Value>(name: string, absent: Value): DecodedRecord<Value> {
    this.checkWritable();
    let record = this.#records.get(name);
    if (record === undefined) {
      const bytes = this.bytes(name);
      record = {
        value: bytes ? decodeRecord(bytes) : absent,
        bytes: bytes?.length ?? null,
        isChanged: false,
      };
      this.#records.set(name, record);
    }
    return record as DecodedRecord<Value>;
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

/**
 * Decodes a record without the checks of `decodeJson`, which slow down indexes. `encodeJson` has checked
 * every stored record.
 */
function decodeRecord(bytes: Uint8Array): Json {
  return JSON.parse(decodeUtf8(bytes));
}
