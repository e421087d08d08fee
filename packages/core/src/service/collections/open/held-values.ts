import { type LookedUp, Lookups } from "../../storage/lookups.ts";
import type { Json } from "../../values/canonical-json.ts";
import { freezeData } from "../../values/freeze-data.ts";
import { COLLECTION_LIMITS } from "../limits.ts";
import type { HeldValue, OpenEntry } from "./open-entry.ts";

/**
 * The objects that the running command may change in place. They stay in memory until the command ends, so a
 * collection behaves like a `Map`: `get` gives the same object each time, and a change after `get` or `set` counts.
 */
export class HeldValues {
  /** Includes the values whose entries the command has since set anew or deleted. */
  readonly #values: HeldValue[] = [];
  /** By the names of the collections in which the command has made a lookup. */
  #lookups: Map<string, Lookups<HeldValue>> | undefined = undefined;
  readonly #isStrict: boolean;
  #bytesRead = 0;

  /** With `isStrict`, the values are frozen after the command, and its {@link Lookups} are bounded. */
  constructor(isStrict: boolean) {
    this.#isStrict = isStrict;
  }

  /** Counts a row that was read, and says whether its value may still be changed in place. */
  countRead(bytes: number): boolean {
    this.#bytesRead += bytes;
    return this.#bytesRead <= COLLECTION_LIMITS.openBytesMax;
  }

  /** To be called before an entry is read, set or deleted. Throws as {@link Lookups.include}. */
  use({ held }: OpenEntry): void {
    if (held !== null) this.#lookups?.get(held.owner.name)?.include(held);
  }

  /** Replaces the value that an entry holds. */
  hold(entry: OpenEntry, held: HeldValue | null): void {
    const old = entry.held;
    if (held === null && old !== null) this.#lookups?.get(old.owner.name)?.remove(old);
    entry.held = held;
    if (held === null) return;
    // A loop that sets one object again and again must not fill the list.
    if (old?.value === held.value && this.#values.at(-1) === old) this.#values.pop();
    this.#values.push(held);
    this.use(entry);
  }

  /** Writes the object of one entry, if the command holds that object and has changed it. */
  saveOne(entry: OpenEntry): void {
    this.use(entry);
    entry.held?.owner.save(entry.held);
  }

  /** Writes all changed objects. Throws if an object is no longer a valid value. */
  save(): void {
    const values = this.#values;
    for (let at = 0; at < values.length; at += 1) {
      const held = values[at] as HeldValue;
      if (isCurrent(held)) this.saveOne(held.name);
    }
  }

  /** As {@link save}, for what a lookup in this collection must see. */
  saveForLookup(collection: string, lookedUp: LookedUp): void {
    if (this.#values.length === 0) return;
    this.#lookups ??= new Map();
    let lookups = this.#lookups.get(collection);
    if (lookups === undefined) {
      lookups = new Lookups(this.#isStrict);
      this.#lookups.set(collection, lookups);
      for (const held of this.#values)
        if (held.owner.name === collection && isCurrent(held)) lookups.include(held);
    }
    lookups.prepare(lookedUp);
  }

  /** Ends the use of all values, which must be saved. Later reads decode new objects. */
  release(): void {
    this.end(true);
    for (const { name } of this.#values.splice(0)) name.held = null;
    this.#lookups = undefined;
    this.#bytesRead = 0;
  }

  /** To be called when the command has returned or thrown. */
  end(isSaved: boolean): void {
    if (!this.#isStrict) return;
    const unchecked: Json[] = [];
    for (const held of this.#values) {
      if (isSaved && isCurrent(held)) held.freeze();
      else if (!isSaved || held.value !== held.name.held?.value) unchecked.push(held.value);
    }
    if (unchecked.length > 0) freezeData(unchecked);
  }
}

function isCurrent(held: HeldValue): boolean {
  return held.name.held === held;
}
