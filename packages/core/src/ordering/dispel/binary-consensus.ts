import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId } from "../../kernel/ids.ts";
import { ReplicaSet } from "../../kernel/replica-set.ts";
import { BOTH, ONE, type RoundVote, type Values, ZERO } from "./messages.ts";

/** Rounds ahead of ours of which votes are kept. */
const ROUNDS_AHEAD = 16;
/** Rounds in which a replica goes on to vote after it has decided: then all have. */
const ROUNDS_AFTER = 2;

export interface BinaryConsensusOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** Coordinates the first round; the next one that after it, and so on. */
  readonly coordinator: ReplicaId;
  /** Tells the others. */
  readonly vote: (vote: Omit<RoundVote, "proposer">) => void;
  /** Told once: {@link ZERO} or {@link ONE}. */
  readonly decided: (value: Values) => void;
}

/** The replicas that have said which values they support, and these values in the order in which they came. */
class Supports extends ReplicaSet {
  /** Where the values change: to which, and after how many supports. Without faults there is one entry. */
  #runs: readonly { readonly values: Values; readonly from: number }[] = [];
  #last: Values | 0 = 0;

  /** The first of each replica counts. */
  set(replica: ReplicaId, values: Values): void {
    if (!this.add(replica) || values === this.#last) return;
    this.#last = values;
    this.#runs = this.#runs.concat({ values, from: this.size - 1 });
  }

  /**
   * All that the first so many replicas support whose values are valid; 0 if there are too few. What others support that is not valid
   * here does not count until it is: one faulty vote must not stop the round.
   */
  ofFirst(enough: number, valid: Values | 0): Values | 0 {
    if (this.size < enough) return 0;
    let count = 0;
    let union = 0;
    for (const [index, { values, from }] of this.#runs.entries()) {
      if ((values & ~valid) !== 0) continue;
      union |= values;
      count += (this.#runs[index + 1]?.from ?? this.size) - from;
      if (count >= enough) return union as Values;
    }
    return 0;
  }
}

class Round {
  /** Who estimates 0, and who 1. */
  readonly estimates: readonly [ReplicaSet, ReplicaSet] = [new ReplicaSet(), new ReplicaSet()];
  /** Values that a correct replica has proposed. */
  valid: Values | 0 = 0;
  suggestion: Values | 0 = 0;
  readonly supports = new Supports();
  /** Ticks for which we have waited for the coordinator. */
  waited = 0;
  /** The estimate at its end; 0 until then. */
  outcome: Values | 0 = 0;
}

/**
 * Whether one batch is part of an epoch: DBFT's binary consensus with a coordinator that only suggests (dispel.md 5). A delivered
 * batch counts as a valid estimate of 1, so without faults one exchange of votes decides.
 */
export class BinaryConsensus {
  readonly #options: BinaryConsensusOptions;
  readonly #available: number;
  readonly #first = new Round();
  /** By number, the rounds after the first. Without faults there are none. */
  readonly #rounds: Round[] = [];
  #round = 1;
  #hasStarted = false;
  #decision: Values | 0 = 0;
  #decidedIn = 0;

  constructor(options: BinaryConsensusOptions) {
    this.#options = options;
    this.#available = options.faults.available;
  }

  /** {@link ZERO} or {@link ONE}; 0 while it is open. */
  get decision(): Values | 0 {
    return this.#decision;
  }

  /** The batch is delivered: 1 is valid, and our estimate if we had none. */
  onDelivered(): void {
    const isNew = (this.#at(1).valid & ONE) === 0;
    this.#at(1).valid |= ONE;
    if (!this.#hasStarted) {
      this.#hasStarted = true;
      this.#support(this.#at(1), ONE);
    }
    if (isNew) this.#advance();
  }

  /** The others have enough batches without this one. */
  giveUp(): void {
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#estimate(1, ZERO);
    this.#advance();
  }

  /** Any vote, our own too: then it may come from the log. */
  onVote(from: ReplicaId, { type, round, values }: Omit<RoundVote, "proposer">): void {
    if (round > this.#round + ROUNDS_AHEAD) return;
    const at = this.#at(round);
    if (type === "estimate") this.#onEstimate(from, round, values);
    else if (type === "support") {
      if (at.outcome !== 0) return;
      at.supports.set(from, values);
      if (at.supports.size < this.#available) return;
    } else if (from === this.#coordinatorOf(round) && at.suggestion === 0) at.suggestion = values;
    this.#advance();
  }

  /** After a restart, when our own votes have been read again. */
  resume(): void {
    const first = this.#at(1);
    const { self } = this.#options;
    if (first.estimates[0].has(self) || first.estimates[1].has(self) || first.supports.has(self)) {
      this.#hasStarted = true;
    }
    this.#advance();
  }

  /** Time has passed. Each round waits for its coordinator longer than the one before. */
  tick(): void {
    const at = this.#at(this.#round);
    if (at.valid === 0 || at.supports.has(this.#options.self)) return;
    at.waited += 1;
    this.#advance();
  }

  #onEstimate(from: ReplicaId, round: number, values: Values): void {
    const at = this.#at(round);
    const { quorum, oneCorrect } = this.#options.faults;
    const supporters = at.estimates[values === ZERO ? 0 : 1];
    supporters.add(from);
    if (supporters.size >= oneCorrect) this.#estimate(round, values);
    if (supporters.size >= quorum) at.valid |= values;
  }

  #estimate(round: number, values: Values): void {
    const { self, vote } = this.#options;
    if (this.#at(round).estimates[values === ZERO ? 0 : 1].has(self)) return;
    vote({ type: "estimate", round, values });
    this.#onEstimate(self, round, values);
  }

  /** Does what has become possible in this round, and in those after it. */
  #advance(): void {
    while (this.#hasStarted && this.#finish(this.#at(this.#round))) {
      const { outcome } = this.#at(this.#round);
      this.#round += 1;
      this.#estimate(this.#round, outcome as Values);
    }
  }

  /** Whether the next round must begin. */
  #finish(at: Round): boolean {
    const { self, faults } = this.#options;
    this.#suggest(at);
    if (!at.supports.has(self) && this.#maySupport(at)) {
      const isSuggested = (at.suggestion & at.valid) !== 0;
      this.#support(at, (isSuggested ? at.suggestion : at.valid) as Values);
    }
    if (at.outcome === 0) {
      if (!at.supports.has(self)) return false;
      const supported = at.supports.ofFirst(faults.available, at.valid);
      if (supported === 0) return false;
      this.#conclude(at, supported);
    }
    if (this.#decision === 0) return true;
    if (this.#round >= this.#decidedIn + ROUNDS_AFTER) return false;
    // Where only one value is valid, everybody decides in this round.
    return this.#round > this.#decidedIn || at.valid === BOTH;
  }

  /** Safe whatever the timing: if somebody decides here, all others leave the round with the same estimate (dispel.md 5.1). */
  #conclude(at: Round, supported: Values): void {
    const parity = this.#round % 2 === 1 ? ONE : ZERO;
    at.outcome = supported === BOTH ? parity : supported;
    if (supported !== parity || this.#decision !== 0) return;
    this.#decision = parity;
    this.#decidedIn = this.#round;
    this.#options.decided(parity);
  }

  #maySupport({ valid, suggestion, waited, estimates }: Round): boolean {
    if (valid === 0) return false;
    const [zeros, ones] = estimates;
    const isUnanimous = Math.min(zeros.size, ones.size) === 0 && valid !== BOTH;
    const hasAll = isUnanimous && Math.max(zeros.size, ones.size) >= this.#options.faults.available;
    return hasAll || (suggestion & valid) !== 0 || waited > this.#round;
  }

  #support(at: Round, values: Values): void {
    const { self, vote } = this.#options;
    if (at.supports.has(self)) return;
    at.supports.set(self, values);
    vote({ type: "support", round: this.#round, values });
  }

  /** In the first round only if somebody estimates: else everybody has the batch and waits for nobody. */
  #suggest(at: Round): void {
    const { valid, suggestion, estimates } = at;
    if (valid === 0 || suggestion !== 0 || this.#coordinatorOf(this.#round) !== this.#options.self) return;
    if (this.#round === 1 && estimates[0].size + estimates[1].size === 0) return;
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
      at = new Round();
      this.#rounds[round] = at;
    }
    return at;
  }
}
