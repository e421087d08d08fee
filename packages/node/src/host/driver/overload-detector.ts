import { performance } from "node:perf_hooks";

/** Shortest time over which the load is measured. */
const PERIOD_MILLIS = 2_000;
/**
 * Processor utilisation above which a replica becomes crowded; it stays crowded until it falls to
 * `UNCROWDED_UTILISATION`.
 */
const CROWDED_UTILISATION = 0.85;
const UNCROWDED_UTILISATION = 0.6;

/** Clocks for measuring load, in milliseconds: elapsed time, and the processor time of this process. */
export interface LoadSource {
  elapsed(): number;
  processor(): number;
  /** Milliseconds in which the event loop had something to do. */
  active(): number;
}

const PROCESS_CLOCKS: LoadSource = {
  elapsed: () => performance.now(),
  processor: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  active: () => performance.eventLoopUtilization().active,
};

/**
 * Detects a saturated event loop. Load is the smaller of event-loop activity and processor time: a replica
 * that waits for a processor because other processes use them all would gain nothing from having fewer
 * clients.
 */
export class OverloadDetector {
  readonly #source: LoadSource;
  #measuredAt: number;
  #processorMillis: number;
  #activeMillis: number;
  #crowded = false;

  constructor(source: LoadSource = PROCESS_CLOCKS) {
    this.#source = source;
    this.#measuredAt = source.elapsed();
    this.#processorMillis = source.processor();
    this.#activeMillis = source.active();
  }

  /** Whether the load since the last measurement is high. Measured at most once per {@link PERIOD_MILLIS}. */
  get crowded(): boolean {
    const at = this.#source.elapsed();
    const span = at - this.#measuredAt;
    if (span < PERIOD_MILLIS) return this.#crowded;
    const [processor, active] = [this.#source.processor(), this.#source.active()];
    const busy = Math.min(processor - this.#processorMillis, active - this.#activeMillis) / span;
    [this.#measuredAt, this.#processorMillis, this.#activeMillis] = [at, processor, active];
    this.#crowded = busy > (this.#crowded ? UNCROWDED_UTILISATION : CROWDED_UTILISATION);
    return this.#crowded;
  }
}
