import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { isValidWithMoves } from "@destiny/core/ordering/batch-validity";
import type { Hash } from "@destiny/core/wire/value";
import { ReliableBroadcasts } from "../shared/reliable-broadcast.ts";
import { BinaryConsensus } from "./binary-consensus.ts";
import {
  type DispelBatch,
  DispelDecided,
  type DispelVote,
  ONE,
  type RoundVote,
  type Values,
} from "./messages.ts";
import { RoundVotes, type Supports } from "./round-votes.ts";

/**
 * Ticks to wait for the remaining batches once n − f are included. The batches of proposers that are presumed
 * down are not awaited at all.
 */
const PATIENCE = 2;

export interface EpochOptions {
  readonly hash: Hash;
  readonly seq: SequenceNumber;
  readonly self: ReplicaId;
  readonly faults: FaultModel;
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
  readonly #replicas: readonly ReplicaId[];
  /** One broadcast per proposer. */
  readonly #broadcasts: ReliableBroadcasts<DispelBatch>;
  /** One consensus per proposer; null once a quorum knows the outcome and the state is released. */
  #consensuses: readonly BinaryConsensus[] | null;
  /** The support votes in the first round of all consensuses; released with `#consensuses`. */
  #firstSupports: Supports | null;
  /** This replica's votes, in the order in which they were cast. */
  readonly #votes: DispelVote[] = [];
  #sentVotes = 0;
  /** By replica: the outcome that it reported for this epoch. */
  readonly #claims = new Map<ReplicaId, string>();
  #outcome: DispelDecided | null = null;
  /** Number of batches decided to be included, and (`#undecided`) number of batches not decided yet. */
  #included = 0;
  #undecided: number;
  /** By proposer: 1 once the binary consensus on its batch has been told that the batch is delivered. */
  readonly #delivered: Uint8Array;
  /** Proposers whose batches may still time out; null stands for all proposers. */
  #awaited: readonly ReplicaId[] | null = null;
  /** Ticks since n − f batches were decided to be included. */
  #patience = 0;
  #ticks = 0;
  #assisted = 0;
  #hasBegun = false;

