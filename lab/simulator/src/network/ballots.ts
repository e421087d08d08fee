import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, InstanceId, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { ReplicaSet } from "@destiny/core/kernel/replica-set";
import type { Driven } from "@destiny/core/replica/machine/driven";
import { MessageKind, Vote } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Shipment, VoteCounter } from "./shipment.ts";

/** Votes of several replicas for one digest in one object, which the core's `Votes` counts in one step. */
class EqualVotes extends Vote {
  readonly voters = new ReplicaSet();
  /** Each sender's signed vote; undefined if the votes are not signed. */
  readonly signed: (Vote | undefined)[] | undefined;

  constructor(n: number, vote: Vote) {
    super(vote);
    this.signed = vote.share.length === 0 ? undefined : new Array<Vote | undefined>(n).fill(undefined);
  }

  add(from: ReplicaId, vote: Vote): void {
    this.voters.add(from);
    if (this.signed !== undefined) this.signed[from] = vote;
  }
}

/**
 * The kinds of vote that the core counts with `Votes`, and that are equal for all voters unless they are
 * signed.
 */
const COUNTED_IN_ONE_STEP: readonly number[] = [MessageKind.PbftPrepare, MessageKind.PbftCommit];

/** How the votes of a cluster are counted. */
export interface Counting {
  readonly n: number;
  /** Whether votes are counted for each group of replicas, as in time slices, or for each receiver. */
  readonly isCountedInGroups: boolean;
}

/**
 * The votes for one digest in one slot and view, and how many of them each receiver or group has received.
 */
export class Ballot implements VoteCounter {
  readonly view: View;
  readonly digest: Digest;
  /** The shipment that all these votes share; made with the first vote. */
  shipment: Shipment | null = null;
  /** The number of votes that the protocol waits for, a replica's own included. */
  readonly #threshold: number;
  /** The votes and their voters, in the order in which they were cast. */
  readonly #votes: Vote[] = [];
  readonly #voters: ReplicaId[] = [];
  readonly #voted = new ReplicaSet();
  /** The number of votes that have arrived, by receiver, or by group in time slices. */
  readonly #arrived: Uint16Array;
  readonly #isCountedInGroups: boolean;
  /** The first `#threshold` votes in one object, if the protocol can count them in one step. */
  readonly #equal: EqualVotes | null;

  constructor({ n, isCountedInGroups }: Counting, vote: Vote, threshold: number) {
    this.#isCountedInGroups = isCountedInGroups;
    this.view = vote.view;
    this.digest = vote.digest;
    this.#threshold = threshold;
    this.#arrived = new Uint16Array(n);
    const areEqual = vote.share.length === 0 && COUNTED_IN_ONE_STEP.includes(vote.kind);
    const isOneStep = areEqual || vote.kind === MessageKind.HybsterCommit;
    this.#equal = isOneStep ? new EqualVotes(n, vote) : null;
  }

  /**
   * Adds a replica's vote. Returns false for a retransmission, which must be delivered like any other
   * message.
   */
  cast(from: ReplicaId, vote: Vote): boolean {
    if (!this.#voted.add(from)) return false;
    if (this.#voters.length < this.#threshold) this.#equal?.add(from, vote);
    // A receiver skips its own vote, and needs no more than the threshold.
    if (this.#voters.length > this.#threshold) return true;
    this.#voters.push(from);
    // Unsigned votes are all equal, and one object stays in the processor's cache.
    this.#votes.push(vote.share.length === 0 ? (this.#votes[0] ?? vote) : vote);
    return true;
  }

  completes(group: number): boolean {
    return this.#count(group) === this.#threshold;
  }

  /**
   * Called when a vote arrives. One vote short of the threshold, the receiver gets all votes so far, because
   * its own vote may complete the quorum. It also gets the next vote, which completes the quorum without its
   * own. A group counts its members' votes too, so a member gets all votes at once.
   */
  arrive(to: ReplicaId, driven: Driven, instance: InstanceId): void {
    const receiver = { to, driven, instance };
    if (this.#isCountedInGroups) return this.#handAll(receiver);
    const arrived = this.#count(to);
    if (arrived === this.#threshold - 1) this.#hand(0, arrived, receiver);
    else if (arrived === this.#threshold) this.#hand(arrived - 1, arrived, receiver);
  }

  #count(receiver: number): number {
    const arrived = (this.#arrived[receiver] as number) + 1;
    this.#arrived[receiver] = arrived;
    return arrived;
  }

  #handAll(receiver: Receiver): void {
    if (this.#equal === null) return this.#hand(0, this.#threshold, receiver);
    const { to, driven, instance } = receiver;
    driven.receive(this.#voters[this.#voters[0] === to ? 1 : 0] as ReplicaId, instance, this.#equal);
  }

  /**
   * Hands over the votes of other replicas, from place `first` up to place `end` in the order in which they
   * were cast.
   */
  #hand(first: number, end: number, { to, driven, instance }: Receiver): void {
    let others = 0;
    for (let place = 0; others < end && place < this.#votes.length; place += 1) {
      const from = this.#voters[place] as number;
      if (from === to) continue;
      if (others >= first) driven.receive(from, instance, this.#votes[place] as Vote);
      others += 1;
    }
  }
}

interface Receiver {
  readonly to: ReplicaId;
  readonly driven: Driven;
  readonly instance: InstanceId;
}

/**
 * How many slots of each instance and kind keep their ballots. Exceeds the window of an instance with one
 * primary.
 */
const SLOTS_MAX = 1_024;
/**
 * How many further slots, for each replica, keep their ballots in instance 0, where all replicas may lead at
 * once.
 */
const SLOTS_OF_LEADER = 64;

/**
 * Counts all-to-all votes on behalf of their receivers. A replica gets the votes only when they may form a
 * quorum, and gets no later ones. Arrival times, costs and the moment of the quorum are exact, but a replica
 * learns later that voting has begun, and the voters' names may be wrong. Use it only in runs whose only
 * faults are crashes.
 */
export class Ballots {
  readonly #counting: Counting;
  readonly #thresholds: ReadonlyMap<number, number>;
  /** The ballots by kind and instance, then by slot. */
  readonly #open = new Map<number, Map<SequenceNumber, Ballot>>();

  constructor(counting: Counting, thresholds: ReadonlyMap<number, number>) {
    this.#counting = counting;
    this.#thresholds = thresholds;
  }

  /**
   * Adds a broadcast vote to its ballot, and returns the ballot. Returns null for a message that must be
   * delivered singly.
   */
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
      ballot = new Ballot(this.#counting, vote, threshold);
      slots.set(seq, ballot);
      slots.delete(seq - SLOTS_MAX - (instance === 0 ? this.#counting.n * SLOTS_OF_LEADER : 0));
    }
    return ballot;
  }
}

/** For each kind of all-to-all vote: how many votes a replica waits for, including its own. */
export function voteThresholds(faults: FaultModel): ReadonlyMap<number, number> {
  const thresholds = new Map<number, number>();
  for (const [kind, entry] of MESSAGES.entries()) {
    if (entry?.votesNeeded !== undefined) thresholds.set(kind, entry.votesNeeded(faults));
  }
  return thresholds;
}
