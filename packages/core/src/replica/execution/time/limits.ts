import { isWithinQuota } from "../../../kernel/quotas.ts";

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
  /** The maximum total size of one client's deferred requests and their partial results: 16 MiB. */
  deferredBytesMax: 16_777_216,
  /** The maximum number of one client's scheduled commands that have not run yet. */
  scheduledMax: 100_000,
  /** The maximum total size of one client's scheduled commands that have not run yet: 64 MiB. */
  scheduledBytesMax: 67_108_864,
  /** The maximum number of scheduled commands that run in one entry. The rest run in later rounds. */
  scheduledPerEntryMax: 1_000,
} as const;

/** What one client and all clients together would hold of a limited resource. */
export interface Usage {
  readonly own: number;
  readonly total: number;
}

/** Whether the usage is within a limit for one client. All clients together have twice that room. */
export function fits({ own, total }: Usage, limit: number): boolean {
  return isWithinQuota(own, total, 2 * limit);
}
