import type { LinkState } from "@destiny/core/kernel/peer-links";

/** What a replica has measured of the values and state that it sends to one peer. */
export interface LinkReport {
  /** The round trip of a vote under the present load. */
  readonly roundTripMillis: number;
  /**
   * What the peer has recently acknowledged. This is the link's use, which equals its capacity only while the
   * link is the limit.
   */
  readonly bytesPerSecond: number;
  /** The bytes that the peer has not acknowledged, whether they are sent or not. */
  readonly queuedBytes: number;
  /** The age of the oldest of these bytes. */
  readonly queueMillis: number;
}

/** What keeps a replica from doing more at present; null if neither does. */
export type ThroughputLimit = "links" | "processor" | null;

/** Null for a link that is down or not measured. */
export function linkReportOf({
  isUp,
  roundTrip,
  rate,
  queuedBytes,
  queueDelay,
}: LinkState): LinkReport | null {
  if (!isUp || roundTrip === 0) return null;
  return {
    roundTripMillis: Math.round(roundTrip) / 1_000,
    bytesPerSecond: Math.round(rate),
    queuedBytes,
    queueMillis: Math.round(queueDelay / 1_000),
  };
}

export function limitOf(links: { readonly areSaturated: boolean; isBusy(): boolean }): ThroughputLimit {
  if (links.areSaturated) return "links";
  return links.isBusy() ? "processor" : null;
}
