import type { Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { CONVERSION_FAILED } from "../../service/interface/background-work.ts";
import {
  encodeJobCall,
  type JobCall,
  type JobPace,
  type JobWork,
  type UnfinishedJob,
} from "../../service/interface/job-work.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import { decodeJson, type Json, parseStored } from "../../service/values/canonical-json.ts";
import { readFailure } from "../../service/values/failure-details.ts";
import { type Outcome, OutcomeCode } from "../../wire/clients/reply.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { errorOf } from "../state/failures/failure.ts";
import { QUOTA_LIMITS } from "../state/quota/quota-limits.ts";
import type { Occasion } from "./invocation/occasion.ts";
import type { CommandScheduler } from "./time/command-scheduler.ts";
import { JOB_WORK, WORK_LIMITS } from "./time/work-limits.ts";

const ORIGIN_PREFIX = encodeUtf8("destiny job");
const FIRST_PACE: JobPace = { size: JOB_WORK.firstSize, steadyFor: 0, commands: 0, wait: null };

type Failed = Outcome & { readonly ok: false };

/** The circumstances of a job's command that do not depend on its place in the order. */
export type JobOccasion = Pick<Occasion, "caller" | "user" | "isScheduled" | "isOfJob"> & {
  readonly origin: Digest;
};

/** How a job's command has ended. */
export interface JobRun {
  readonly outcome: Outcome;
  readonly units: number;
  /** For so long the job's starter may emit no further events. */
  readonly pauseMillis?: number;
}

export interface JobRunnerOptions {
  readonly jobs: JobWork;
  readonly commands: Pick<CommandScheduler, "fail" | "failures">;
  readonly traits: Pick<ServiceTraits, "retryMillisOf">;
  readonly hash: Hash;
  /** The agreed time. */
  now(): number;
  run(operation: Uint8Array, occasion: JobOccasion): JobRun;
}

/**
 * Runs jobs as commands, each of which visits many entries (docs/design.md#jobs). A command that fails is undone
 * like any other, and runs again with fewer entries. An entry is blamed only if it has failed as the first of a command.
 */
export class JobRunner {
  readonly #options: JobRunnerOptions;

  constructor(options: JobRunnerOptions) {
    this.#options = options;
  }

  /** Whether {@link runRound} has anything to do. */
  get hasWork(): boolean {
    return this.#next() !== undefined;
  }

  /** When the first of the waiting jobs tries again; infinite if none waits. */
  get dueTime(): number {
    const times = this.#options.jobs
      .unfinished()
      .map(({ status, pace }) => (status === "running" && pace?.wait?.until) || Infinity);
    return Math.min(...times);
  }

  /** Gives the jobs commands in turn, until they have done the work of one round. Later rounds make up for an excess. */
  runRound(isIdle = false): void {
    const { jobs } = this.#options;
    if (!this.hasWork) return;
    const deficit = jobs.deficit();
    let left = (isIdle ? JOB_WORK.perIdleRound : JOB_WORK.perRound) - deficit;
    for (let job = this.#next(); job !== undefined && left > 0; job = this.#next()) {
      const units = job.status === "running" ? this.#advance(job) : jobs.clear(job.number);
      left -= Math.max(Math.ceil(units), JOB_WORK.commandMin);
    }
    const excess = Math.min(Math.max(0, -left), WORK_LIMITS.deficitMax);
    if (excess !== deficit) jobs.setDeficit(excess);
  }

  #next(): UnfinishedJob | undefined {
    const { jobs, commands } = this.#options;
    return jobs.unfinished().find(({ status, pace, stoppedBy }) => {
      if (status === "running") return (pace?.wait?.until ?? 0) <= this.#options.now();
      // Whoever dismisses the failure that has stopped a job cancels the job.
      return status === "cancelled" || !commands.failures.has(stoppedBy as number);
    });
  }

  /** Runs a job's next command, and returns the units of work. */
  #advance(job: UnfinishedJob): number {
    const { jobs, commands } = this.#options;
    const pace: JobPace = { ...(job.pace ?? FIRST_PACE), wait: null };
    if (!commands.failures.hasRoom("job", job.caller)) {
      jobs.setPace(job.number, { ...pace, wait: this.#waitOf("failures", QUOTA_LIMITS.retryMillis) });
      return 0;
    }
    const { outcome, units, pauseMillis = 0 } = this.#run(job, { job: job.number, count: pace.size });
    const failedAt = jobs.takeFailedAt();
    if (outcome.ok) {
      const wait = pauseMillis > 0 ? this.#waitOf("events", pauseMillis) : null;
      jobs.setPace(job.number, { ...afterSuccess(pace, units), wait });
      return units;
    }
    const size = failedAt ?? Math.floor(pace.size / 2);
    if (size > 0) {
      jobs.setPace(job.number, { ...pace, size, steadyFor: JOB_WORK.steadyCommands });
      return units;
    }
    const wait = this.#waitAfter(outcome);
    jobs.setPace(job.number, { ...pace, steadyFor: 0, wait });
    return wait === null ? units + this.#blame(job, outcome) : units;
  }

  /** Null unless the failure would be the same for the following entries, and may pass. */
  #waitAfter(outcome: Failed): JobPace["wait"] {
    if (outcome.code === OutcomeCode.QuotaExceeded) return this.#waitOf("quota", QUOTA_LIMITS.retryMillis);
    if (readFailure(outcome.text ?? "").refusal?.code === CONVERSION_FAILED) return null;
    const millis = this.#options.traits.retryMillisOf(outcome);
    return millis === undefined ? null : this.#waitOf("index", millis);
  }

  #waitOf(obstacle: NonNullable<JobPace["wait"]>["obstacle"], millis: number): JobPace["wait"] {
    return { until: this.#options.now() + Math.ceil(millis), obstacle };
  }

  /** Keeps a failure for the next entry, and passes that entry. Without such an entry, stops the job. */
  #blame(job: UnfinishedJob, failure: Failed): number {
    const { outcome, units } = this.#run(job, { job: job.number, skip: true });
    const [key] = outcome.ok ? (decodeJson(outcome.result) as Json[]) : [];
    const [argument] = parseStored(job.given) as Json[];
    const repeat: JobCall =
      key === undefined
        ? { job: job.number, count: 0 }
        : { job: job.number, key, ...(argument !== undefined && { argument }) };
    const { name, id: source, caller, user } = job;
    const command = encodeJobCall(name, repeat);
    const kept = {
      kind: "job",
      name,
      source,
      caller,
      user: user ?? undefined,
      at: this.#options.now(),
      command,
    } as const;
    const number = this.#options.commands.fail(
      kept,
      present(errorOf(failure) ?? undefined, "the error of a failure"),
    );
    if (key === undefined) this.#options.jobs.stop(job.number, number);
    return units;
  }

  #run({ name, number, caller, user, pace }: UnfinishedJob, call: JobCall): JobRun {
    // A command that a restored cluster runs again has the same origin. No request is as short as these bytes.
    const origin = this.#options.hash(
      new Writer(32)
        .raw(ORIGIN_PREFIX)
        .u48(number)
        .u48(pace?.commands ?? 0)
        .finish(),
    );
    const operation = encodeOperation(OperationKind.Command, encodeJobCall(name, call));
    return this.#options.run(operation, {
      caller,
      user: user ?? undefined,
      origin,
      isScheduled: true,
      isOfJob: true,
    });
  }
}

function afterSuccess({ size, steadyFor, commands }: JobPace, units: number): JobPace {
  const fitting = Math.floor((size * JOB_WORK.perCommand) / Math.max(1, units));
  return {
    size: Math.max(1, Math.min(fitting, steadyFor > 0 ? size : 2 * size, JOB_WORK.sizeMax)),
    steadyFor: Math.max(0, steadyFor - 1),
    commands: commands + 1,
    wait: null,
  };
}
