import { QUEUE_MICROS, RateMeter, RISE_MIN, STALE_MICROS } from "../kernel/flow.ts";
import type { Micros } from "../kernel/ids.ts";
import type { LinkWindow } from "./link-window.ts";

/** The time for which the windows of all links together may occupy the uplink, beyond their round trips. */
const LONG_QUEUE_MICROS: Micros = QUEUE_MICROS.coordinator + QUEUE_MICROS.link;
/** The fraction of the uplink's best rate that is kept in each period. */
const FADING = 0.99;

interface Links {
  readonly linkCount: number;
  /** Whether most links have bytes that wait for their windows. */
  readonly areMostWaiting: boolean;
}

/**
 * Limits each link's window to an equal part of the uplink while queues are long. Where many links share thin
 * uplinks, no link is ever empty. Each would count the others' bytes as part of its own round trip, and all
 * windows would grow until votes wait for seconds. The ceiling also holds while processors are busy, because
 * links can be full at the same time.
 */
export class WindowCeiling {
  readonly #links: Links;
  readonly #meter = new RateMeter(0);
  /** In the meter's period: the bytes that came back late, less the others. */
  #lateLead = 0;
  #peakRate = 0;
  #holdsUntil: Micros = Number.NEGATIVE_INFINITY;

  constructor(links: Links) {
    this.#links = links;
  }

  /** Takes an acknowledgement on any link. `delay` is its round trip less the least one of that link. */
  onAcknowledged(bytes: number, delay: Micros, now: Micros): void {
    this.#lateLead += delay > LONG_QUEUE_MICROS ? bytes : -bytes;
    if (!this.#meter.add(bytes, now)) return;

    this.#peakRate = Math.max(FADING * this.#peakRate, this.#meter.rate);
    if (this.#lateLead > 0 && this.#links.areMostWaiting) this.#holdsUntil = now + STALE_MICROS;
    this.#lateLead = 0;
  }

  /** The largest window of a link with these round trips. */
  bytesFor({ leastRoundTrip, base }: Pick<LinkWindow, "leastRoundTrip" | "base">, now: Micros): number {
    if (now >= this.#holdsUntil) return Number.POSITIVE_INFINITY;
    // The rate must be able to rise behind the queue of another program, which is part of the base.
    const micros = Math.max(leastRoundTrip + LONG_QUEUE_MICROS, RISE_MIN * base);
    return (this.#peakRate * micros) / 1e6 / this.#links.linkCount;
  }
}
