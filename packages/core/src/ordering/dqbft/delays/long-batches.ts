import type { Transit } from "../../../kernel/transit.ts";

/** From this size, a second certificate costs little beside the batch. From this round trip, it saves time. */
const SECOND_COLLECTOR_MIN = { bytes: 131_072, roundTrip: 20_000 };

/** Whether batches of this size are too long to be ordered before their decision (dqbft.md 8). */
export function areLong(bytes: number, transit: Transit): boolean {
  return transit.timeFor(bytes) > transit.durations.patience / 2 + 2 * transit.roundTrip;
}

/** Whether the O-primary should get the votes for a batch too, and so decide it half a round trip sooner. */
export function needsSecondCollector(bytes: number, transit: Transit | undefined): boolean {
  if (transit === undefined || bytes < SECOND_COLLECTOR_MIN.bytes) return false;
  return (
    transit.roundTrip >= SECOND_COLLECTOR_MIN.roundTrip && areLong(bytes, transit) && !transit.areLinksFull
  );
}
