import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";

/** A replica lags if it has not executed what a correct replica had reported this many status periods ago. */
const LAG_PERIODS = 2;
/** A replica that has caught up gets no clients for this many periods. */
const PROBATION_PERIODS = 5;

/**
 * Finds the replicas that cannot keep up with the order. A false report affects only the verdict on its
 * sender.
 */
export class Laggards {
  readonly #faults: FaultModel;
  /** The slot that f + 1 replicas had executed, for each recent period, oldest first. */
  readonly #frontiers: SequenceNumber[] = [];
  readonly #laggedIn = new Map<ReplicaId, number>();
  #period = 0;

  constructor(faults: FaultModel) {
    this.#faults = faults;
  }

  /**
   * Ends a status period, with the last executed slot of each replica that has reported one. `batchSeconds`
   * multiplies the allowed lag.
   */
  renew(
    reports: readonly { readonly peer: ReplicaId; readonly executed: SequenceNumber }[],
    batchSeconds: number,
  ): void {
    this.#period += 1;
    const descending = reports.map(({ executed }) => executed).sort((a, b) => b - a);
    this.#frontiers.push(descending[this.#faults.oneCorrect - 1] ?? 0);
    const due = this.#frontiers.splice(0, this.#frontiers.length - LAG_PERIODS * batchSeconds).at(-1) ?? 0;
    for (const { peer, executed } of reports) if (executed < due) this.#laggedIn.set(peer, this.#period);
  }

  has(replica: ReplicaId): boolean {
    return this.#period - (this.#laggedIn.get(replica) ?? Number.NEGATIVE_INFINITY) < PROBATION_PERIODS;
  }
}
