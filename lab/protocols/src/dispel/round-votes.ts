import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Voters } from "@destiny/core/ordering/tallies";
import type { Values } from "./messages.ts";

/** Consecutive support votes with equal values, and the position of the first of them. */
interface Run {
  readonly values: Values;
  readonly from: number;
}

const NO_RUNS: readonly Run[] = [];

/** The support votes of one round, by proposer: the senders, and the supported values in order of arrival. */
export class Supports extends Voters {
  readonly #enough: number;
  /** Run-length encoding of the votes. Without faults there is one run. */
  readonly #runs: (readonly Run[])[];
  /** The values of the last run; 0 before the first vote. */
  readonly #last: Uint8Array;
  /** 1 once the round has ended. */
  readonly #isClosed: Uint8Array;

  constructor({ n, available }: FaultModel) {
    super(n, n);
    this.#enough = available;
    this.#runs = new Array<readonly Run[]>(n).fill(NO_RUNS);
    this.#last = new Uint8Array(n);
    this.#isClosed = new Uint8Array(n);
  }

  /**
   * Records a support vote. Only the first vote of each replica counts. Returns whether the round is still
   * open and has n − f votes, so that it may end.
   */
  count(proposer: ReplicaId, from: ReplicaId, values: Values): boolean {
    if (this.#isClosed[proposer] === 1) return false;
    if (this.add(proposer, from) && values !== this.#last[proposer]) {
      this.#last[proposer] = values;
      this.#runs[proposer] = this.#runsOf(proposer).concat({ values, from: this.size(proposer) - 1 });
    }
    return this.size(proposer) >= this.#enough;
  }

  /** Ignores all further votes on a proposer's batch, because the round has ended. */
  close(proposer: ReplicaId): void {
    this.#isClosed[proposer] = 1;
  }

  /**
   * The union of the values in the first n − f votes that support only valid values; 0 if there are too few
   * such votes. A vote for a value that is not yet valid here is skipped, so one faulty vote cannot block the
   * round.
   */
  ofFirst(proposer: ReplicaId, valid: Values | 0): Values | 0 {
    const size = this.size(proposer);
    if (size < this.#enough) return 0;
    const runs = this.#runsOf(proposer);
    let count = 0;
    let union = 0;
    for (const [index, { values, from }] of runs.entries()) {
      if ((values & ~valid) !== 0) continue;
      union |= values;
      count += (runs[index + 1]?.from ?? size) - from;
      if (count >= this.#enough) return union as Values;
    }
    return 0;
  }

  #runsOf(proposer: ReplicaId): readonly Run[] {
    return this.#runs[proposer] as readonly Run[];
  }
}

/** The votes of one round in all binary consensuses of an epoch. The proposer is the number of the ballot. */
export interface VotesOfRound {
  /** The replicas that sent the estimate 0. */
  readonly zeros: Voters;
  /** The replicas that sent the estimate 1. */
  readonly ones: Voters;
  readonly supports: Supports;
}

/** The votes of all rounds in all binary consensuses of an epoch. */
export class RoundVotes {
  readonly #faults: FaultModel;
  readonly #rounds: VotesOfRound[] = [];

  constructor(faults: FaultModel) {
    this.#faults = faults;
  }

  /** Returns the votes of a round, creating them if needed. The caller limits the round number. */
  at(round: number): VotesOfRound {
    const { n } = this.#faults;
    this.#rounds[round] ??= {
      zeros: new Voters(n, n),
      ones: new Voters(n, n),
      supports: new Supports(this.#faults),
    };
    return this.#rounds[round];
  }
}
