import { GROWTH_MAX, QUEUE_MICROS, RISE_MIN, smoothed, UNDER_WAY_MIN } from "../kernel/flow.ts";
import type { Micros } from "../kernel/ids.ts";
import { chunkBytesMinOf } from "../kernel/peer-links.ts";

/** The link is full once the bytes of this many round trips were late, and its rate has not grown. */
const LATE_ROUNDS_MAX = 3;

/**
 * Keeps a distant link's window ahead of TCP's slow start. Until TCP has found the link's rate, bytes wait in
 * the kernel although the link is not full. A window that shrank for that delay would keep TCP from finding
 * the rate.
 */
class StartUp {
  /** The most bytes that a round trip has carried: so far, and when the rate last counted as higher. */
  #peakBytes = 0;
  #grownBytes = 0;
  #lateBytes = 0;

  /** The least window; 0 once the link is full. */
  get windowBytes(): number {
    return this.#lateBytes < LATE_ROUNDS_MAX * this.#peakBytes ? GROWTH_MAX * this.#peakBytes : 0;
  }

  /** Takes an acknowledgement's rate in bytes for each round trip, and its bytes if they have waited too long. */
  onSample(carriedBytes: number, lateBytes: number): void {
    this.#peakBytes = Math.max(this.#peakBytes, carriedBytes);
    this.#lateBytes += lateBytes;
    if (carriedBytes <= RISE_MIN * this.#grownBytes) return;
    this.#grownBytes = carriedBytes;
    this.#lateBytes = 0;
  }
}

/** Sent bytes may wait for this fraction of the rest of the round trip, beyond the link's target. */
const ROUND_TRIP_FRACTION = 0.25;
const CHUNK_BYTES_MAX = 1_048_576;
/**
 * The first windows of all links are sent before the uplink's rate is known. Beyond this many links their sum
 * shrinks, because more votes share that uplink.
 */
const FIRST_WINDOW = { bytes: 32_768, links: 6 };
/** A round trip that exceeds the base by less than this confirms the base. */
const BASE_TOLERANCE_MICROS: Micros = 10_000;
/**
 * How often an unconfirmed base is measured again. That costs up to three round trips, so a distant peer has
 * a longer period.
 */
const BASE_PERIOD_MICROS = { near: 5_000_000, distant: 30_000_000 };

/** What one acknowledgement shows about the newest chunk that it covers. */
export interface WindowSample {
  readonly roundTrip: Micros;
  /** The time on the way to the peer, plus the unknown difference between the two clocks. */
  readonly oneWay: Micros;
  /** The unacknowledged bytes just after the chunk was sent. */
  readonly inFlightBytes: number;
  /** The bytes of all chunks that the acknowledgement covers. */
  readonly ackedBytes: number;
  /** Whether the processor at either end is busy. */
  readonly isBusy: boolean;
}

/**
 * The limit on a link's unacknowledged bytes. It follows the delay on the way to the peer, so that the link
 * is full and its buffers hold little. The delay on the way back is due to other traffic.
 */
export class LinkWindow {
  readonly #host: { readonly linkCount: number };
  /** Null until bytes are acknowledged, because the first window depends on the links that open meanwhile. */
  #bytes: number | null = null;
  /** The round trip without any queue of this link's own bytes. */
  base: Micros = Number.POSITIVE_INFINITY;
  /** From this time on, the link sends one short chunk at a time, until the base is measured again. */
  baseExpiresAt: Micros = Number.POSITIVE_INFINITY;
  /** The smoothed round trip; 0 if unknown. */
  roundTrip: Micros = 0;
  /** The least round trip on this connection. Unlike the base, it is not measured again under load. */
  leastRoundTrip: Micros = Number.POSITIVE_INFINITY;
  #leastOneWay: Micros = Number.POSITIVE_INFINITY;
  /** Null unless the base is being measured again. */
  #measuresUntil: Micros | null = null;
  readonly #startUp = new StartUp();

  constructor(host: { readonly linkCount: number }) {
    this.#host = host;
  }

