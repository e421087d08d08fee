import type { StatusReport } from "../observability/status-report.ts";

/**
 * Returns a message for each replica whose checkpoint digest differs from the first digest reported for the
 * same slot. Correct replicas never differ.
 */
export function divergences(statuses: readonly (StatusReport | null)[]): string[] {
  const first = new Map<number, StatusReport>();
  const found: string[] = [];
  for (const status of statuses) {
    if (status === null || status.checkpoint.digest === null) continue;
    const { seq, digest } = status.checkpoint;
    const other = first.get(seq);
    if (other === undefined) first.set(seq, status);
    else if (other.checkpoint.digest !== digest) {
      found.push(`replicas ${other.replica} and ${status.replica} differ after slot ${seq}`);
    }
  }
  return found;
}
