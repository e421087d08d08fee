import { decodeJson, type Json, PlainDataError } from "./canonical-json.ts";
import type { OpenValues } from "./open-values.ts";

/** The map that stores the encoded entries of all collections, by entry name. */
export interface EntryMap {
  get(name: string): Uint8Array | undefined;
  put(name: string, value: Uint8Array): void;
  delete(name: string): void;
}

/**
 * The entries of all collections of a service, by entry name. A command's writes are buffered until the
 * command succeeds, so a command that throws changes nothing.
 */
export class CollectionChanges {
  readonly #saved: EntryMap;
  /** The buffered writes of the running command. Null marks a deletion. */
  readonly #changes = new Map<string, Uint8Array | null>();
  /**
   * The values that the running command may change in place; null outside a command, or if values are frozen.
   */
  open: OpenValues | null = null;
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
      for (const [name, value] of this.#changes) {
        if (value === null) this.#saved.delete(name);
        else this.#saved.put(name, value);
      }
      return result;
    } finally {
      this.#writable = false;
      this.open = null;
      this.#changes.clear();
    }
  }

  has(name: string): boolean {
    const changed = this.#changes.get(name);
    return changed === undefined ? this.#saved.get(name) !== undefined : changed !== null;
  }

  /** Decodes the value. Every call returns a new copy. */
  get(name: string): Json | undefined {
    const bytes = this.bytes(name);
    return bytes === undefined ? undefined : decodeJson(bytes);
  }

  /** The encoded value, as a view that must not be changed or kept. */
  bytes(name: string): Uint8Array | undefined {
    const changed = this.#changes.get(name);
    return changed === undefined ? this.#saved.get(name) : (changed ?? undefined);
  }

  /** Buffers a write. `bytes` must encode plain data, and is retained without copying. */
  set(name: string, bytes: Uint8Array): void {
    this.checkWritable();
    this.#changes.set(name, bytes);
  }

  delete(name: string): void {
    this.checkWritable();
    this.#changes.set(name, null);
  }

  checkWritable(): void {
    if (!this.#writable) throw new PlainDataError("a query does not change the state");
  }
}
