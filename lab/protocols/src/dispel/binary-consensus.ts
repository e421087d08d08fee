import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { BOTH, ONE, type RoundVote, type Values, ZERO } from "./messages.ts";
import type { RoundVotes, VotesOfRound } from "./round-votes.ts";

/** Peers' votes are kept for at most this many rounds beyond the current round. */
const ROUNDS_AHEAD = 16;
/** Rounds in which a replica keeps voting after it decides. By then all correct replicas have decided. */
const ROUNDS_AFTER = 2;

export interface BinaryConsensusOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** The replica whose batch is voted on. */
  readonly proposer: ReplicaId;
  /** The votes received, in tables that all binary consensuses of an epoch share. */
  readonly votes: RoundVotes;
  /** The coordinator of round 1. Each later round is coordinated by the next replica id, modulo n. */
  readonly coordinator: ReplicaId;
  /** Broadcasts one of this replica's votes. */
  readonly vote: (vote: Omit<RoundVote, "proposer">) => void;
  /** Called once with the decision: {@link ZERO} or {@link ONE}. */
  readonly decided: (value: Values) => void;
}

class Round {
  readonly votes: VotesOfRound;
  /**
   * The values that may be decided in this round, because a correct replica is known to have proposed them.
   */
  valid: Values | 0 = 0;
  suggestion: Values | 0 = 0;
  /** Ticks for which this replica has waited for the coordinator's suggestion. */
  waited = 0;
  /** This replica's estimate at the end of the round; 0 until the round ends. */
  outcome: Values | 0 = 0;

  constructor(votes: VotesOfRound) {
    this.votes = votes;
  }
}

/**
 * Decides whether an epoch includes one batch, by DBFT's binary consensus with a weak coordinator, which only
 * suggests a value (dispel.md 5). Delivery of the batch makes 1 valid without an exchange of estimates, so
 * without faults one exchange of votes decides.
 */
export class BinaryConsensus {
  readonly #options: BinaryConsensusOptions;
  readonly #proposer: ReplicaId;
  readonly #first: Round;
  /** The rounds after the first, indexed by round number. Without faults there are none. */
  readonly #rounds: Round[] = [];
  #round = 1;
  #hasStarted = false;
  #decision: Values | 0 = 0;
  #decidedIn = 0;

  constructor(options: BinaryConsensusOptions) {
    this.#options = options;
    this.#proposer = options.proposer;
    this.#first = new Round(options.votes.at(1));
  }

  /** The decided value, {@link ZERO} or {@link ONE}; 0 while undecided. */
  get decision(): Values | 0 {
    return this.#decision;
  }

