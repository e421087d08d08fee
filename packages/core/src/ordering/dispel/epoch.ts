import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { Hash } from "../../wire/value.ts";
import { isValidWithMoves } from "../batch-gate.ts";
import { ReliableBroadcast } from "../reliable-broadcast.ts";
import { BinaryConsensus } from "./binary-consensus.ts";
import {
  type DispelBatch,
  DispelDecided,
  type DispelVote,
  ONE,
  type RoundVote,
  type Values,
} from "./messages.ts";

/** Ticks that a replica has for its batch once the others could go on without it, unless it is silent. */
const PATIENCE = 2;

export interface EpochOptions {
  readonly seq: SequenceNumber;
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hash: Hash;
  /** Replicas that nobody waits for. */
  readonly silent: ReadonlySet<ReplicaId>;
  /** Makes a batch durable before what follows leaves. */
  readonly persist: (batch: DispelBatch) => void;
}

/** One epoch: a broadcast of each replica's batch, and a consensus on each whether it is part of the epoch (dispel.md 4). */
export class Epoch {
  readonly seq: SequenceNumber;
  readonly #options: EpochOptions;
  readonly #broadcasts: readonly ReliableBroadcast<DispelBatch>[];
  /** Null once nobody can need our votes any more. */
  #consensuses: readonly BinaryConsensus[] | null;
  /** Our own votes, in their order. */
  readonly #votes: DispelVote[] = [];
  #sentVotes = 0;
  /** By replica: what it says that the epoch consists of. */
  readonly #claims = new Map<ReplicaId, string>();
  #outcome: DispelDecided | null = null;
  /** Batches that are decided to be in, and those of which that is open. */
  #included = 0;
  #undecided: number;
  /** By proposer: whether its consensus knows that the batch is delivered. */
  readonly #delivered: boolean[];
  /** Proposers whose batches may still have to be given up; all, while this is null. */
  #awaited: readonly ReplicaId[] | null = null;
  /** Ticks since enough batches were in. */
  #patience = 0;
  #ticks = 0;
  #hasBegun = false;

