import type { TimerId } from "../../kernel/ids.ts";

// The timers of a replica and of a learner.

/** The status timer is always armed: an idle replica also reports its progress to its peers. */
export const STATUS_TIMER: TimerId = 1;
/** Expires when the replica should retransmit for the proofs that are still missing. */
export const HELP_TIMER: TimerId = 2;
export const BATCH_TIMER: TimerId = 3;
export const TRANSFER_TIMER: TimerId = 4;
/** Expires when the replica should do the next slice of the work of taking or serving a checkpoint. */
export const TAKING_TIMER: TimerId = 5;
/** Expires when the replica should read its clock for the agreed time. */
export const TIME_TIMER: TimerId = 6;
/** Expires when the replica should check the certified reads that are waiting. */
export const READ_TIMER: TimerId = 7;
/** Expires when the replica should compare its recent results with those of its peers. */
export const COMPARISON_TIMER: TimerId = 8;
/** Expires when a batch has waited too long for readings of clocks. */
export const READINGS_TIMER: TimerId = 9;
/** Expires when the replica should check the reads that wait for vouches. */
export const VOUCH_TIMER: TimerId = 11;
/** Expires when the budgets of live queries should be renewed. */
export const LIVE_TIMER: TimerId = 12;
/** Expires when further watchers should get the results of their live queries. */
export const PUSH_TIMER: TimerId = 14;
/** Expires while watched queries read the agreed time, so that the replica can propose ticks. */
export const LIVE_TIME_TIMER: TimerId = 15;

/** The names under which recordings of simulations show these timers, by timer id. */
export const ROOT_TIMER_NAMES: Readonly<Record<TimerId, string>> = {
  [STATUS_TIMER]: "status",
  [HELP_TIMER]: "help",
  [BATCH_TIMER]: "batch delay",
  [TRANSFER_TIMER]: "state transfer",
  [TAKING_TIMER]: "checkpoint",
  [TIME_TIMER]: "clock reading",
  [READ_TIMER]: "waiting reads",
  [VOUCH_TIMER]: "vouches",
  [COMPARISON_TIMER]: "comparison of results",
  [READINGS_TIMER]: "readings for a batch",
  [LIVE_TIMER]: "live queries",
  [PUSH_TIMER]: "pushes",
  [LIVE_TIME_TIMER]: "time of live queries",
};
