import type { Micros } from "../kernel/ids.ts";
import type { LinkWindow } from "./link-window.ts";

const PERIOD_MICROS: Micros = 1_000_000;
/** The time for which the windows of all links together may occupy the uplink, beyond their round trips. */
const LONG_QUEUE_MICROS: Micros = 250_000;
/** The ceiling holds this long after a period with long queues. */
const HELD_MICROS: Micros = 10_000_000;
/** The share of the uplink's best rate that is kept in each period. */
const FADING = 0.99;
/** Behind the queue of another program, which is part of a link's base, the rate can grow by this factor. */
const GROWTH = 1.5;

interface Links {
  readonly linkCount: number;
  /** Whether most links have bytes that wait for their windows. */
  readonly areMostWaiting: boolean;
  readonly isBusy: () => boolean;
}

/**
 * Limits each link's window to an equal part of the uplink while queues are long. Where many links share thin
 * uplinks, no link is ever empty. Each would count the others' bytes as part of its own round trip, and all
 * windows would grow until votes wait for seconds.
 */
export class WindowCeiling {
  readonly #links: Links;
  #period = { start: 0, bytes: 0, lateBytes: 0 };
  #bytesPerMicro = 0;
  #holdsUntil: Micros = Number.NEGATIVE_INFINITY;

  constructor(links: Links) {
    this.#links = links;
  }

  /** Takes an acknowledgement on any link. `delay` is its round trip less the least one of that link. */
  onAcknowledged(bytes: number, delay: Micros, now: Micros): void {
    const [period, links] = [this.#period, this.#links];
    period.bytes += bytes;
    if (delay > LONG_QUEUE_MICROS) period.lateBytes += bytes;
    if (now - period.start < PERIOD_MICROS) return;

    this.#bytesPerMicro = Math.max(FADING * this.#bytesPerMicro, period.bytes / (now - period.start));
    if (2 * period.lateBytes > period.bytes && links.areMostWaiting && !links.isBusy())
      this.#holdsUntil = now + HELD_MICROS;
    this.#period = { start: now, bytes: 0, lateBytes: 0 };
  }

  /** The largest window of a link with these round trips. */
  bytesFor({ leastRoundTrip, base }: Pick<LinkWindow, "leastRoundTrip" | "base">, now: Micros): number {
    if (now >= this.#holdsUntil) return Number.POSITIVE_INFINITY;
    const micros = Math.max(leastRoundTrip + LONG_QUEUE_MICROS, GROWTH * base);
    return (this.#bytesPerMicro * micros) / this.#links.linkCount;
  }
}
