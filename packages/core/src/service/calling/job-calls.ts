// What the context of a call does with jobs. The texts of errors become part of replies.
import { decodeUtf8 } from "../../wire/utf8.ts";
import type { Invocation } from "../interface/invocation.ts";
import { JOB_ID_PREFIX, JOB_LIMITS, type JobProgress } from "../interface/job-work.ts";
import type { StoredJobs } from "../storage/stored-jobs.ts";
import { countSize } from "../values/function-guard.ts";
import { encodeData } from "../values/plain-data.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { type DeclaredJobs, prepareJob } from "./job-declarations.ts";
import { notedOutput } from "./unchecked-labels.ts";

/** The jobs of a service: those that its version declares, and those in its state. */
export interface ServiceJobs {
  readonly declared: DeclaredJobs | undefined;
  /** Undefined for a state without collections. */
  readonly stored: StoredJobs | undefined;
}

const ID = new RegExp(`^${JOB_ID_PREFIX}[1-9]\\d{0,14}$`);

/** The number in the id of a job; undefined for any other value. */
export function numberOfJob(id: unknown): number | undefined {
  return typeof id === "string" && ID.test(id) ? Number(id.slice(JOB_ID_PREFIX.length)) : undefined;
}

/** Implements `context.startJob`. A mistake in the argument fails the starting command, whose client gets the error. */
export function startJob(
  { declared, stored }: ServiceJobs,
  name: unknown,
  argument: unknown,
  invocation: Invocation,
): string {
  if (typeof name !== "string") throw new Error("startJob: the first argument must be the name of a job");
  countSize(SIZE_STEPS.definition + SIZE_STEPS.character * name.length);
  const job = declared?.get(name);
  if (job === undefined || stored === undefined)
    throw new Error(`startJob: the service has no job "${name}"`);
  const json = argument === undefined ? new Uint8Array(0) : encodeData(argument, ["argument"]);
  const { argumentBytesMax } = JOB_LIMITS;
  if (json.length > argumentBytesMax)
    throw new Error(
      `startJob ${name}: the argument has ${json.length} bytes, and may have ${argumentBytesMax}`,
    );
  const given = `[${decodeUtf8(notedOutput(json))}]`;
  const { caller, user, restoreMark = 0 } = invocation;
  return stored.start(
    { name, given, caller, user, restoreMark },
    prepareJob(name, job, given, invocation).scope,
  );
}

/** Implements `context.job`. */
export function progressOfJob({ stored }: ServiceJobs, id: unknown): JobProgress | undefined {
  countSize(SIZE_STEPS.cancellation);
  const number = numberOfJob(id);
  if (number === undefined) throw new Error("job: the argument must be an id that startJob has returned");
  return stored?.progress(number);
}

/** As `Invocation.cancel`, for a job. With `owner`, only a job of that caller is cancelled. */
export function cancelJob(stored: StoredJobs, number: number, owner: string | undefined): boolean | null {
  const job = stored.find(number);
  if (job === undefined) return false;
  if (owner !== undefined && job.caller !== owner) return null;
  stored.cancel(number);
  return true;
}
