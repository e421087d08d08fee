import type { ReplicaId } from "./ids.ts";

/**
 * The number of bits used in each word. 30 bits fit into the unboxed small integers of every JavaScript
 * engine.
 */
const BITS = 30;

/**
 * A set of replicas as a bitmap. The set must be compact, because a replica of a large cluster counts
 * hundreds of votes in each of thousands of slots.
 */
export class ReplicaSet {
  /** Preallocated for 330 replicas, because growing an array later moves its elements elsewhere in memory. */
  readonly #words: number[] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(replica: ReplicaId): boolean {
    return ((this.#words[(replica / BITS) | 0] ?? 0) & (1 << (replica % BITS))) !== 0;
  }

  /** Adds a replica. Returns false if the replica was already in the set. */
  add(replica: ReplicaId): boolean {
    const words = this.#words;
    const place = (replica / BITS) | 0;
    while (words.length <= place) words.push(0);
    const word = words[place] as number;
    const bit = 1 << (replica % BITS);
    if ((word & bit) !== 0) return false;
    words[place] = word | bit;
    this.#size += 1;
    return true;
  }

  /** Adds all replicas of another set. */
  addAll(other: ReplicaSet): void {
    const words = this.#words;
    while (words.length < other.#words.length) words.push(0);
    this.#size += other.#size;
    for (let place = 0; place < other.#words.length; place += 1) {
      const word = words[place] as number;
      const added = other.#words[place] as number;
      for (let shared = word & added; shared !== 0; shared &= shared - 1) this.#size -= 1;
      words[place] = word | added;
    }
  }

  *[Symbol.iterator](): Iterator<ReplicaId> {
    for (let replica = 0; replica < this.#words.length * BITS; replica += 1)
      if (this.has(replica)) yield replica;
  }

  delete(replica: ReplicaId): void {
    if (!this.has(replica)) return;
    const place = (replica / BITS) | 0;
    this.#words[place] = (this.#words[place] as number) & ~(1 << (replica % BITS));
    this.#size -= 1;
  }
}
