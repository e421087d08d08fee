import { decodeJson, type Json, PlainDataError } from "./canonical-json.ts";
import type { OpenValues } from "./open-values.ts";
import { PagedMap } from "./paged-map.ts";

/**
 * What the collections of a service hold, by name. A command's changes are put aside until it has succeeded: one that throws leaves
 * nothing behind.
 */
export class CollectionChanges {
  readonly saved: PagedMap = new PagedMap();
  /** Null for what is deleted. */
  readonly #changes = new Map<string, Uint8Array | null>();
  /** Null unless a command is running that may change values in place. */
  open: OpenValues | null = null;
  #writable = false;

  /** Runs what may change the collections. If it throws, they are as they were. */
  change<Result>(run: () => Result, open: OpenValues | null): Result {
    this.#writable = true;
    this.open = open;
    try {
      const result = run();
      open?.save();
      for (const [name, value] of this.#changes) {
        if (value === null) this.saved.delete(name);
        else this.saved.put(name, value);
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
    return changed === undefined ? this.saved.get(name) !== undefined : changed !== null;
  }

  /** New plain data, whoever set it. */
  get(name: string): Json | undefined {
    const bytes = this.bytes(name);
    return bytes === undefined ? undefined : decodeJson(bytes);
  }

  /** The encoded value, as a view that must not be changed or kept. */
  bytes(name: string): Uint8Array | undefined {
    const changed = this.#changes.get(name);
    return changed === undefined ? this.saved.get(name) : (changed ?? undefined);
  }

  /** The bytes are those of plain data, and are kept. */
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
