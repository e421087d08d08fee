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

/**
 * Ticks to wait for the remaining batches once n − f are included. The batches of proposers that are presumed
 * down are not awaited at all.
 */
const PATIENCE = 2;

export interface EpochOptions {
  readonly seq: SequenceNumber;
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hash: Hash;
  /** Replicas not heard from lately. The epoch does not wait for their batches. */
  readonly silent: ReadonlySet<ReplicaId>;
  /** Makes a batch durable before any later message is sent. */
  readonly persist: (batch: DispelBatch) => void;
}

/**
 * One epoch: for each replica's batch, a reliable broadcast and a binary consensus on whether the epoch
 * includes that batch (dispel.md 4).
 */
export class Epoch {
  readonly seq: SequenceNumber;
  readonly #options: EpochOptions;
  readonly #broadcasts: readonly ReliableBroadcast<DispelBatch>[];
  /** One consensus per proposer; null once a quorum knows the outcome and the state is released. */
  #consensuses: readonly BinaryConsensus[] | null;
  /** This replica's votes, in the order in which they were cast. */
  readonly #votes: DispelVote[] = [];
  #sentVotes = 0;
  /** By replica: the outcome that it reported for this epoch. */
  readonly #claims = new Map<ReplicaId, string>();
  #outcome: DispelDecided | null = null;
  /** Number of batches decided to be included, and (`#undecided`) number of batches not decided yet. */
  #included = 0;
  #undecided: number;
  /** By proposer: whether the binary consensus on its batch has been told that the batch is delivered. */
  readonly #delivered: boolean[];
  /** Proposers whose batches may still time out; null stands for all proposers. */
  #awaited: readonly ReplicaId[] | null = null;
  /** Ticks since n − f batches were decided to be included. */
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

  /** The batches that the epoch includes; null while undecided. */
  get outcome(): DispelDecided | null {
    return this.#outcome;
  }

  /** Number of ticks for which the epoch has been undecided. */
  get ticks(): number {
    return this.#ticks;
  }

  /** Whether this replica holds any batch of this epoch. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** All votes that this replica has cast in this epoch. */
  get votes(): readonly DispelVote[] {
    return this.#votes;
  }

  get hasUnsentVotes(): boolean {
    return this.#sentVotes < this.#votes.length;
  }

  /** Returns the votes cast since the last call, and marks them as sent. */
  takeVotes(): readonly DispelVote[] {
    const fresh = this.#votes.slice(this.#sentVotes);
    this.#sentVotes = this.#votes.length;
    return fresh;
  }

  /** Handles a batch sent by its proposer or in answer to a pull. Returns the misbehaviour, if any. */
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

  /** Records a peer's report of the outcome. f + 1 equal reports include a correct one, and are adopted. */
  onDecided(from: ReplicaId, decided: DispelDecided): void {
    if (this.#outcome !== null || decided.batches.length !== this.#options.faults.n) return;
    const claim = decided.batches.map((digest) => digest ?? "-").join("");
    this.#claims.set(from, claim);
    const same = [...this.#claims.values()].filter((each) => each === claim).length;
    if (same >= this.#options.faults.oneCorrect) this.adopt(decided);
  }

  /** Adopts an outcome that f + 1 replicas reported or that was recovered from the log. */
  adopt(outcome: DispelDecided): void {
    this.#outcome = outcome;
    for (const [proposer, digest] of outcome.batches.entries()) {
      if (digest !== null) this.#broadcasts[proposer]?.certify(digest);
    }
  }

  /** The included batches in proposer order; null while the epoch is undecided or a batch is missing. */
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

  /** Digests of the certified batches that this replica does not hold. */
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

  /** The peers that have not echoed this replica's batch. */
  lacking(): readonly ReplicaId[] {
    const { self, faults } = this.#options;
    const own = this.#broadcasts[self] as ReliableBroadcast<DispelBatch>;
    return Array.from({ length: faults.n }, (_, replica) => replica).filter(
      (replica) => replica !== self && !own.isEchoedBy(replica),
    );
  }

  /** This replica's batch, or null if it has not proposed in this epoch. */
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

  /**
   * Frees the consensus state. Called once a quorum knows the outcome, so that no further votes are needed.
   */
  settle(): void {
    if (this.#outcome !== null) this.#consensuses = null;
  }

  /** Restores the epoch after a restart from all of its batches and own votes in the log. */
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

  /** Whether n − f batches are included, so that the remaining batches may time out. */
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
   * The digest of a proposer's batch if it is included, null if it is excluded, undefined if not known yet. A
   * correct replica has delivered every included batch, so the ready votes with its digest will arrive.
   */
  #resultOf({ decision }: BinaryConsensus, proposer: ReplicaId): Digest | null | undefined {
    if (decision === 0) return undefined;
    return decision === ONE ? (this.#broadcasts[proposer]?.certified ?? undefined) : null;
  }
}