  /**
   * Called when reliable broadcast delivers the batch. The value 1 becomes valid, and this replica supports 1
   * unless it has already voted in this consensus.
   */
  onDelivered(): void {
    const isNew = (this.#at(1).valid & ONE) === 0;
    this.#at(1).valid |= ONE;
    if (!this.#hasStarted) {
      this.#hasStarted = true;
      this.#support(this.#at(1), ONE);
    }
    if (isNew) this.#advance();
  }

  /**
   * Votes to exclude the batch (estimate 0), unless this replica has already voted. Called when the epoch has
   * enough other batches.
   */
  giveUp(): void {
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#estimate(1, ZERO);
    this.#advance();
  }

  /** Handles a peer's vote, or one of this replica's own votes replayed from the log. */
  onVote(from: ReplicaId, { type, round, values }: Omit<RoundVote, "proposer">): void {
    if (round > this.#round + ROUNDS_AHEAD && from !== this.#options.self) return;
    const at = this.#at(round);
    if (type === "estimate") this.#onEstimate(from, round, values);
    else if (type === "support") {
      if (!at.votes.supports.count(this.#proposer, from, values)) return;
    } else if (from === this.#coordinatorOf(round) && at.suggestion === 0) at.suggestion = values;
    this.#advance();
  }

  /** Resumes after a restart, once this replica's own votes have been replayed. */
  resume(): void {
    const { zeros, ones, supports } = this.#first.votes;
    const { self, proposer } = this.#options;
    if ([zeros, ones, supports].some((voters) => voters.has(proposer, self))) this.#hasStarted = true;
    this.#advance();
  }

  /** Counts one tick of waiting for the coordinator. The timeout grows with the round number. */
  tick(): void {
    const at = this.#at(this.#round);
    if (at.valid === 0 || this.#hasSupported(at)) return;
    at.waited += 1;
    this.#advance();
  }

  #onEstimate(from: ReplicaId, round: number, values: Values): void {
    const at = this.#at(round);
    const { quorum, oneCorrect } = this.#options.faults;
    const voters = values === ZERO ? at.votes.zeros : at.votes.ones;
    voters.add(this.#proposer, from);
    if (voters.size(this.#proposer) >= oneCorrect) this.#estimate(round, values);
    if (voters.size(this.#proposer) >= quorum) at.valid |= values;
  }

  #estimate(round: number, values: Values): void {
    const { self, vote } = this.#options;
    const { zeros, ones } = this.#at(round).votes;
    if ((values === ZERO ? zeros : ones).has(this.#proposer, self)) return;
    vote({ type: "estimate", round, values });
    this.#onEstimate(self, round, values);
  }

  /** Completes as many rounds as the votes received allow. */
  #advance(): void {
    while (this.#hasStarted && this.#finish(this.#at(this.#round))) {
      const { outcome } = this.#at(this.#round);
      this.#round += 1;
      this.#estimate(this.#round, outcome as Values);
    }
  }

  /** Takes the steps that are possible in the current round. Returns whether the next round must begin. */
  #finish(at: Round): boolean {
    this.#suggest(at);
    if (!this.#hasSupported(at) && this.#maySupport(at)) {
      const isSuggested = (at.suggestion & at.valid) !== 0;
      this.#support(at, (isSuggested ? at.suggestion : at.valid) as Values);
    }
    if (at.outcome === 0) {
      if (!this.#hasSupported(at)) return false;
      const supported = at.votes.supports.ofFirst(this.#proposer, at.valid);
      if (supported === 0) return false;
      this.#conclude(at, supported);
    }
    if (this.#decision === 0) return true;
    if (this.#round >= this.#decidedIn + ROUNDS_AFTER) return false;
    // If only one value is valid, all replicas decide in this round, and no further round is needed.
    return this.#round > this.#decidedIn || at.valid === BOTH;
  }

  /**
   * Ends the round: sets the next estimate, and decides if the only supported value is the round's parity (1
   * in odd rounds, 0 in even ones). If one correct replica decides, all correct replicas leave the round with
   * that value as their estimate, whatever the timing (dispel.md 5.1).
   */
  #conclude(at: Round, supported: Values): void {
    const parity = this.#round % 2 === 1 ? ONE : ZERO;
    at.outcome = supported === BOTH ? parity : supported;
    at.votes.supports.close(this.#proposer);
    if (supported !== parity || this.#decision !== 0) return;
    this.#decision = parity;
    this.#decidedIn = this.#round;
    this.#options.decided(parity);
  }

  #maySupport({ valid, suggestion, waited, votes }: Round): boolean {
    if (valid === 0) return false;
    const zeros = votes.zeros.size(this.#proposer);
    const ones = votes.ones.size(this.#proposer);
    const isUnanimous = Math.min(zeros, ones) === 0 && valid !== BOTH;
    const hasAll = isUnanimous && Math.max(zeros, ones) >= this.#options.faults.available;
    return hasAll || (suggestion & valid) !== 0 || waited > this.#round;
  }

  #hasSupported({ votes }: Round): boolean {
    return votes.supports.has(this.#proposer, this.#options.self);
  }

  #support(at: Round, values: Values): void {
    const { self, vote } = this.#options;
    if (this.#hasSupported(at)) return;
    at.votes.supports.count(this.#proposer, self, values);
    vote({ type: "support", round: this.#round, values });
  }

  /**
   * Suggests a valid value if this replica coordinates the round. In round 1 the coordinator waits until some
   * replica has sent an estimate: until then replicas support 1 on delivery, and none waits for a suggestion.
   */
  #suggest(at: Round): void {
    const { valid, suggestion, votes } = at;
    if (valid === 0 || suggestion !== 0 || this.#coordinatorOf(this.#round) !== this.#options.self) return;
    if (this.#round === 1 && votes.zeros.size(this.#proposer) + votes.ones.size(this.#proposer) === 0) return;
    const values = valid === BOTH ? ONE : valid;
    at.suggestion = values;
    this.#options.vote({ type: "suggestion", round: this.#round, values });
  }

  #coordinatorOf(round: number): ReplicaId {
    return (this.#options.coordinator + round - 1) % this.#options.faults.n;
  }

  #at(round: number): Round {
    if (round === 1) return this.#first;
    let at = this.#rounds[round];
    if (at === undefined) {
      at = new Round(this.#options.votes.at(round));
      this.#rounds[round] = at;
    }
    return at;
  }
}
