import { latencyAt } from "./interpolation.ts";
import type { Line } from "./line.ts";

/**
 * Two systems are compared at this share of the lower of their peaks: under load, and before queues decide
 * the latency.
 */
export const COMPARED_FRACTION = 0.8;

/** Up to this share of the peak, queues add little to the latency. */
const LIGHT_FRACTION = 0.6;

/**
 * Mean latency in milliseconds at so many commands per second; undefined if the sweep does not show it. Below
 * the lowest load that was run, the latency of that load counts, provided that the load is light.
 */
export function latencyOf({ points, peak }: Line, throughput: number): number | undefined {
  const lowest = points.find(({ settled }) => settled);
  if (lowest === undefined || throughput >= lowest.throughput) return latencyAt(points, throughput);
  return lowest.throughput <= LIGHT_FRACTION * peak.throughput ? lowest.latencyMs : undefined;
}

/**
 * The latency of one system divided by that of another, at one throughput; undefined if a sweep does not show
 * it.
 */
export function latencyRatio(one: Line, other: Line): number | undefined {
  const throughput = COMPARED_FRACTION * Math.min(one.peak.throughput, other.peak.throughput);
  const above = latencyOf(one, throughput);
  const below = latencyOf(other, throughput);
  return above === undefined || below === undefined ? undefined : above / below;
}
