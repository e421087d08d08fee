import type { Micros } from "@destiny/core/kernel/ids";
import type { QueueReport } from "@destiny/core/wire/client-link";

/**
 * The time for which requests may wait in the cluster's queues. It is above a coordinator's own limit, so
 * that the coordinator has full batches.
 */
const QUEUE_MICROS: Micros = 700_000;
/** Smaller bundles would spend too much on signatures and proofs. */
export const BUNDLE_BYTES_MIN = 32_768;
/** The window falls below this size only while the coordinator reports a long queue. */
const WINDOW_BYTES_MIN = 4 * BUNDLE_BYTES_MIN;
/** The window grows to at most this multiple of the bytes that the cluster has just served. */
const GROWTH_MAX = 8;
/** A coordinator repeats its report every second while that report matters. */
const REPORT_MICROS: Micros = 3_000_000;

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
 * least latency and {@link QUEUE_MICROS}. The rest waits in the client, where it can still be refused as not
 * executed (docs/adr/waiting-clients.md).
 */
export class SendWindow {
  /** No further request is sent while this many bytes are in flight. */
  bytes: number = WINDOW_BYTES_MIN;
  /** The size at which a bundle is full. */
  bundleBytes: number = BUNDLE_BYTES_MIN;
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
  #report: QueueReport | undefined;
  #reportedAt: Micros = 0;
  #answeredAt: Micros = 0;

  constructor(pipeline: number, distantPipeline: number = pipeline) {
    this.places = pipeline;
    this.#distantPipeline = distantPipeline;
    this.#pipeline = pipeline;
  }

  /**
   * The interval between requests at which the pipeline lasts until the next reply. Undefined unless the
   * latency is due to distance, and not to load.
   */
  get spacingMicros(): Micros | undefined {
    const [mean, least] = [this.#latency, this.#leastLatency];
    if (Math.min(mean, least) < DISTANT.micros || mean > DISTANT.slowdownMax * least) return undefined;
    return mean / Math.max(1, this.places - 1);
  }

  /** Takes the coordinator's report of its queue. */
  onReport(report: QueueReport, now: Micros): void {
    this.#report = report;
    this.#reportedAt = now;
  }

  /**
   * How long a long request would wait at the coordinator now. The coordinator is believed only as far as its
   * replies were slow, and only as long after the last one: refused calls would bring no new measurement.
   */
  coordinatorWait(now: Micros): Micros {
    const reportedEnd = this.#reportedAt + (this.#report?.wait ?? 0);
    return Math.max(0, Math.min(reportedEnd, this.#answeredAt + this.#latency) - now);
  }

  /** Called for a reply that came only after all replicas were asked. */
  shrink(): void {
    this.bytes = Math.min(this.bytes, Math.max(0.75 * this.bytes, WINDOW_BYTES_MIN));
    this.bundleBytes = Math.max(0.75 * this.bundleBytes, BUNDLE_BYTES_MIN);
  }

  /** Called for every other reply. */
  onAnswered({ bytes, sentAt, servedBefore }: Answered, now: Micros): void {
    this.servedBytes += bytes;
    this.#answeredAt = now;
    const served = this.servedBytes - servedBefore;
    const latency = Math.max(1, now - sentAt);
    if (this.#latency === 0) this.#latency = latency;
    this.#deviation += (Math.abs(latency - this.#latency) - this.#deviation) / 4;
    this.#latency += (latency - this.#latency) / 8;
    const spread = Math.min(Math.max(4 * this.#deviation, this.#latency / 2), this.#latency);
    this.replyMicros = Math.ceil(this.#latency + spread);
    // A connection that begins under load never sees the latency of idle links.
    this.#leastLatency = Math.min(this.#leastLatency, latency, QUEUE_MICROS);
    // While the places become fewer, every second reply still frees one.
    const places = this.places + (this.spacingMicros === undefined ? -0.5 : 1);
    this.places = Math.max(this.#pipeline, Math.min(places, this.#distantPipeline));

    const report = now - this.#reportedAt < REPORT_MICROS ? this.#report : undefined;
    const least = (report?.wait ?? 0) > QUEUE_MICROS ? BUNDLE_BYTES_MIN : WINDOW_BYTES_MIN;
    const factor = (2 * this.#leastLatency + QUEUE_MICROS) / latency;
    // One slow reply may be due to a pause of a process, so the window shrinks in steps.
    const kept = factor >= 1 ? this.bytes : 0.75 * this.bytes;
    this.bytes = Math.max(served * Math.min(factor, GROWTH_MAX), kept, least);
    const batchBytes = report?.batchBytes || Number.POSITIVE_INFINITY;
    this.bundleBytes = Math.max(BUNDLE_BYTES_MIN, Math.min(this.bytes / this.#pipeline, batchBytes));
  }
}
