import type { Digest, ReplicaId, View } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { ReplicaSet } from "../../kernel/replica-set.ts";

/** The fields of a vote that are used for counting. */
interface Ballot {
  readonly view: View;
  readonly digest: Digest;
  /**
   * All replicas that cast this same vote, if the driver has collected equal votes. No decoded message has
   * this field: only the simulator collects votes, because a large cluster has too many to deliver one by
   * one.
   */
  readonly voters?: ReplicaSet;
  /** By sender: the vote of each of the `voters`, if the votes differ in their signatures. */
  readonly signed?: readonly (Ballot | undefined)[];
}

/** The replicas that vote for one digest in one view. */
class Tally extends ReplicaSet {
  readonly view: View;
  readonly digest: Digest;
  /** The next tally in the list, for another view or digest. Null in runs without faults. */
  next: Tally | null = null;

  constructor(view: View, digest: Digest) {
    super();
    this.view = view;
    this.digest = digest;
  }

  isOf(view: View, digest: Digest): boolean {
    return this.digest === digest && this.view === view;
  }
}

/** The result of adding a vote. */
export type Counted = "counted" | "known" | "conflict";

/**
 * Counts one vote per sender: the sender's vote of the newest view, regardless of this replica's view. Memory
 * is thus bounded by n (pbft.md 0). The votes themselves are stored only if a certificate must be built from
 * them.
 */
export class Votes<Vote extends Ballot> {
  /** The votes by sender, or null if they are not stored. */
  #votes: (Vote | undefined)[] | null;
  /** Head of a linked list with one tally for each view and digest that has votes. */
  #first: Tally | null = null;
  #size = 0;

  constructor(keeps = true) {
    this.#votes = keeps ? [] : null;
  }

  /** Number of distinct senders. */
  get size(): number {
    return this.#size;
  }

  /** Whether a vote of this sender is counted, in any view. */
  has(sender: ReplicaId): boolean {
    return this.#tallyOf(sender) !== null;
  }

  /** Adds a vote. A sender's first vote in a view stands, until a vote of a later view replaces it. */
  add(from: ReplicaId, vote: Vote): Counted {
    return vote.voters === undefined ? this.#addOne(from, vote) : this.#addAll(vote.voters, vote);
  }

  #addAll(voters: ReplicaSet, vote: Vote): Counted {
    const before = this.count(vote.view, vote.digest);
    const first = this.#first ?? this.#append(vote);
    const signed = vote.signed as readonly (Vote | undefined)[] | undefined;
    const isOneStep = this.#votes === null || signed !== undefined;
    if (isOneStep && first.next === null && first.isOf(vote.view, vote.digest)) {
      if (signed !== undefined) this.#keepAll(signed);
      first.addAll(voters);
      this.#size = first.size;
    } else {
      for (const voter of voters) this.#addOne(voter, signed?.[voter] ?? vote);
    }
    return this.count(vote.view, vote.digest) > before ? "counted" : "known";
  }

  /** Stores the votes of the senders of which none is stored yet. */
  #keepAll(signed: readonly (Vote | undefined)[]): void {
    const votes = this.#votes;
    if (votes === null) return;
    for (let sender = 0; sender < signed.length; sender += 1) votes[sender] ??= signed[sender];
  }

  #addOne(from: ReplicaId, vote: Vote): Counted {
    const first = this.#first;
    if (first !== null && first.next === null && first.isOf(vote.view, vote.digest)) {
      return this.#count(first, from, vote);
    }
    const before = this.#tallyOf(from);
    if (before !== null) {
      if (before.view > vote.view) return "known";
      if (before.view === vote.view) return before.digest === vote.digest ? "known" : "conflict";
      this.#uncount(before, from);
    }
    return this.#count(this.#find(vote.view, vote.digest) ?? this.#append(vote), from, vote);
  }

  count(view: View, digest: Digest): number {
    return this.#find(view, digest)?.size ?? 0;
  }

  /** A view and digest with at least `threshold` votes, restricted to `view` if given; otherwise null. */
  reached(threshold: number, view: View | null = null): Ballot | null {
    for (let tally = this.#first; tally !== null; tally = tally.next) {
      if (tally.size >= threshold && (view === null || tally.view === view)) return tally;
    }
    return null;
  }

  /** The senders and votes for a digest, restricted to `view` if given, in ascending order of sender. */
  supporting(digest: Digest, view: View | null): readonly (readonly [ReplicaId, Vote])[] {
    invariant(this.#votes !== null, "the individual votes must have been kept");
    const found: (readonly [ReplicaId, Vote])[] = [];
    // With one tally all stored votes are for its view and digest, so no vote needs to be read.
    const areAllFor = this.#first?.next === null && this.#first.isOf(view ?? this.#first.view, digest);
    for (let sender = 0; sender < this.#votes.length; sender += 1) {
      const vote = this.#votes[sender];
      if (vote === undefined) continue;
      if (areAllFor || (vote.digest === digest && (view === null || vote.view === view)))
        found.push([sender, vote]);
    }
    return found;
  }

  /** Frees the stored votes and stops storing new ones. Counting continues. */
  close(): void {
    this.#votes = null;
  }

  #count(tally: Tally, from: ReplicaId, vote: Vote): Counted {
    if (!tally.add(from)) return "known";
    if (this.#votes !== null) this.#votes[from] = vote;
    this.#size += 1;
    return "counted";
  }

  #find(view: View, digest: Digest): Tally | null {
    let tally = this.#first;
    while (tally !== null && !tally.isOf(view, digest)) tally = tally.next;
    return tally;
  }

  #tallyOf(sender: ReplicaId): Tally | null {
    let tally = this.#first;
    while (tally !== null && !tally.has(sender)) tally = tally.next;
    return tally;
  }

  #append({ view, digest }: Ballot): Tally {
    const tally = new Tally(view, digest);
    this.#relink(null, tally);
    return tally;
  }

  #uncount(tally: Tally, sender: ReplicaId): void {
    tally.delete(sender);
    this.#size -= 1;
    if (tally.size === 0) this.#relink(tally, tally.next);
  }

  /** Redirects the link that points to `old` (null for the end of the list) to `other`. */
  #relink(old: Tally | null, other: Tally | null): void {
    let before = this.#first === old ? null : this.#first;
    while (before !== null && before.next !== old) before = before.next;
    if (before === null) this.#first = other;
    else before.next = other;
  }
}
