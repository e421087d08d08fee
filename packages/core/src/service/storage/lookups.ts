// A lookup in an index, and a sum, must see the changes that its command has made in place. Only reading a value
// again finds those changes, so a command with n lookups and n values would read n² values.

/** How many values a command's bounded lookups in one collection read again in all. */
export const REREAD_VALUES_MAX = 10_000;
/** Each later lookup reads the values that were got or set since the lookup before, and this many earlier ones. */
export const RECENT_VALUES = 8;

/** The name of an index, or null for the sums. */
export type LookedUp = string | null;

/** The collection of open values. */
export interface ValueOwner<Open> {
  readonly name: string;
  /** Writes a value if it has changed since it was last saved. Throws if the value is no longer valid. */
  save(open: Open): void;
  /** Throws if the value has changed in a way that these lookups would have shown. */
  checkSkipped(open: Open, lookedUp: readonly LookedUp[]): void;
}

/** The lookups of one command in one collection. The `name` of an open value stands for its entry. */
export class Lookups<Open extends { readonly name: unknown; readonly owner: ValueOwner<Open> }> {
  /** The values that the next lookup reads again. If `#isBounded`, the least recently used comes first. */
  readonly #reread = new Map<unknown, Open>();
  /** For each other value, the number of the last lookup that has read it. */
  readonly #skipped = new Map<Open, number>();
  /** The number of the last lookup in each index. */
  readonly #last = new Map<LookedUp, number>();
  readonly #isBounded: boolean;
  #lookups = 0;
  #reads = 0;

  constructor(isBounded: boolean) {
    this.#isBounded = isBounded;
  }

  /** Writes the changed values, directly before a lookup. */
  prepare(lookedUp: LookedUp): void {
    for (const open of this.#reread.values()) open.owner.save(open);
    this.#reads += this.#reread.size;
    this.#lookups += 1;
    this.#last.set(lookedUp, this.#lookups);
    if (!this.#isBounded || this.#reads <= REREAD_VALUES_MAX) return;
    for (const open of this.#reread.values()) {
      if (this.#reread.size <= RECENT_VALUES) break;
      this.#reread.delete(open.name);
      this.#skipped.set(open, this.#lookups);
    }
  }

  /** Has the next lookups read a value. Throws if earlier lookups may have missed a change of the value. */
  include(open: Open): void {
    const seen = this.#skipped.get(open);
    if (seen !== undefined) {
      const later = [...this.#last].filter(([, number]) => number > seen).map(([lookedUp]) => lookedUp);
      if (later.length > 0) open.owner.checkSkipped(open, later);
      this.#skipped.delete(open);
    }
    if (this.#isBounded) this.#reread.delete(open.name);
    this.#reread.set(open.name, open);
  }

  /** For a value that is included. */
  remove({ name }: Open): void {
    this.#reread.delete(name);
  }
}
