// V8 keeps a deleted entry of a map or set in its bucket until it next rebuilds the table. An access passes all deleted
// entries of its bucket that are newer than its own entry.

/** V8 shrinks a table that is less than a quarter full, so it has at most so many deleted entries for each other one. */
const DELETED_PER_ENTRY = 3;

/** The deletions from one bucket. */
interface Chain {
  length: number;
  lastKey: unknown;
}

/**
 * An upper bound for the deleted entries in each bucket of one table. The count must not depend on the moments at which
 * V8 rebuilds, so it keeps two periods, each of which has more deletions than the table can hold.
 */
export class DeletedEntries {
  /** All deletions since the table was last cleared. */
  total = 0;
  #recent = new Map<unknown, Chain>();
  #earlier: Map<unknown, Chain> | undefined;
  #recentCount = 0;

  /** Notes a deletion, after which the table has `size` entries. */
  add(bucket: unknown, key: unknown, size: number): void {
    if (this.#recentCount >= DELETED_PER_ENTRY * size) {
      this.#earlier = this.#recent;
      this.#recent = new Map();
      this.#recentCount = 0;
    }
    this.total += 1;
    this.#recentCount += 1;
    const chain = this.#recent.get(bucket);
    if (chain === undefined) return void this.#recent.set(bucket, { length: 1, lastKey: key });
    chain.length += 1;
    chain.lastKey = key;
  }

  /** How many deleted entries an access may pass. */
  passedBy(bucket: unknown, key: unknown, size: number, isFound: boolean): number {
    const recent = this.#recent.get(bucket);
    const earlier = this.#earlier?.get(bucket);
    const last = recent ?? earlier;
    // A key that has been added again lies before all deleted entries.
    if (last === undefined || (isFound && last.lastKey === key)) return 0;
    return Math.min((recent?.length ?? 0) + (earlier?.length ?? 0), DELETED_PER_ENTRY * size);
  }
}
