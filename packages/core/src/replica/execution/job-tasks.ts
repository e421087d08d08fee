import { present } from "../../kernel/invariant.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { type JobOccasion, type JobRun, JobRunner } from "./job-runner.ts";
import type { ScheduledParts } from "./run-scheduled.ts";
import { Ending } from "./time/agreed-time.ts";
import type { RoundTask } from "./time/rounds.ts";

interface Parts extends ScheduledParts {
  readonly epoch: Pick<EpochState, "hasEnded">;
}

/** The tasks that run a service's jobs. Their work takes no tokens from the starter, whose calls therefore keep their turns. */
export function jobTasks(parts: Parts): RoundTask<{ readonly delivery: Delivery }>[] {
  const { service, epoch, time, workLimiter, hash, operations } = parts;
  const jobs = service.state.background?.jobs;
  if (jobs === undefined) return [];
  let running: Delivery | undefined;
  const runner = new JobRunner({
    jobs,
    hash,
    commands: time.commands,
    traits: operations.traits,
    now: () => time.now,
    run: (operation, occasion) => runJobCommand(parts, operation, occasion, present(running, "an entry")),
  });
  // After the end of an epoch, the service's state may be that of the next version.
  const hasJobs = (): boolean => !epoch.hasEnded && jobs.unfinished().length > 0;
  const hasWork = (): boolean => hasJobs() && runner.hasWork;
  const steps: RoundTask<{ readonly delivery: Delivery }> = {
    hasWork,
    due: "paced",
    leavesHalf: true,
    needsClocks: () => true,
    after: Ending.Round,
    step({ delivery }) {
      running = delivery;
      // As a call does, a job's command sees the effects of all commands that were due at its time.
      if (!hasWork() || time.now === 0 || time.commands.hasDue) return;
      runner.runRound(workLimiter.isIdle && time.deferred.size === 0);
      workLimiter.isIdle = true;
    },
  };
  const waits: RoundTask<unknown> = {
    hasWork: () => hasJobs() && !runner.hasWork && runner.dueTime < Number.POSITIVE_INFINITY,
    due: (reading) => time.millisUntil(runner.dueTime, reading),
    needsClocks: () => true,
    after: Ending.Entry,
    step() {
      // Replicas read their clocks only after a change.
      if (hasWork()) time.onChange();
    },
  };
  return [steps, waits];
}

function runJobCommand(
  parts: Parts,
  operation: Uint8Array,
  own: JobOccasion,
  { seq, entry }: Delivery,
): JobRun {
  const { operations, quota, time } = parts;
  operations.work.units = 0;
  quota.sequences?.begin();
  const outcome = operations.runOne(operation, { ...own, seq, entry, time: time.now }, 0);
  const { units } = operations.work;
  parts.onWork(units);
  const pauseMillis = 1_000 * (quota.sequences?.charge(own.caller) ?? 0);
  return {
    outcome: present(outcome ?? undefined, "an outcome of a command that has a time"),
    units,
    pauseMillis,
  };
}
