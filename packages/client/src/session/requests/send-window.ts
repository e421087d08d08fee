import { GROWTH_MAX, QUEUE_MICROS, StageWindow, smoothed } from "@destiny/core/kernel/flow";
import type { Micros } from "@destiny/core/kernel/ids";
import { BATCH_BYTES_MIN } from "@destiny/core/kernel/peer-links";

/**
 * A cluster is distant if no reply is quicker than `micros`. It has spare time while replies take at most
 * `slowdownMax` times as long as the quickest.
 */
const DISTANT = { micros: 60_000, slowdownMax: 1.15 };

/** What the window needs to know of an answered request. */
interface Answered {
  readonly bytes: number;
  readonly sentAt: Micros;
  /** The window's `servedBytes` when the request was sent. */
  readonly servedBefore: number;
}

/**
 * Measures a connection's replies, and limits its bytes in flight to what the cluster serves during twice the
 * least latency and its {@link QUEUE_MICROS}. The rest waits in the client, where it can still be refused as not
 * executed (docs/design.md#admission-control).
 */
export class SendWindow extends StageWindow {
  /** The size at which a bundle is full. */
  bundleBytes: number = BATCH_BYTES_MIN;
  servedBytes = 0;
  /**
   * The time within which nearly every reply has recently come: 1.5 to 2 times their mean latency; 0 before
   * the first reply.
   */
  replyMicros: Micros = 0;
  /** No further request is sent while this many are in flight. */
  places: number;
  readonly #pipeline: number;
  readonly #distantPipeline: number;
  #latency: Micros = 0;
  #deviation: Micros = 0;
  #leastLatency: Micros = Number.POSITIVE_INFINITY;

  constructor(pipeline: number, distantPipeline: number = pipeline) {
    // The window must open sooner than the coordinator's, which grows only with the bytes that arrive.
    super(QUEUE_MICROS.client, 2 * GROWTH_MAX);
    this.places = pipeline;
    this.#distantPipeline = distantPipeline;
    this.#pipeline = pipeline;
  }

  /**
   * The interval between requests at which the pipeline lasts until the next reply. Undefined unless the
   * latency is due to distance, and not to load.
   */
  get spacingMicros(): Micros | undefined {
    const mean = this.#latency;
    const least = this.#leastLatency;
    if (Math.min(mean, least) < DISTANT.micros || mean > DISTANT.slowdownMax * least) return undefined;
    return mean / Math.max(1, this.places - 1);
  }

  onAnswered({ bytes, sentAt, servedBefore }: Answered, now: Micros): void {
    this.servedBytes += bytes;
    const served = this.servedBytes - servedBefore;
    const latency = Math.max(1, now - sentAt);
    this.#deviation = smoothed(this.#deviation, Math.abs(latency - (this.#latency || latency)));
    this.#latency = smoothed(this.#latency, latency);
    const spread = Math.min(Math.max(4 * this.#deviation, this.#latency / 2), this.#latency);
    this.replyMicros = Math.ceil(this.#latency + spread);
    // A connection that begins under load never sees the latency of idle links.
    this.#leastLatency = Math.min(this.#leastLatency, latency, QUEUE_MICROS.client);
    // While the places become fewer, every second reply still frees one.
    const places = this.places + (this.spacingMicros === undefined ? -0.5 : 1);
    this.places = Math.max(this.#pipeline, Math.min(places, this.#distantPipeline));

    this.resize(served, latency, this.#leastLatency);
    this.bundleBytes = Math.max(BATCH_BYTES_MIN, this.bytes / this.#pipeline);
  }
}
