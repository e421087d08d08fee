/** Limits on what waits for the agreed time. They determine results, so they are equal at all replicas. */
export const TIME_LIMITS = {
  /** Deferred requests of all clients. One client can have `pipeline` of them. */
  deferredMax: 10_000,
  /** Deferred requests with their results so far: 16 MiB. */
  deferredBytesMax: 16_777_216,
  /** Scheduled commands that have not run. */
  scheduledMax: 100_000,
  /** The bytes of these commands together: 64 MiB. */
  scheduledBytesMax: 67_108_864,
  /** Scheduled commands that run in one entry. The others run in the next rounds. */
  scheduledPerEntryMax: 1_000,
} as const;