  get bytes(): number {
    if (this.#bytes !== null) return this.#bytes;
    const fraction = Math.min(1, FIRST_WINDOW.links / this.#host.linkCount);
    return Math.max(UNDER_WAY_MIN * this.chunkBytesMin, fraction * fraction * FIRST_WINDOW.bytes);
  }

  get chunkBytesMin(): number {
    return chunkBytesMinOf(this.#host.linkCount);
  }

  /** Whether a delay may still be due to TCP's slow start. */
  get isStartingUp(): boolean {
    return this.leastRoundTrip >= QUEUE_MICROS.link && this.#startUp.windowBytes > 0;
  }

  get chunkBytes(): number {
    // The time that a chunk takes to send counts as waiting, so it must not exceed the time that is allowed.
    const chunks = Math.max(3, this.roundTrip / QUEUE_MICROS.link);
    return Math.min(Math.max(Math.floor(this.bytes / chunks), this.chunkBytesMin), CHUNK_BYTES_MAX);
  }

  /**
   * Notes a short chunk on the empty link. The route may have changed, or other programs may keep a queue on
   * it.
   */
  onMeasuring(): void {
    if (this.#measuresUntil !== null) return;
    this.base = Number.POSITIVE_INFINITY;
    this.#leastOneWay = Number.POSITIVE_INFINITY;
    // The replica's other links need one round trip to become empty, and one to measure.
    this.#measuresUntil = this.baseExpiresAt + 2 * this.roundTrip;
  }

  onSample(sample: WindowSample, now: Micros): void {
    const { roundTrip, oneWay } = sample;
    this.roundTrip = Math.round(smoothed(this.roundTrip, roundTrip));
    this.base = Math.min(this.base, roundTrip);
    this.leastRoundTrip = Math.min(this.leastRoundTrip, roundTrip);
    // The wait on one way is at most that on both, which corrects a drift of the clocks.
    this.#leastOneWay = Math.max(Math.min(this.#leastOneWay, oneWay), oneWay - (roundTrip - this.base));
    if (
      this.#measuresUntil === null
        ? roundTrip < this.base + BASE_TOLERANCE_MICROS
        : now >= this.#measuresUntil
    ) {
      const period = this.base < QUEUE_MICROS.link ? BASE_PERIOD_MICROS.near : BASE_PERIOD_MICROS.distant;
      // A replica's links measure at the same moments. Otherwise each would take the others' queue in their uplink for its base.
      this.baseExpiresAt = Math.ceil(now / period + 0.5) * period;
      this.#measuresUntil = null;
    }
    if (this.#bytes !== null || sample.ackedBytes > 0) this.#resize(sample);
  }

  /** Lowers the window to `bytes`, but not below its minimum. */
  limitTo(bytes: number): void {
    if (bytes < this.bytes) this.#bytes = Math.max(bytes, UNDER_WAY_MIN * this.chunkBytesMin);
  }

  #resize({ roundTrip, oneWay, inFlightBytes, ackedBytes, isBusy }: WindowSample): void {
    const queued = oneWay - this.#leastOneWay;
    // A smaller window would not shorten the wait for a busy processor.
    const allowed = isBusy ? QUEUE_MICROS.coordinator : QUEUE_MICROS.link;
    const factor = 1 + (ROUND_TRIP_FRACTION * (roundTrip - queued) + allowed - queued) / roundTrip;
    // A link without a queue may be far from full, however long its round trip is.
    const isEmpty = queued < BASE_TOLERANCE_MICROS;
    const growth = isEmpty ? GROWTH_MAX : Math.min(factor, GROWTH_MAX);
    // The constant term makes links that share a bottleneck converge to equal windows.
    const fitting = Math.min(inFlightBytes, this.bytes) * growth + this.chunkBytesMin;
    if (fitting > this.bytes) this.#bytes = Math.min(fitting, this.bytes + (GROWTH_MAX - 1) * ackedBytes);
    // One late acknowledgement may be due to a pause or a lost packet, so a round trip at most halves the window.
    else if (factor < 1) this.limitTo(Math.max(fitting, this.bytes - ackedBytes / 2));
    if (this.leastRoundTrip < QUEUE_MICROS.link) return;
    this.#startUp.onSample((inFlightBytes * this.leastRoundTrip) / roundTrip, factor < 1 ? ackedBytes : 0);
    this.#bytes = Math.max(this.bytes, this.#startUp.windowBytes);
  }
}
