/**
 * Each of the first `DOUBLINGS` failures doubles a timeout. After that, the timeout doubles only once per n
 * failures, which is one rotation through all primaries (dqbft.md 8, `tcap`).
 */
export const DOUBLINGS = 6;
/** Upper bound on the number of doublings: a timeout multiplied by 2^24 practically never expires. */
const DOUBLINGS_MAX = 24;

/**
 * The backoff factor of a timeout after m = `failures` failures in a cluster of N = `n` replicas: `2^min(m,
 * tcap + floor(m/N))` (dqbft.md 8).
 */
export function multiplierAfter(failures: number, n: number): number {
  return 2 ** Math.min(failures, DOUBLINGS + Math.floor(failures / n), DOUBLINGS_MAX);
}
