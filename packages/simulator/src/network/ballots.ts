import { MESSAGES } from "@destiny/core/frames";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, InstanceId, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { Driven } from "@destiny/core/replica/driven";
import { Vote } from "@destiny/core/wire/messages";
import type { Shipment, VoteCounter } from "./shipment.ts";

/** Votes that all replicas cast for one digest at one slot in one view, and how many of them each has got. */
export class Ballot implements VoteCounter {
  readonly view: View;
  readonly digest: Digest;
  /** So many votes, one's own among them, are what the protocol waits for. */
  readonly threshold: number;
  /** What all its votes are on the wire, but for who sends them: made with the first. */
  shipment: Shipment | null = null;
  /** In the order in which they were cast, and whose they are. */
  readonly #votes: Vote[] = [];
  readonly #voters: Uint16Array;
  readonly #voted: Uint8Array;
  readonly #arrived: Uint16Array;

  constructor(n: number, { view, digest }: Vote, threshold: number) {
    this.view = view;
    this.digest = digest;
    this.threshold = threshold;
    this.#voters = new Uint16Array(n);
    this.#voted = new Uint8Array(n);
    this.#arrived = new Uint16Array(n);
  }

  /** A replica votes. False if it has: then this is said again to whom it matters. */
  cast(from: ReplicaId, vote: Vote): boolean {
    if (this.#voted[from] === 1) return false;
    this.#voted[from] = 1;
    this.#voters[this.#votes.length] = from;
    // Unsigned votes are all equal, and one object stays in the processor's cache.
    this.#votes.push(vote.share.length === 0 ? (this.#votes[0] ?? vote) : vote);
    return true;
  }

  /**
   * One more vote comes to a replica, which is handed those that it needs now: all so far, when its own may make them enough; the
   * next one, when they are without; else none. They are taken in the order in which they were cast, for those that have come.
   */
  arrive(to: ReplicaId, driven: Driven, instance: InstanceId): void {
    const arrived = (this.#arrived[to] as number) + 1;
    this.#arrived[to] = arrived;
    if (arrived === this.threshold - 1) this.#hand(0, to, driven, instance);
    else if (arrived === this.threshold) this.#hand(arrived - 1, to, driven, instance);
  }

  count(to: ReplicaId): boolean {
    const arrived = (this.#arrived[to] as number) + 1;
    if (arrived === this.threshold - 1 || arrived === this.threshold) return false;
    this.#arrived[to] = arrived;
    return true;
  }

  /** Hands over what others voted, from the `first` on. */
  #hand(first: number, to: ReplicaId, driven: Driven, instance: InstanceId): void {
    const end = this.#arrived[to] as number;
    let others = 0;
    for (let place = 0; others < end && place < this.#votes.length; place += 1) {
      const from = this.#voters[place] as number;
      if (from === to) continue;
      if (others >= first) driven.receive(from, instance, this.#votes[place] as Vote);
      others += 1;
    }
  }
}

/** Slots of which votes are under way, for each instance and kind: more than the window of an instance with one primary. */
const SLOTS_MAX = 1_024;
/** More for each replica in the first instance, which all may lead together. */
const SLOTS_OF_LEADER = 64;

/**
 * Counts votes that go from all to all, in place of the replicas that get them: a replica is handed what it has got when that may
 * be enough, and nothing of what comes after. When each vote arrives, what it costs, and when there are enough is exact; that
 * there are any is known later. Meant for runs in which replicas do no worse than to crash: whose votes they are is made up.
 */
export class Ballots {
  readonly #n: number;
  readonly #thresholds: ReadonlyMap<number, number>;
  /** By kind and instance, then by slot. */
  readonly #open = new Map<number, Map<SequenceNumber, Ballot>>();

  constructor(n: number, thresholds: ReadonlyMap<number, number>) {
    this.#n = n;
    this.#thresholds = thresholds;
  }

  /** The ballot in which a broadcast is a vote; null if it is none, or has to be handed over by itself. */
  cast(from: ReplicaId, instance: InstanceId, content: object): Ballot | null {
    if (!(content instanceof Vote)) return null;
    const threshold = this.#thresholds.get(content.kind);
    if (threshold === undefined || threshold < 3) return null;
    const ballot = this.#claim(content, instance, threshold);
    const isSame = ballot.view === content.view && ballot.digest === content.digest;
    return isSame && ballot.cast(from, content) ? ballot : null;
  }

  #claim(vote: Vote, instance: InstanceId, threshold: number): Ballot {
    const { kind, seq, view } = vote;
    const key = kind * 0x1_0000 + instance;
    let slots = this.#open.get(key);
    if (slots === undefined) {
      slots = new Map();
      this.#open.set(key, slots);
    }
    let ballot = slots.get(seq);
    if (ballot === undefined || ballot.view < view) {
      ballot = new Ballot(this.#n, vote, threshold);
      slots.set(seq, ballot);
      slots.delete(seq - SLOTS_MAX - (instance === 0 ? this.#n * SLOTS_OF_LEADER : 0));
    }
    return ballot;
  }
}

/** Votes that go from all to all, by kind, and how many of them a replica waits for, its own counted. */
export function voteThresholds(faults: FaultModel): ReadonlyMap<number, number> {
  const thresholds = new Map<number, number>();
  for (const [kind, entry] of MESSAGES.entries()) {
    if (entry?.votesNeeded !== undefined) thresholds.set(kind, entry.votesNeeded(faults));
  }
  return thresholds;
}
