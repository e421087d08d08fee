import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";

/**
 * The number of consecutive deadlines that a dissemination instance (D-instance) must meet to count as
 * punctual again, after it was late for the first time.
 */
export const RECOVERY_MIN = 32;
/** The number of deadlines to meet doubles each time the D-instance is late again, up to this limit. */
const RECOVERY_MAX = 1024;
/** A slot is late if its decision takes this many times as long as the median decision of all D-instances. */
const MEDIANS_PER_DEADLINE = 3;
/** One sample of every D-instance moves the estimate of the median by at most about this share. */
const ESTIMATE_STEP = 1 / 4;
/** The deadline is at most this many times the shortest deadline. */
const DEADLINE_GROWTH_MAX = 16;

export interface DecisionDeadlinesOptions {
  /** The outlet for effects: asks the driver to set and cancel timers. */
  readonly port: Pick<Port, "setTimer" | "cancelTimer">;
  /** The id of the timer for D-instance 0. D-instance j uses this id plus j. */
  readonly firstTimer: TimerId;
  /** The shortest deadline: a slot that is decided within this time after its header is never late. */
  readonly deadline: Micros;
  /** The links' round trip, if the driver measures it. The estimate of the median is at least that long. */
  readonly transit?: { readonly roundTrip: Micros } | undefined;
}

/** The measurements of one D-instance. */
class Timing {
  /** The slot that is being timed; 0 if none. */
  slot: SequenceNumber = 0;
  /** The estimate of the median when the timing began, and how far the slot has exceeded it. */
  median: Micros = 0;
  exceeded: "nothing" | "median" | "deadline" = "nothing";
  late = false;
  /** The number of consecutive deadlines met. */
  met = 0;
  /** The number of consecutive deadlines that the D-instance must meet to count as punctual again. */
  recovery: number = RECOVERY_MIN / 2;
}

/**
 * Finds dissemination instances (D-instances) that decide late. The primary of the ordering instance times
 * one slot of each D-instance at a time, from its header to its decision (dqbft.md H35).
 *
 * If a coordinator collects the votes for its own slots, a slow coordinator decides late, and execution waits
 * for every slot that was ordered before its decision. `LagDetector` counts other decisions instead of time,
 * so it cannot see this delay when clients wait for their replies: the other decisions then stop too.
 *
 * The deadline follows the median of all D-instances, so that distance and load alone make no coordinator
 * slow. The core has no clock, so a timer of the estimated median runs first. The estimate falls when a
 * decision comes before that timer, and rises when the timer expires.
 */
export class DecisionDeadlines {
  readonly #options: DecisionDeadlinesOptions;
  /** The measurements by D-instance, created when a D-instance is first timed. */
  readonly #timings = new Map<ReplicaId, Timing>();
  #lateCount = 0;
  #median: Micros;

  constructor(options: DecisionDeadlinesOptions) {
    this.#options = options;
    this.#median = options.deadline;
  }

  /**
   * Whether the D-instance is late while at least half of the timed D-instances are punctual. If most are
   * late, the whole cluster is overloaded and no D-instance counts as slow.
   */
  isSlow(instance: ReplicaId): boolean {
    if (this.#lateCount === 0 || this.#lateCount > this.#timings.size - this.#lateCount) return false;
    return this.#timings.get(instance)?.late === true;
  }

  /** Times this undecided slot, unless another slot of the D-instance is being timed. */
  start(instance: ReplicaId, seq: SequenceNumber): void {
    const timing = this.#timings.get(instance) ?? new Timing();
    if (timing.slot > 0) return;

    this.#timings.set(instance, timing);
    timing.slot = seq;
    timing.median = Math.max(Math.ceil(this.#median), this.#options.transit?.roundTrip ?? 0);
    timing.exceeded = "nothing";
    this.#options.port.setTimer(this.#options.firstTimer + instance, timing.median);
  }

  /**
   * Called when all slots of the D-instance up to `decided` are decided. Ends the measurement of such a slot.
   */
  onDecided(instance: ReplicaId, decided: SequenceNumber): void {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0 || timing.slot > decided) return;

    this.cancel(instance);
    if (timing.exceeded === "deadline") return;
    if (timing.exceeded === "nothing") this.#moveMedian(-1);
    timing.met += 1;
    if (timing.met < timing.recovery) return;
    timing.met = 0;
    if (timing.late) this.#lateCount -= 1;
    else timing.recovery = Math.max(RECOVERY_MIN, timing.recovery) / 2;
    timing.late = false;
  }

  /** Ends the measurement under way without a result. */
  cancel(instance: ReplicaId): void {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0) return;

    timing.slot = 0;
    if (timing.exceeded !== "deadline") this.#options.port.cancelTimer(this.#options.firstTimer + instance);
  }

  /** Handles the expiry of a D-instance's timer. Returns whether the timed slot has missed its deadline. */
  onTimer(instance: ReplicaId): boolean {
    const timing = this.#timings.get(instance);
    if (timing === undefined || timing.slot === 0) return false;

    if (timing.exceeded === "nothing") {
      const { port, firstTimer } = this.#options;
      timing.exceeded = "median";
      this.#moveMedian(1);
      port.setTimer(firstTimer + instance, (MEDIANS_PER_DEADLINE - 1) * timing.median);
      return false;
    }
    timing.exceeded = "deadline";
    timing.met = 0;
    if (timing.late) return true;
    timing.late = true;
    timing.recovery = Math.min(RECOVERY_MAX, 2 * timing.recovery);
    this.#lateCount += 1;
    return true;
  }

  #moveMedian(direction: 1 | -1): void {
    const least = this.#options.deadline / MEDIANS_PER_DEADLINE;
    const moved = this.#median * (1 + (direction * ESTIMATE_STEP) / this.#timings.size);
    this.#median = Math.min(DEADLINE_GROWTH_MAX * least, Math.max(least, moved));
  }
}
