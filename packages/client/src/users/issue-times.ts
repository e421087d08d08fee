import type { Digest } from "@destiny/core/kernel/ids";

/** A certificate from further ahead could outlast a revocation and a reinstatement. */
const AHEAD_MILLIS_MAX = 20;

/** The last time of issue of each key, until the clock has passed it. All issuers of the process share it. */
const recent = new Map<Digest, number>();

/**
 * The time of issue for a key's next certificate. Replicas know the newer of two certificates only by that time,
 * so a further certificate within one millisecond gets the next millisecond.
 */
export function nextIssueTime(key: Digest): number {
  const now = Date.now();
  // A time is too far ahead after the clock was set back.
  for (const [each, time] of recent) if (time < now || time > now + AHEAD_MILLIS_MAX) recent.delete(each);
  const last = recent.get(key);
  const time = last === undefined ? now : Math.min(last + 1, now + AHEAD_MILLIS_MAX);
  recent.set(key, time);
  return time;
}
