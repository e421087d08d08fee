import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";

/** Deadlines in a row that a late D-instance must meet to count as punctual again, after it was late for the first time. */
export const RECOVERY_MIN = 32;
/** The number doubles with each relapse, up to this limit. */
const RECOVERY_MAX = 1024;

export interface DecisionDeadlinesOptions {
  readonly port: Pick<Port, "setTimer" | "cancelTimer">;
  /** The timer of D-instance j is this timer plus j. */
  readonly firstTimer: TimerId;
  /** Time from the header of a slot to its decision, above which the slot is late. */
  readonly deadline: Micros;
}

/** The measurements of one D-instance. */
class Timing {
  /** The slot that is being timed; 0 if none. */
  slot: SequenceNumber = 0;
  expired = false;
  late = false;
  /** Deadlines met in a row. */
  met = 0;
  /** Deadlines that the D-instance must meet in a row after its latest relapse. */
  recovery: number = RECOVERY_MIN / 2;
}

/**
 * The O-primary times one slot of each D-instance at a time, from its header to its decision (dqbft.md H35). Where a coordinator
 * collects the votes for its own slots, a slow coordinator decides late, and execution waits for every slot that was ordered by its
 * header. `LagDetector` cannot see this delay if clients wait for their replies, because other decisions then stop too.
 */
export class DecisionDeadlines {
  readonly #options: DecisionDeadlinesOptions;
  /** Only D-instances that have been timed. */
  readonly #timings = new Map<ReplicaId, Timing>();
  #late = 0;

  constructor(options: DecisionDeadlinesOptions) {
    this.#options = options;
  }

  /** Whether the D-instance is late while at least as many others are punctual as are late. In an overloaded cluster none is slow. */
  isSlow(instance: ReplicaId): boolean {
    if (this.#late === 0 || this.#late > this.#timings.size - this.#late) return false;
    return this.#timings.get(instance)?.late === true;
  }

  /** Times this undecided slot, unless another slot of the D-instance is being timed. */
  start(instance: ReplicaId, seq: SequenceNumber): void {
    const timing = this.#timings.get(instance) ?? new Timing();
    if (timing.slot > 0) return;

    this.#timings.set(instance, timing);
    timing.slot = seq;
    timing.expired = false;
    this.#options.port.setTimer(this.#options.firstTimer + instance, this.#options.deadline);
  }

  /** Every slot of the D-instance up to `decided` is decided. */
  onDecided(instance: ReplicaId, decided: SequenceNumber): void {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0 || timing.slot > decided) return;

    this.cancel(instance);
    if (timing.expired) return;
    timing.met += 1;
    if (timing.met < timing.recovery) return;
    timing.met = 0;
    if (timing.late) this.#late -= 1;
    else timing.recovery = Math.max(RECOVERY_MIN, timing.recovery) / 2;
    timing.late = false;
  }

  /** Ends the measurement under way without a result. */
  cancel(instance: ReplicaId): void {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0) return;

    timing.slot = 0;
    if (!timing.expired) this.#options.port.cancelTimer(this.#options.firstTimer + instance);
  }

  /** The timer of this D-instance has expired. */
  expire(instance: ReplicaId): void {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0) return;

    timing.expired = true;
    timing.met = 0;
    if (timing.late) return;
    timing.late = true;
    timing.recovery = Math.min(RECOVERY_MAX, 2 * timing.recovery);
    this.#late += 1;
  }
}
