import type { Json } from "./canonical-json.ts";

/**
 * How many bytes of JSON a command may read from collections and still change in place: 16 MiB. Later values
 * are frozen.
 */
export const OPEN_BYTES_MAX: number = 16 * 1024 * 1024;

/** An object that the running command got from a collection or set in a collection. */
interface OpenValue {
  readonly value: Json;
  /** Writes the object to its collection if the object has changed. */
  readonly save: () => void;
}

/**
 * The objects that the running command may change in place, by the name of their entry. They stay in memory
 * until the command ends, so a collection behaves like a `Map`: `get` gives the same object each time, and a
 * change after `get` or `set` counts.
 */
export class OpenValues {
  readonly #values = new Map<string, OpenValue>();
  /** Every object and list in the values as they were read; null if they stay changeable. */
  readonly #read: object[] | null;
  #bytesRead = 0;

  constructor(freezes: boolean) {
    this.#read = freezes ? [] : null;
  }

  /** Notes a decoded value before the command puts objects of its own into the value. */
  noteRead(value: Json): void {
    if (typeof value !== "object" || value === null || this.#read === null) return;
    this.#read.push(value);
    for (const member of Array.isArray(value) ? value : Object.values(value)) this.noteRead(member);
  }

  /** Freezes the values that the command has read, because a later change would not be saved. */
  end(): void {
    for (const each of this.#read ?? []) Object.freeze(each);
  }

  get(name: string): Json | undefined {
    return this.#values.get(name)?.value;
  }

  /** Counts a value that was read, and says whether the value is within {@link OPEN_BYTES_MAX}. */
  countRead(bytes: number): boolean {
    this.#bytesRead += bytes;
    return this.#bytesRead <= OPEN_BYTES_MAX;
  }

  set(name: string, value: Json, save: () => void): void {
    if (typeof value === "object" && value !== null) this.#values.set(name, { value, save });
    else this.#values.delete(name);
  }

  delete(name: string): void {
    this.#values.delete(name);
  }

  /**
   * Writes the changed objects whose entries' names begin with `prefix`. Throws if an object is no longer a
   * valid value.
   */
  save(prefix = ""): void {
    for (const [name, { save }] of this.#values) if (name.startsWith(prefix)) save();
  }
}
