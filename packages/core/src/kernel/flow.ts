import type { Micros } from "./ids.ts";
import { BATCH_BYTES_MIN } from "./peer-links.ts";

/** The time for which a coordinator's batches may wait in queues. All queues are sized from this target. */
const TARGET_MICROS: Micros = 200_000;
const STAGE_FACTOR = 4;

/**
 * The time for which each stage lets its bytes wait. A stage allows more than the next one, so links stay full,
 * and the excess waits in the client, where it can still be refused (docs/design.md#flow-control).
 */
export const QUEUE_MICROS: Readonly<Record<"client" | "admission" | "coordinator" | "link", Micros>> = {
  client: TARGET_MICROS * STAGE_FACTOR,
  admission: TARGET_MICROS * (STAGE_FACTOR - 1),
  coordinator: TARGET_MICROS,
  link: TARGET_MICROS / STAGE_FACTOR,
};

/** The least time over which a rate is measured. */
export const RATE_MICROS: Micros = 1_000_000;
/** What a coordinator has told a client about its queue holds this long. */
export const REPORT_MICROS: Micros = 4_000_000;
/** A measurement or a place in a queue ends if nothing has renewed it for this long. */
export const STALE_MICROS: Micros = 10_000_000;
/** Bytes of which nothing was heard for this long no longer count as under way. */
export const LOST_MICROS: Micros = 30_000_000;

/** A window grows to at most this multiple of the bytes that it has just carried. */
export const GROWTH_MAX = 4;
/** A rate counts as rising if it exceeds the earlier rates by this factor. */
export const RISE_MIN = 1.25;
/** The weight of a new sample in a mean, and the most by which one sample shrinks a window. */
export const SAMPLE_WEIGHT = 0.25;
/** This many items may always be under way, so that one travels while another waits for its answer. */
export const UNDER_WAY_MIN = 2;
/** The bytes that a sender may always have under way. */
export const WINDOW_BYTES_MIN: number = UNDER_WAY_MIN * BATCH_BYTES_MIN;
/** A shorter message or request costs a link about as much as its votes, so flow control ignores it. */
export const BULK_BYTES_MIN = 4_096;
/** A replica gives credits and advice to at most this many sessions. */
export const SESSIONS_MAX = 16_384;

/** The mean after one more sample. A mean of 0 has had no sample. */
export function smoothed(mean: number, sample: number): number {
  return mean === 0 ? sample : mean + SAMPLE_WEIGHT * (sample - mean);
}

/** Measures bytes per second, in periods of at least the given length. */
export class RateMeter {
  /** Of the last complete period. */
  rate = 0;
  readonly #period: Micros;
  #start: Micros;
  #bytes = 0;

  constructor(now: Micros, period: Micros = RATE_MICROS) {
    this.#start = now;
    this.#period = period;
  }

  /** Counts bytes, and returns whether they have completed a period. */
  add(bytes: number, now: Micros): boolean {
    this.#bytes += bytes;
    if (now - this.#start < this.#period) return false;
    this.rate = Math.round((this.#bytes * 1e6) / (now - this.#start));
    this.#start = now;
    this.#bytes = 0;
    return true;
  }
}

/**
 * The limit of a stage after an item has passed. `carried` is all that has passed during the item's latency, and
 * `factor` is the stage's target latency over that latency. The limit becomes what that rate carries in the target.
 */
export function resized(limit: number, carried: number, factor: number, growthMax: number): number {
  // One late item may be due to a pause of a process, so a limit shrinks in steps.
  const kept = factor >= 1 ? limit : (1 - SAMPLE_WEIGHT) * limit;
  return Math.max(carried * Math.min(factor, growthMax), kept);
}

/** The limit on the bytes that a client or a coordinator has under way. */
export class StageWindow {
  bytes: number = 2 * WINDOW_BYTES_MIN;
  readonly #queue: Micros;
  readonly #growthMax: number;

  constructor(queue: Micros, growthMax: number = GROWTH_MAX) {
    this.#queue = queue;
    this.#growthMax = growthMax;
  }

  /**
   * Takes an item's latency, and all bytes that were answered meanwhile. The target is twice the least latency
   * and the stage's queue.
   */
  resize(carriedBytes: number, latency: Micros, leastLatency: Micros): void {
    const factor = (2 * leastLatency + this.#queue) / latency;
    this.bytes = Math.max(WINDOW_BYTES_MIN, resized(this.bytes, carriedBytes, factor, this.#growthMax));
  }
}
