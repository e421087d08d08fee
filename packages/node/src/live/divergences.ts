import type { StatusReport } from "../observability/status-report.ts";
import { epochNumberOf } from "./epoch-of-status.ts";

/**
 * Returns a message for each replica whose checkpoint digest differs from the first digest reported for the
 * same slot. Correct replicas never differ.
 */
export function divergences(statuses: readonly (StatusReport | null)[]): string[] {
  const first = new Map<string, StatusReport>();
  const found: string[] = [];
  for (const status of statuses) {
    if (status === null || status.checkpoint.digest === null) continue;
    const { seq, digest } = status.checkpoint;
    // Compare within an epoch only: the last checkpoint of an epoch and the first of the next have the same
    // slot and different digests.
    const place = `${epochNumberOf(status)} ${seq}`;
    const other = first.get(place);
    if (other === undefined) first.set(place, status);
    else if (other.checkpoint.digest !== digest) {
      found.push(`replicas ${other.member} and ${status.member} differ after slot ${seq}`);
    }
  }
  return found;
}
