import { type LookedUp, Lookups, type ValueOwner } from "../../storage/lookups.ts";
import type { Json } from "../../values/canonical-json.ts";
import type { CheckedData } from "../../values/checked-data.ts";
import { freezeData, freezeSources } from "../../values/freeze-data.ts";
import { COLLECTION_LIMITS } from "../limits.ts";

/** An object that the running command got from a collection or set in a collection. */
export interface OpenValue {
  readonly owner: ValueOwner<OpenValue>;
  readonly key: string;
  /** The name of the entry. */
  readonly name: string;
  value: Json;
  /** The value as its collection has it. */
  data: CheckedData;
}

/**
 * The objects that the running command may change in place, by the name of their entry. They stay in memory
 * until the command ends, so a collection behaves like a `Map`: `get` gives the same object each time, and a
 * change after `get` or `set` counts.
 */
export class OpenValues {
  readonly #values = new Map<string, OpenValue>();
  /** The values whose entries the command has set anew or deleted; null unless values are frozen at its end. */
  readonly #dropped: Json[] | null;
  /** By the names of the collections in which the command has made a lookup. */
  #lookups: Map<string, Lookups<OpenValue>> | undefined;
  readonly #isBounded: boolean;
  #bytesRead = 0;

  /** With `isStrict`, the values are frozen after the command, and its {@link Lookups} are bounded. */
  constructor(isStrict: boolean) {
    this.#isBounded = isStrict;
    this.#dropped = isStrict ? [] : null;
  }

  /** Adds a value that the command has read, and returns the value as the command gets it. */
  add(open: OpenValue): Json {
    this.set(open);
    return open.value;
  }

  /** To be called when the command has returned or thrown. */
  end(isSaved: boolean): void {
    if (this.#dropped === null) return;
    for (const { value, data } of this.#values.values()) {
      if (isSaved) freezeSources(data);
      else this.#dropped.push(value);
    }
    if (this.#dropped.length > 0) freezeData(this.#dropped);
  }

  /** To be called before an entry is read, set or deleted. Throws as {@link Lookups.include}. */
  use(name: string): OpenValue | undefined {
    const open = this.#values.get(name);
    if (open !== undefined) this.#include(open);
    return open;
  }

  /** Counts a value that was read, and says whether the value is within `openBytesMax`. */
  countRead(bytes: number): boolean {
    this.#bytesRead += bytes;
    return this.#bytesRead <= COLLECTION_LIMITS.openBytesMax;
  }

  /** `old` is what {@link use} has given for the entry. */
  set(open: OpenValue, old?: OpenValue): void {
    if (typeof open.value !== "object" || open.value === null) return this.delete(old);
    if (old !== undefined && old.value !== open.value) this.#dropped?.push(old.value);
    this.#values.set(open.name, open);
    this.#include(open);
  }

  delete(old: OpenValue | undefined): void {
    if (old === undefined) return;
    this.#dropped?.push(old.value);
    this.#values.delete(old.name);
    this.#lookups?.get(old.owner.name)?.remove(old);
  }

  /** Writes the object of one entry, if the command holds that object and has changed it. */
  saveOne(name: string): void {
    const open = this.use(name);
    open?.owner.save(open);
  }

  /** Writes all changed objects. Throws if an object is no longer a valid value. */
  save(): void {
    for (const open of this.#values.values()) {
      this.#include(open);
      open.owner.save(open);
    }
  }

  /** As {@link save}, for what a lookup in this collection must see. */
  saveForLookup(collection: string, lookedUp: LookedUp): void {
    if (this.#values.size === 0) return;
    this.#lookups ??= new Map();
    let lookups = this.#lookups.get(collection);
    if (lookups === undefined) {
      lookups = new Lookups(this.#isBounded);
      this.#lookups.set(collection, lookups);
      for (const open of this.#values.values()) if (open.owner.name === collection) lookups.include(open);
    }
    lookups.prepare(lookedUp);
  }

  #include(open: OpenValue): void {
    this.#lookups?.get(open.owner.name)?.include(open);
  }
}
