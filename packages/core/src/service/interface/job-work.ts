// What a replica knows of a service's jobs (docs/design.md#jobs). A job's records lie in the service's state, and
// its functions run in ordinary commands, which the replica makes.
import type { Digest } from "../../kernel/ids.ts";
import type { User } from "../../wire/clients/user-id.ts";
import { encodeJson, type Json } from "../values/canonical-json.ts";

/** These limits decide results, so a change needs a feature level. */
export const JOB_LIMITS = {
  /** The unfinished jobs of all callers. One organisation or key may have as many as stay free. */
  unfinishedMax: 64,
  /** The finished jobs whose progress can still be read. */
  finishedMax: 1_000,
  /** The size of an argument as JSON: 4 KiB. */
  argumentBytesMax: 4_096,
} as const;

/** How far a job has come. */
export interface JobProgress {
  readonly id: string;
  readonly name: string;
  /** A job is `stopped` by a failure that belongs to no entry. It goes on when that failure is repeated. */
  readonly status: "running" | "stopped" | "done" | "cancelled";
  /** The entries in the range at the start. For an index with several keys for one entry, an upper bound. */
  readonly total: number;
  /** The entries for which `each` has returned. */
  readonly visited: number;
  /** The entries for which `each` has failed, and no repeat has succeeded. */
  readonly failed: number;
}

/** A copy without any further members. */
export function progressIn({ id, name, status, total, visited, failed }: JobProgress): JobProgress {
  return { id, name, status, total, visited, failed };
}

/** What holds a job back: a quota, an index that is being built, too many failures, or its pace of events. */
export type JobObstacle = "quota" | "index" | "failures" | "events";

/** Whether a job may wait until somebody acts. The pace of events only slows it. */
export function isHeld(obstacle: JobObstacle | null): obstacle is JobObstacle {
  return obstacle !== null && obstacle !== "events";
}

/** What the replica keeps with a job between its commands. */
export interface JobPace {
  /** The most entries of the next command. */
  readonly size: number;
  /** For so many further commands, `size` does not grow. */
  readonly steadyFor: number;
  /** The commands that have succeeded. */
  readonly commands: number;
  readonly wait: { readonly until: number; readonly obstacle: JobObstacle } | null;
}

/** A job that is running or stopped, or is cancelled and has yet to be cleared away. */
export interface UnfinishedJob extends JobProgress {
  readonly number: number;
  readonly caller: Digest;
  readonly user: User | null;
  /** The JSON of a list with the argument, or of an empty list. */
  readonly given: string;
  /** Null before the first command. */
  readonly pace: JobPace | null;
  /** The number of the failure that has stopped the job. */
  readonly stoppedBy: number | null;
}

/** The methods change the state, so every replica must call them at the same position. They run no user's code. */
export interface JobWork {
  /** The job that has waited longest for a command comes first. Valid until the state changes. */
  unfinished(): readonly UnfinishedJob[];
  /** Stores a pace, and moves the job to the end. Does nothing for a finished job. */
  setPace(number: number, pace: JobPace): void;
  stop(number: number, failure: number): void;
  /** Cancels a job, and deletes a bounded part of what it has stored. Returns the units of work. */
  clear(number: number): number;
  /** The work by which jobs have exceeded their part of earlier rounds. */
  deficit(): number;
  setDeficit(units: number): void;
  /** How many places the last command of a job had passed when a function threw; null if that is not known. */
  takeFailedAt(): number | null;
}

/** The argument of a job's command. */
export type JobCall = {
  readonly job: number;
} /** Visits so many places, or runs `done` if none is left. Continues a stopped job. */ & (
  | { readonly count: number }
  /** Counts the next entry as failed. The result is a list with its key, or an empty one if there is no such entry. */
  | { readonly skip: true }
  /** Visits a failed entry, also after the end of the job. */
  | { readonly key: Json; readonly argument?: Json }
);

/** The name of a job's command is this text and the job's name. */
export const JOB_NAME_PREFIX = "job:";
export const JOB_ID_PREFIX = "job-";

export function encodeJobCall(name: string, call: JobCall): Uint8Array {
  return encodeJson([JOB_NAME_PREFIX + name, call]);
}

/** The name of the job whose command has this name and argument; undefined for any other command. */
export function jobOfCall(name: unknown, argument: unknown): string | undefined {
  const isOfJob = typeof name === "string" && name.startsWith(JOB_NAME_PREFIX) && "job" in Object(argument);
  return isOfJob ? name.slice(JOB_NAME_PREFIX.length) : undefined;
}
