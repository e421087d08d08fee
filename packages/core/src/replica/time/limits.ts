/**
 * Limits on deferred requests and scheduled commands. They affect results, so they must be equal at all
 * replicas.
 */
export const TIME_LIMITS = {
  /**
   * The maximum number of deferred requests of all clients. The parameter `pipeline` limits those of one
   * client.
   */
  deferredMax: 10_000,
  /** The maximum total size of the deferred requests and their partial results: 16 MiB. */
  deferredBytesMax: 16_777_216,
  /** The maximum number of scheduled commands that have not run yet. */
  scheduledMax: 100_000,
  /** The maximum total size of the scheduled commands that have not run yet: 64 MiB. */
  scheduledBytesMax: 67_108_864,
  /** The maximum number of scheduled commands that run in one entry. The rest run in later rounds. */
  scheduledPerEntryMax: 1_000,
} as const;
