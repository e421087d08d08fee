/** The default time to live of a lock's lease. */
export const LOCK_TTL_MILLIS = 10_000;
/** How often a lock's lease is renewed during its time to live. */
export const RENEWALS_PER_TTL = 4;
/**
 * The agreed time at a renewal may be this far behind the clocks, and the lease then ends so much earlier.
 */
const TOLERANCE_MILLIS = 1000;

/** When to renew a lease that was last asked for at `askedAt`, and until when the lease certainly lasts. */
export function renewalOf(askedAt: number, ttlMillis: number): { renewAt: number; safeUntil: number } {
  return {
    renewAt: askedAt + ttlMillis / RENEWALS_PER_TTL,
    safeUntil: askedAt + ttlMillis - Math.min(TOLERANCE_MILLIS, ttlMillis / 3),
  };
}
