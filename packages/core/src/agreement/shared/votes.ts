import type { Digest, ReplicaId, View } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { ReplicaSet } from "../../kernel/replica-set.ts";

/** What of a vote counts. */
interface Ballot {
  readonly view: View;
  readonly digest: Digest;
}

/** Who votes for one digest in one view. */
class Tally extends ReplicaSet {
  readonly view: View;
  readonly digest: Digest;
  /** That of another view or digest, which came later. Without faults there is none. */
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

/** What became of a vote that came in. */
export type Counted = "counted" | "known" | "conflict";

/**
 * One vote of each sender, that of the newest view, whatever this replica's view is: bounded by n (pbft.md 0). The votes
 * themselves are kept only if they are to be shown to others.
 */
export class Votes<Vote extends Ballot> {
  /** By sender; null if they are not kept. */
  #votes: (Vote | undefined)[] | null;
  /** The first of a list with one entry for each view and digest that somebody votes for. */
  #first: Tally | null = null;
  #size = 0;

  constructor(keeps = true) {
    this.#votes = keeps ? [] : null;
  }

  /** Different senders. */
  get size(): number {
    return this.#size;
  }

  /** The first vote of a sender in a view stays. */
  add(from: ReplicaId, vote: Vote): Counted {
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

  /** A digest that so many senders support in the same view: in this one, if one is given. */
  reached(threshold: number, view: View | null = null): Ballot | null {
    for (let tally = this.#first; tally !== null; tally = tally.next) {
      if (tally.size >= threshold && (view === null || tally.view === view)) return tally;
    }
    return null;
  }

  /** Who supports a digest, of the view if one is given, in ascending order. */
  supporting(digest: Digest, view: View | null): readonly (readonly [ReplicaId, Vote])[] {
    invariant(this.#votes !== null, "votes that are kept");
    const found: (readonly [ReplicaId, Vote])[] = [];
    for (let sender = 0; sender < this.#votes.length; sender += 1) {
      const vote = this.#votes[sender];
      if (vote?.digest === digest && (view === null || vote.view === view)) found.push([sender, vote]);
    }
    return found;
  }

  /** Those that are kept are needed no more, nor any that come. */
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

  /** Makes the link to one tally, or to the end of the list, point to another. */
  #relink(old: Tally | null, other: Tally | null): void {
    let before = this.#first === old ? null : this.#first;
    while (before !== null && before.next !== old) before = before.next;
    if (before === null) this.#first = other;
    else before.next = other;
  }
}
