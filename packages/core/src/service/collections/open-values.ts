import type { Json } from "../values/canonical-json.ts";
import { freezeData } from "../values/freeze-data.ts";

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
  /** All values that the command has held; null unless they are frozen at its end. */
  readonly #held: Json[] | null;
  #bytesRead = 0;
  /** The entries whose values an earlier command has read, and this command has changed. */
  changedLate: Set<string> | undefined;

  /** Whether the command gets values that notice a change after its end. */
  readonly isWatched: boolean;

  /** `later` says what the values are after the command. */
  constructor(later: "frozen" | "watched" | "unguarded" = "unguarded") {
    this.isWatched = later === "watched";
    this.#held = later === "frozen" ? [] : null;
  }

  /** To be called when the command has returned or thrown. */
  end(): void {
    if (this.#held?.length) freezeData(this.#held);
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
    this.#held?.push(value);
    if (typeof value === "object" && value !== null) this.#values.set(name, { value, save });
    else this.#values.delete(name);
  }

  delete(name: string): void {
    this.#values.delete(name);
  }

  /** Writes the object of one entry, if the command holds that object and has changed it. */
  saveOne(name: string): void {
    this.#values.get(name)?.save();
  }

  /**
   * Writes the changed objects whose entries' names begin with `prefix`. Throws if an object is no longer a
   * valid value.
   */
  save(prefix = ""): void {
    for (const [name, { save }] of this.#values) if (name.startsWith(prefix)) save();
  }
}
