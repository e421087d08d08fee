import type { Micros } from "../kernel/ids.ts";

/** The time for which sent bytes may wait in the kernel and the network, beyond {@link BASE_FACTOR} base round trips. */
export const QUEUE_MICROS: Micros = 50_000;
const BASE_FACTOR = 1.25;
/** Takes the place of {@link QUEUE_MICROS} while a processor is busy: a smaller window would not shorten that delay. */
const BUSY_QUEUE_MICROS: Micros = 300_000;
/** Smaller chunks would spend too much of a link on headers and acknowledgements. */
export const CHUNK_BYTES_MIN = 4_096;
const CHUNK_BYTES_MAX = 1_048_576;
const WINDOW_BYTES_MIN = 2 * CHUNK_BYTES_MIN;
const FIRST_WINDOW_BYTES = 32_768;
const WINDOW_BYTES_MAX = 67_108_864;
/** The window grows to at most this multiple of the bytes that were in flight. */
const GROWTH_MAX = 4;
/** A round trip that exceeds the base by less than this confirms the base. */
const BASE_TOLERANCE_MICROS: Micros = 10_000;
/** How often an unconfirmed base is measured again. That costs up to two round trips, so a distant peer has a longer period. */
const BASE_PERIOD_MICROS = { near: 5_000_000, distant: 15_000_000 };

/** What one acknowledgement shows about the newest chunk that it covers. */
export interface WindowSample {
  readonly roundTrip: Micros;
  /** The unacknowledged bytes just after the chunk was sent. */
  readonly inFlightBytes: number;
  /** The bytes of all chunks that the acknowledgement covers. */
  readonly ackedBytes: number;
  /** Whether the processor at either end is busy. */
  readonly isBusy: boolean;
}

/** The limit on a link's unacknowledged bytes. It follows the delay, so that the link is full and its buffers hold little. */
export class LinkWindow {
  bytes: number = FIRST_WINDOW_BYTES;
  /** The round trip without any queue of this link's own bytes. */
  base: Micros = Number.POSITIVE_INFINITY;
  /** From this time on, the link sends one short chunk at a time, until the base is measured again. */
  baseExpiresAt: Micros = Number.POSITIVE_INFINITY;
  /** The smoothed round trip; 0 if unknown. */
  roundTrip: Micros = 0;

  get chunkBytes(): number {
    return Math.min(Math.max(Math.floor(this.bytes / 3), CHUNK_BYTES_MIN), CHUNK_BYTES_MAX);
  }

  /** Makes the next sample the base. The route may have changed, or other programs may keep a queue on it. */
  forgetBase(): void {
    this.base = Number.POSITIVE_INFINITY;
  }

  onSample({ roundTrip, inFlightBytes, ackedBytes, isBusy }: WindowSample, now: Micros): void {
    this.roundTrip += Math.round((roundTrip - this.roundTrip) / (this.roundTrip === 0 ? 1 : 4));
    this.base = Math.min(this.base, roundTrip);
    if (roundTrip < this.base + BASE_TOLERANCE_MICROS) {
      const period = this.base < QUEUE_MICROS ? BASE_PERIOD_MICROS.near : BASE_PERIOD_MICROS.distant;
      // A replica's links measure at the same moments. Otherwise each would take the others' queue in their uplink for its base.
      this.baseExpiresAt = Math.ceil(now / period + 0.5) * period;
    }

    const factor = (BASE_FACTOR * this.base + (isBusy ? BUSY_QUEUE_MICROS : QUEUE_MICROS)) / roundTrip;
    // A link without a queue is far from full, however long its round trip is.
    const isEmpty = roundTrip < this.base + QUEUE_MICROS / 4;
    // The constant term makes links that share a bottleneck converge to equal windows.
    const fitting = inFlightBytes * (isEmpty ? GROWTH_MAX : Math.min(factor, GROWTH_MAX)) + CHUNK_BYTES_MIN;
    if (fitting > this.bytes)
      this.bytes = Math.min(fitting, this.bytes + (GROWTH_MAX - 1) * ackedBytes, WINDOW_BYTES_MAX);
    // One late acknowledgement may be due to a pause or a lost packet, so a round trip at most halves the window.
    else if (factor < 1) this.bytes = Math.max(fitting, this.bytes - ackedBytes / 2, WINDOW_BYTES_MIN);
  }
}
