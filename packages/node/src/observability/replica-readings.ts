import type { ReplicaStatus } from "@destiny/core/replica/replica";
import { isHeld } from "@destiny/core/service/interface/job-work";

/**
 * A metric derived from state: its name without prefix, its help text, and the function that reads its value.
 */
export type Reading<T> = readonly [name: string, help: string, read: (state: T) => number];

/** The metrics that are read from the status of the core's replica. */
export const REPLICA_READINGS: readonly Reading<ReplicaStatus>[] = [
  ["executed_slots", "Last slot of the global order that is executed", (replica) => replica.executed],
  ["commands_total", "Commands executed since the start", (replica) => replica.commands],
  ["stable_checkpoint", "Slot of the newest stable checkpoint", (replica) => replica.stable],
  ["taken_checkpoint", "Slot of the newest checkpoint taken here", (replica) => replica.checkpoint.seq],
  [
    "lag_slots",
    "Slots behind the furthest slot that a peer has reported; NaN while too few peers are heard",
    ({ lag }) => lag ?? Number.NaN,
  ],
  [
    "transfer_pages",
    "Pages of state to fetch from peers; not a number while that is unknown",
    ({ transfer }) => (transfer === null ? 0 : transfer.pages || Number.NaN),
  ],
  [
    "transfer_done_pages",
    "Pages of the current state transfer that have arrived",
    ({ transfer }) => transfer?.pagesDone ?? 0,
  ],
  [
    "state_bytes",
    "Size of the state that counts against its quota",
    ({ quota }) => quota?.bytes ?? Number.NaN,
  ],
  [
    "state_quota_bytes",
    "The quota of the state; NaN without a quota",
    ({ quota }) => quota?.quotaBytes ?? Number.NaN,
  ],
  [
    "reserve_used_ratio",
    "The part of the quota's reserve that is taken",
    ({ quota }) => {
      const reserve = quota?.reserve;
      return reserve?.of === "quota" ? reserve.takenBytes / reserve.bytes : 0;
    },
  ],
  [
    "plain_state_used_ratio",
    "Size of a plain state, as a part of its limit",
    ({ quota }) => (quota?.plain === undefined ? 0 : quota.plain.bytes / quota.plain.limitBytes),
  ],
  [
    "share_used_ratio",
    "The highest usage of a share that names its client, as a part of that share",
    ({ quota }) => Math.max(0, ...(quota?.shares ?? []).map(({ bytes, shareBytes }) => bytes / shareBytes)),
  ],
  [
    "quota_refusals_total",
    "Commands refused in this epoch because of the quota, a share or full disks",
    ({ quota }) => quota?.refused ?? 0,
  ],
  ["cache_bytes", "Memory that the cache of the state takes", ({ cache }) => cache?.bytes ?? 0],
  ["cache_limit_bytes", "The setting limits.cacheBytesMax", ({ cache }) => cache?.limitBytes ?? Number.NaN],
  ["cache_hits_total", "Accesses to pages of the state that were in memory", ({ cache }) => cache?.hits ?? 0],
  [
    "cache_misses_total",
    "Accesses that read a page from the state's file",
    ({ cache }) => cache?.misses ?? 0,
  ],
  ["state_transfers_total", "Completed state transfers", ({ transfers }) => transfers],
  ["clients", "Clients that have executed anything", (replica) => replica.clients],
  ["queued_bytes", "Bytes of requests that wait to be proposed", (replica) => replica.queuedBytes],
  [
    "idempotency_keys",
    "Idempotency keys in the replicated state",
    ({ idempotency }) => idempotency?.keys ?? 0,
  ],
  [
    "idempotency_fill_ratio",
    "Size of all idempotency keys and their outcomes, divided by one identity's share; no key is refused below 1",
    ({ idempotency }) => (idempotency === undefined ? 0 : idempotency.bytes / idempotency.shareBytes),
  ],
  ["deferred_requests", "Requests that wait for the agreed time", ({ time }) => time.deferred],
  ["scheduled_commands", "Scheduled commands that have not run", ({ time }) => time.scheduled],
  [
    "open_failures",
    "Scheduled and recurring commands and parts of jobs that have failed, and are not yet repeated or dismissed",
    ({ background }) => background?.failureCount ?? 0,
  ],
  [
    "held_commands",
    "Scheduled commands, recurring commands and jobs that were tried, and wait for room or for an index or conversion",
    ({ background }) =>
      background
        ? background.held.count + background.jobs.filter(({ waitsFor }) => isHeld(waitsFor)).length
        : 0,
  ],
  ["unfinished_jobs", "Jobs that are running or stopped", ({ background }) => background?.jobs.length ?? 0],
  [
    "clocks_disagree",
    "1 while commands wait because too few clocks of replicas lie within the tolerance",
    ({ time }) => Number(time.clocksDisagree),
  ],
  [
    "agreed_time_ahead_seconds",
    "How far the agreed time is ahead of this replica's clock; 0 up to twice the tolerance",
    ({ time }) => (time.aheadMillis ?? 0) / 1_000,
  ],
  [
    "clock_jump_seconds",
    "How far this replica's clock has jumped ahead, while the replica ignores the jump",
    ({ time }) => (time.jumpMillis ?? 0) / 1_000,
  ],
  [
    "lease_extension_seconds",
    "By how much outages have extended the store's leases since the genesis",
    ({ time }) => (time.leaseExtensionMillis ?? 0) / 1_000,
  ],
  [
    "conversion_running",
    "1 while background steps convert or move entries of collections, build indexes or sums, or delete indexes",
    ({ conversions = [] }) => Number(conversions.some(({ isRunning }) => isRunning)),
  ],
  [
    "conversion_entries",
    "Entries that the collections with unfinished conversions or indexes had when that work began",
    ({ conversions = [] }) => conversions.reduce((sum, { total }) => sum + total, 0),
  ],
  [
    "conversion_remaining_entries",
    "Entries of collections that are not converted, indexed and summed yet, failed entries included",
    ({ conversions = [] }) => conversions.reduce((sum, { remaining }) => sum + remaining, 0),
  ],
  [
    "conversion_unfinished_sums",
    "Summed fields of collections whose sums are being built, and are refused",
    ({ conversions = [] }) => conversions.reduce((sum, { summing = [] }) => sum + summing.length, 0),
  ],
  [
    "conversion_failed_entries",
    "Entries of collections for which a conversion or the key function of a new index has failed",
    ({ conversions = [] }) => conversions.reduce((sum, { failed }) => sum + failed, 0),
  ],
  [
    "move_remaining_bytes",
    "Data that background steps have yet to move into the form of a raised feature level",
    ({ move }) => move?.remainingBytes ?? 0,
  ],
];
