import type { Digest, ReplicaId } from "../kernel/ids.ts";

/** The bits used in each word. 30 bits fit into the unboxed small integers of every JavaScript engine. */
const BITS = 30;

/**
 * Records who has voted in each of several ballots, which are numbered from 0. One message carries a
 * replica's votes in many ballots, so the bits of one replica are adjacent in memory. With one object for
 * each ballot, large clusters spend most of their time waiting for memory.
 */
export class Voters {
  readonly #ballots: number;
  readonly #words: number[];
  readonly #sizes: Uint16Array;

  constructor(replicas: number, ballots: number) {
    this.#ballots = ballots;
    this.#words = new Array<number>(Math.ceil((replicas * ballots) / BITS)).fill(0);
    this.#sizes = new Uint16Array(ballots);
  }

  /** The number of replicas that have voted in a ballot. */
  size(ballot: number): number {
    return this.#sizes[ballot] as number;
  }

  has(ballot: number, replica: ReplicaId): boolean {
    const index = replica * this.#ballots + ballot;
    return ((this.#words[(index / BITS) | 0] ?? 0) & (1 << (index % BITS))) !== 0;
  }

  /** Adds a voter. Returns false if the replica had already voted in this ballot. */
  add(ballot: number, replica: ReplicaId): boolean {
    const index = replica * this.#ballots + ballot;
    const place = (index / BITS) | 0;
    const word = this.#words[place] ?? 0;
    const bit = 1 << (index % BITS);
    if ((word & bit) !== 0) return false;
    this.#words[place] = word | bit;
    this.#sizes[ballot] = this.size(ballot) + 1;
    return true;
  }
}

/** Counts votes by digest in each of several ballots. Only a replica's first vote in a ballot counts. */
export class Tallies extends Voters {
  /** By ballot: the digest of the first vote. Without faults there is no other digest. */
  readonly #digests: (Digest | null)[];
  /** By ballot: the votes for the digest of the first vote. */
  readonly #counts: Uint16Array;
  /** By ballot and digest: the votes for other digests. */
  #others: Map<number, Map<Digest, number>> | null = null;

  constructor(replicas: number, ballots: number) {
    super(replicas, ballots);
    this.#digests = new Array<Digest | null>(ballots).fill(null);
    this.#counts = new Uint16Array(ballots);
  }

  /** Adds a vote. Returns the new count for its digest, or 0 if the replica had already voted. */
  count(ballot: number, from: ReplicaId, digest: Digest): number {
    if (!this.add(ballot, from)) return 0;
    this.#digests[ballot] ??= digest;
    if (digest !== this.#digests[ballot]) return this.#countOther(ballot, digest);
    const count = (this.#counts[ballot] as number) + 1;
    this.#counts[ballot] = count;
    return count;
  }

  #countOther(ballot: number, digest: Digest): number {
    this.#others ??= new Map();
    const counts = this.#others.get(ballot) ?? new Map<Digest, number>();
    const count = (counts.get(digest) ?? 0) + 1;
    this.#others.set(ballot, counts.set(digest, count));
    return count;
  }
}
