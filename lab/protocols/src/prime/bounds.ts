import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { UNKNOWN } from "./messages.ts";

/** Number of round trips that a correct primary may take: the tolerated variation of network delays. */
const VARIABILITY = 4;
/** Minimum acceptable turnaround, in ticks. Allows for process pauses and disk writes. */
export const PATIENCE_MIN = 8;
/** A longer round trip replaces the estimate at once; a shorter one lowers it by 1/DECAY of the gap. */
const DECAY = 8;

/**
 * Aggregates the turnarounds and round trips that replicas report into the primary's turnaround and the bound
 * that it must meet (prime.md 6). Up to f replicas may report values that are too high or too low.
 */
export class Bounds {
  readonly #faults: FaultModel;
  readonly #self: ReplicaId;
  /** By replica: the longest turnaround of the primary that it reported in this view; 0 without a report. */
  readonly #turnarounds: number[];
  /** By replica: the round-trip time to this replica that it measured. */
  readonly #roundTrips: number[];
  /** By replica: the turnaround that it reports it could guarantee as primary. */
  readonly #offers: number[];

  constructor(self: ReplicaId, faults: FaultModel) {
    this.#self = self;
    this.#faults = faults;
    this.#turnarounds = new Array<number>(faults.n).fill(0);
    this.#roundTrips = new Array<number>(faults.n).fill(UNKNOWN);
    this.#offers = new Array<number>(faults.n).fill(UNKNOWN);
    this.#roundTrips[self] = 0;
  }

  /** Resets the turnarounds for a new view. Round-trip estimates are kept. */
  restart(): void {
    this.#turnarounds.fill(0);
  }

  onRoundTrip(from: ReplicaId, ticks: number): void {
    const known = this.#roundTrips[from] ?? UNKNOWN;
    const isNearer = known !== UNKNOWN && ticks < known;
    this.#roundTrips[from] = isNearer ? Math.floor(known - (known - ticks) / DECAY) : ticks;
  }

  /** Records a replica's report. Within a view, its reported turnaround can only grow. */
  onPace(from: ReplicaId, turnaround: number, bound: number): void {
    this.#turnarounds[from] = Math.max(this.#turnarounds[from] ?? 0, turnaround);
    this.#offers[from] = bound;
  }

  /** The turnaround that this replica could guarantee as primary to all but the f farthest replicas. */
  get own(): number {
    const roundTrip = this.#withoutHighest(this.#roundTrips);
    return roundTrip === UNKNOWN ? UNKNOWN : Math.max(PATIENCE_MIN, VARIABILITY * roundTrip);
  }

  /**
   * The acceptable turnaround: the (f + 1)-th highest of the turnarounds that replicas say they could
   * guarantee as primary. At least one correct replica has reported this value or a higher one.
   */
  get acceptable(): number {
    const offers = [...this.#offers];
    offers[this.#self] = this.own;
    return this.#withoutHighest(offers);
  }

  /** The (f + 1)-th lowest reported turnaround, because f faulty replicas may report no delay. */
  get turnaround(): number {
    return [...this.#turnarounds].sort((a, b) => a - b)[this.#faults.f] ?? 0;
  }

  /** The (f + 1)-th highest value, because f faulty replicas may report arbitrarily high values. */
  #withoutHighest(values: readonly number[]): number {
    return [...values].sort((a, b) => a - b)[this.#faults.available - 1] ?? UNKNOWN;
  }
}
