import { type JobObstacle, type JobProgress, progressIn } from "../../service/interface/job-work.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { RecurringStatus } from "../execution/time/recurring-commands.ts";
import type { FailureCount } from "../state/failures/failure-index.ts";
import type { Backlog } from "../state/messages/message-table.ts";

/** A service without `defineService` can let its clients choose names. */
const NAMES_MAX = 50;

/** The work that runs while no client waits. Anybody may read a status, so it has no callers, arguments or errors. */
export interface BackgroundStatus {
  /** How many failures nobody has repeated or dismissed. */
  readonly failureCount: number;
  /** The commands and jobs with the most of them. */
  readonly failures: readonly FailureCount[];
  /** The outgoing messages that wait. */
  readonly backlogs: readonly Backlog[];
  /** The scheduled and recurring commands that were tried, and wait for room or for an index. */
  readonly held: { readonly count: number; readonly names: readonly string[] };
  readonly recurring: readonly RecurringStatus[];
  /** The jobs that are running or stopped, the oldest first. */
  readonly jobs: readonly JobStatus[];
}

interface JobStatus extends JobProgress {
  readonly waitsFor: JobObstacle | null;
}

export function backgroundStatusOf(state: ExecutionState): BackgroundStatus {
  const { failures, held, recurring } = state.time.commands;
  return {
    backlogs: state.messages?.backlogs ?? [],
    failureCount: failures.size,
    failures: failures.counts.slice(0, NAMES_MAX),
    held: { count: held.size, names: [...new Set(held.values())].slice(0, NAMES_MAX) },
    recurring: recurring.status,
    jobs: jobsOf(state),
  };
}

function jobsOf(state: ExecutionState): JobStatus[] {
  return (state.background()?.jobs.unfinished() ?? [])
    .filter(({ status }) => status !== "cancelled")
    .sort((one, other) => one.number - other.number)
    .map((job) => ({ ...progressIn(job), waitsFor: job.pace?.wait?.obstacle ?? null }));
}