  constructor(options: EpochOptions) {
    const { seq, self, faults } = options;
    this.seq = seq;
    this.#options = options;
    const replicas = Array.from({ length: faults.n }, (_, replica) => replica);
    this.#replicas = replicas;
    this.#undecided = faults.n;
    this.#delivered = new Uint8Array(faults.n);
    const decided = (value: Values): void => {
      this.#undecided -= 1;
      if (value === ONE) this.#included += 1;
    };
    this.#broadcasts = new ReliableBroadcasts({
      self,
      faults,
      count: faults.n,
      vote: (proposer, type, digest) => void this.#votes.push({ type, proposer, digest }),
    });
    const votes = new RoundVotes(faults);
    this.#firstSupports = votes.at(1).supports;
    this.#consensuses = replicas.map((proposer) => {
      const vote = ({ type, round, values }: Omit<RoundVote, "proposer">): void =>
        void this.#votes.push({ type, proposer, round, values });
      const coordinator = (seq + proposer) % faults.n;
      return new BinaryConsensus({ self, faults, proposer, votes, coordinator, vote, decided });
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

  /** The votes that {@link takeVotes} has returned or the log has restored. Only these may be repeated. */
  get loggedVotes(): readonly DispelVote[] {
    return this.#votes.slice(0, this.#sentVotes);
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
    const { proposer, digest } = batch;
    if (this.#broadcasts.find(proposer, digest) !== undefined) return null;
    const isWanted = this.#broadcasts.certified(proposer) === digest;
    if (!isWanted) {
      if (from !== proposer) return null;
      if (this.#broadcasts.first(proposer) !== null) return Misbehaviour.Equivocation;
      if (!isValidWithMoves(batch, this.#options.hash)) return Misbehaviour.BadValue;
    }
    this.#broadcasts.keep(proposer, batch);
    this.#hasBegun = true;
    this.#options.persist(batch);
    if (!isWanted) this.#broadcasts.echo(proposer, batch);
    this.#follow(proposer);
    this.#conclude();
    return null;
  }

  onVotes(from: ReplicaId, votes: readonly DispelVote[]): void {
    const { n } = this.#options.faults;
    for (const vote of votes) {
      const { proposer } = vote;
      if (proposer >= n) continue;
      if ("round" in vote) this.#onRoundVote(from, vote);
      else if (vote.type === "echo") this.#broadcasts.onEcho(proposer, from, vote.digest);
      else this.#broadcasts.onReady(proposer, from, vote.digest);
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
      if (digest !== null) this.#broadcasts.certify(proposer, digest);
    }
  }

  /** The included batches in proposer order; null while the epoch is undecided or a batch is missing. */
  batches(): readonly DispelBatch[] | null {
    if (this.#outcome === null) return null;
    const batches: DispelBatch[] = [];
    for (const [proposer, digest] of this.#outcome.batches.entries()) {
      if (digest === null) continue;
      const batch = this.#broadcasts.find(proposer, digest);
      if (batch === undefined) return null;
      batches.push(batch);
    }
    return batches;
  }

  /** Digests of the certified batches that this replica does not hold. */
  missing(): readonly Digest[] {
    return this.#replicas.flatMap((proposer) => {
      const certified = this.#broadcasts.certified(proposer);
      return certified === null || this.#broadcasts.isDelivered(proposer) ? [] : [certified];
    });
  }

  find(digest: Digest): DispelBatch | undefined {
    for (const proposer of this.#replicas) {
      const batch = this.#broadcasts.find(proposer, digest);
      if (batch !== undefined) return batch;
    }
    return undefined;
  }

  /** The peers that have not echoed this replica's batch. */
  lacking(): readonly ReplicaId[] {
    const { self } = this.#options;
    return this.#replicas.filter(
      (replica) => replica !== self && !this.#broadcasts.isEchoedBy(self, replica),
    );
  }

  /** This replica's batch, or null if it has not proposed in this epoch. */
  get own(): DispelBatch | null {
    return this.#broadcasts.first(this.#options.self);
  }

  tick(): void {
    if (this.#outcome !== null) return;
    this.#ticks += 1;
    this.#wait();
    this.#conclude();
  }

  /**
   * Counts a tick although the outcome is known here, because a peer may need the votes that follow a timeout
   * (dispel.md 6.1). Returns the number of such ticks so far.
   */
  assist(): number {
    this.#wait();
    this.#giveUpLate();
    this.#assisted += 1;
    return this.#assisted;
  }

  /** Whether a quorum knows the outcome, so that nobody needs this replica's votes. */
  get isSettled(): boolean {
    return this.#consensuses === null;
  }

  /**
   * Frees the consensus state. Called once a quorum knows the outcome, so that no further votes are needed.
   */
  settle(): void {
    if (this.#outcome === null) return;
    this.#consensuses = null;
    this.#firstSupports = null;
  }

  /** Restores the epoch after a restart from all of its batches and own votes in the log. */
  recover(batches: readonly DispelBatch[], votes: readonly DispelVote[]): void {
    const { self } = this.#options;
    this.#votes.push(...votes);
    this.#sentVotes = this.#votes.length;
    this.onVotes(self, votes);
    for (const batch of batches) {
      this.#broadcasts.keep(batch.proposer, batch);
      this.#hasBegun = true;
      this.#broadcasts.echo(batch.proposer, batch);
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

  #wait(): void {
    if (this.#hasEnough) this.#patience += 1;
    for (const consensus of this.#consensuses ?? []) consensus.tick();
  }

  #onRoundVote(from: ReplicaId, vote: RoundVote): void {
    const { type, proposer, round, values } = vote;
    // Without faults all votes are supports in round 1. A consensus needs only those that may end the round.
    if (type === "support" && round === 1 && this.#firstSupports?.count(proposer, from, values) !== true)
      return;
    this.#consensuses?.[proposer]?.onVote(from, vote);
  }

  #follow(proposer: ReplicaId): void {
    if (this.#delivered[proposer] === 1 || !this.#broadcasts.isDelivered(proposer)) return;
    this.#delivered[proposer] = 1;
    this.#consensuses?.[proposer]?.onDelivered();
  }

  #conclude(): void {
    if (this.#outcome !== null || this.#consensuses === null) return;
    this.#giveUpLate();
    if (this.#undecided > 0) return;
    const batches = this.#consensuses.map((consensus, proposer) => this.#resultOf(consensus, proposer));
    if (!batches.includes(undefined))
      this.#outcome = new DispelDecided({ epoch: this.seq, batches: batches as (Digest | null)[] });
  }

  #giveUpLate(): void {
    const consensuses = this.#consensuses;
    if (consensuses === null || !this.#hasEnough) return;
    const { silent } = this.#options;
    const isOver = this.#patience >= PATIENCE;
    if (!isOver && silent.size === 0) return;
    this.#awaited = (this.#awaited ?? [...consensuses.keys()]).filter((proposer) => {
      if (!isOver && !silent.has(proposer)) return this.#delivered[proposer] === 0;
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
    return decision === ONE ? (this.#broadcasts.certified(proposer) ?? undefined) : null;
  }
}
