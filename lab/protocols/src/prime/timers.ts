import type { Port } from "@destiny/core/effects/port";
import type { Micros, TimerId } from "@destiny/core/kernel/ids";
import type { OrdererContext } from "@destiny/core/ordering/orderer";

export const Timer = { Blame: 1, Acks: 2, Summary: 3, Proposal: 4, Measure: 5, Repair: 6 } as const;

/** The names under which recordings of simulations show these timers, by timer id. */
export const TIMER_NAMES: Readonly<Record<TimerId, string>> = {
  [Timer.Blame]: "suspicion",
  [Timer.Acks]: "acknowledgements",
  [Timer.Summary]: "summary",
  [Timer.Proposal]: "proposal",
  [Timer.Measure]: "turnaround",
  [Timer.Repair]: "repair",
};

/** Estimated time to send one message. Acknowledgements are buffered for n times this long. */
const MICROS_PER_MESSAGE = 20;
/**
 * Minimum interval between two summaries or two matrices, in microseconds per replica. The interval grows
 * with n because a matrix holds n² numbers and is sent to all replicas.
 */
const PERIOD_PER_REPLICA = 200;
/** The clock that measures the primary's turnaround ticks this many times per `suspicionDelay`. */
const TICKS_PER_DELAY = 64;

/** Prime's one-shot timers. They are armed on demand, so none runs in an idle cluster. */
export class Timers {
  readonly #port: Port;
  readonly #delays: ReadonlyMap<TimerId, Micros>;
  readonly #running = new Set<TimerId>();

  constructor(port: Port, { faults, parameters }: Pick<OrdererContext, "faults" | "parameters">) {
    const { orderBatchDelay, pullDelay, suspicionDelay } = parameters;
    const period = Math.max(orderBatchDelay, faults.n * PERIOD_PER_REPLICA);
    this.#port = port;
    this.#delays = new Map<TimerId, Micros>([
      [Timer.Acks, faults.n * MICROS_PER_MESSAGE],
      [Timer.Summary, period],
      [Timer.Proposal, period],
      [Timer.Measure, Math.ceil(suspicionDelay / TICKS_PER_DELAY)],
      [Timer.Repair, pullDelay],
    ]);
  }

  isRunning(timer: TimerId): boolean {
    return this.#running.has(timer);
  }

  /** Starts the timer unless it is already running. */
  arm(timer: TimerId): void {
    if (this.#running.has(timer)) return;
    this.#running.add(timer);
    this.#port.setTimer(timer, this.#delays.get(timer) ?? 0);
  }

  expired(timer: TimerId): void {
    this.#running.delete(timer);
  }
}