  constructor(options: EpochOptions) {
    const { seq, self, faults } = options;
    this.seq = seq;
    this.#options = options;
    const replicas = Array.from({ length: faults.n }, (_, replica) => replica);
    this.#undecided = faults.n;
    this.#delivered = replicas.map(() => false);
    const decided = (value: Values): void => {
      this.#undecided -= 1;
      if (value === ONE) this.#included += 1;
    };
    this.#broadcasts = replicas.map(
      (proposer) =>
        new ReliableBroadcast({
          self,
          faults,
          vote: (type, digest) => void this.#votes.push({ type, proposer, digest }),
        }),
    );
    this.#consensuses = replicas.map((proposer) => {
      const vote = ({ type, round, values }: Omit<RoundVote, "proposer">): void =>
        void this.#votes.push({ type, proposer, round, values });
      return new BinaryConsensus({ self, faults, coordinator: (seq + proposer) % faults.n, vote, decided });
    });
  }

  /** Which batches it consists of; null while that is open. */
  get outcome(): DispelDecided | null {
    return this.#outcome;
  }

  /** How long it has been open, in ticks. */
  get ticks(): number {
    return this.#ticks;
  }

  /** Whether anybody has proposed in it. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** All votes that this replica has given in it. */
  get votes(): readonly DispelVote[] {
    return this.#votes;
  }

  get hasUnsentVotes(): boolean {
    return this.#sentVotes < this.#votes.length;
  }

  /** Those that it has given since this was last asked. */
  takeVotes(): readonly DispelVote[] {
    const fresh = this.#votes.slice(this.#sentVotes);
    this.#sentVotes = this.#votes.length;
    return fresh;
  }

  /** A batch that its proposer has sent, or one that we have asked for. Returns what is wrong with it. */
  onBatch(from: ReplicaId, batch: DispelBatch): Misbehaviour | null {
    const broadcast = this.#broadcasts[batch.proposer] as ReliableBroadcast<DispelBatch>;
    if (broadcast.has(batch.digest) !== undefined) return null;
    const isWanted = broadcast.certified === batch.digest;
    if (!isWanted) {
      if (from !== batch.proposer) return null;
      if (broadcast.first !== null) return Misbehaviour.Equivocation;
      if (!isValidWithMoves(batch, this.#options.hash)) return Misbehaviour.BadValue;
    }
    broadcast.keep(batch);
    this.#hasBegun = true;
    this.#options.persist(batch);
    if (!isWanted) broadcast.echo(batch);
    this.#follow(batch.proposer);
    this.#conclude();
    return null;
  }

  onVotes(from: ReplicaId, votes: readonly DispelVote[]): void {
    for (const vote of votes) {
      const { proposer } = vote;
      const broadcast = this.#broadcasts[proposer];
      if (broadcast === undefined) continue;
      if ("round" in vote) this.#consensuses?.[proposer]?.onVote(from, vote);
      else if (vote.type === "echo") broadcast.onEcho(from, vote.digest);
      else broadcast.onReady(from, vote.digest);
      this.#follow(proposer);
    }
    this.#conclude();
  }

  /** One replica says what the epoch consists of. One of so many is correct. */
  onDecided(from: ReplicaId, decided: DispelDecided): void {
    if (this.#outcome !== null || decided.batches.length !== this.#options.faults.n) return;
    const claim = decided.batches.map((digest) => digest ?? "-").join("");
    this.#claims.set(from, claim);
    const same = [...this.#claims.values()].filter((each) => each === claim).length;
    if (same >= this.#options.faults.oneCorrect) this.adopt(decided);
  }

  /** Takes an outcome that is certain. */
  adopt(outcome: DispelDecided): void {
    this.#outcome = outcome;
    for (const [proposer, digest] of outcome.batches.entries()) {
      if (digest !== null) this.#broadcasts[proposer]?.certify(digest);
    }
  }

  /** The batches that it consists of, in their order; null while one is missing or the outcome is open. */
  batches(): readonly DispelBatch[] | null {
    if (this.#outcome === null) return null;
    const batches: DispelBatch[] = [];
    for (const [proposer, digest] of this.#outcome.batches.entries()) {
      if (digest === null) continue;
      const batch = this.#broadcasts[proposer]?.has(digest);
      if (batch === undefined) return null;
      batches.push(batch);
    }
    return batches;
  }

  /** Batches that correct replicas have delivered and that are not here. */
  missing(): readonly Digest[] {
    return this.#broadcasts.flatMap(({ certified, delivered }) =>
      certified !== null && delivered === null ? [certified] : [],
    );
  }

  find(digest: Digest): DispelBatch | undefined {
    for (const broadcast of this.#broadcasts) {
      const batch = broadcast.has(digest);
      if (batch !== undefined) return batch;
    }
    return undefined;
  }

  /** Replicas that have not said that they have our batch. */
  lacking(): readonly ReplicaId[] {
    const { self, faults } = this.#options;
    const own = this.#broadcasts[self] as ReliableBroadcast<DispelBatch>;
    return Array.from({ length: faults.n }, (_, replica) => replica).filter(
      (replica) => replica !== self && !own.isEchoedBy(replica),
    );
  }

  /** Our own batch, or null if we have none in it. */
  get own(): DispelBatch | null {
    const { self } = this.#options;
    return this.#broadcasts[self]?.first ?? null;
  }

  tick(): void {
    if (this.#outcome !== null) return;
    this.#ticks += 1;
    if (this.#hasEnough) this.#patience += 1;
    for (const consensus of this.#consensuses ?? []) consensus.tick();
    this.#conclude();
  }

  /** Enough replicas know the outcome: nobody needs our votes, and they need no memory. */
  settle(): void {
    if (this.#outcome !== null) this.#consensuses = null;
  }

  /** After a restart, once all that the log has of this epoch is read. */
  recover(batches: readonly DispelBatch[], votes: readonly DispelVote[]): void {
    const { self } = this.#options;
    this.#votes.push(...votes);
    this.#sentVotes = this.#votes.length;
    this.onVotes(self, votes);
    for (const batch of batches) {
      const broadcast = this.#broadcasts[batch.proposer] as ReliableBroadcast<DispelBatch>;
      broadcast.keep(batch);
      this.#hasBegun = true;
      broadcast.echo(batch);
    }
    for (const [proposer, consensus] of (this.#consensuses ?? []).entries()) {
      consensus.resume();
      this.#follow(proposer);
    }
  }

  /** So many batches are in that correct replicas need not wait for the others. */
  get #hasEnough(): boolean {
    return this.#included >= this.#options.faults.available;
  }

  #follow(proposer: ReplicaId): void {
    if (this.#delivered[proposer] || this.#broadcasts[proposer]?.delivered === null) return;
    this.#delivered[proposer] = true;
    this.#consensuses?.[proposer]?.onDelivered();
  }

  #conclude(): void {
    if (this.#outcome !== null || this.#consensuses === null) return;
    if (this.#hasEnough) this.#giveUpLate(this.#consensuses);
    if (this.#undecided > 0) return;
    const batches = this.#consensuses.map((consensus, proposer) => this.#resultOf(consensus, proposer));
    if (!batches.includes(undefined))
      this.#outcome = new DispelDecided(this.seq, batches as (Digest | null)[]);
  }

  #giveUpLate(consensuses: readonly BinaryConsensus[]): void {
    const { silent } = this.#options;
    const isOver = this.#patience >= PATIENCE;
    if (!isOver && silent.size === 0) return;
    this.#awaited = (this.#awaited ?? [...consensuses.keys()]).filter((proposer) => {
      if (!isOver && !silent.has(proposer)) return !this.#delivered[proposer];
      consensuses[proposer]?.giveUp();
      return false;
    });
  }

  /**
   * A replica's batch, or null if it is left out; undefined while that is open. A batch that is in has been delivered by somebody
   * correct, so the votes that name it are on their way.
   */
  #resultOf({ decision }: BinaryConsensus, proposer: ReplicaId): Digest | null | undefined {
    if (decision === 0) return undefined;
    return decision === ONE ? (this.#broadcasts[proposer]?.certified ?? undefined) : null;
  }
}
