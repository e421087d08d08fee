import type { Digest } from "../../kernel/ids.ts";
import type { User } from "../../wire/clients/user-id.ts";
import type { IndexKey } from "../interface/collection-types.ts";
import type { JobProgress, UnfinishedJob } from "../interface/job-work.ts";
import type { Json } from "../values/canonical-json.ts";

/** The entries of a job, as the running version declares them. */
export interface JobScope {
  readonly collection: string;
  readonly index: string | undefined;
  /** What the user's function has returned. It is not checked yet. */
  readonly range: unknown;
}

/** A job that a command starts. */
export interface NewJob extends Pick<UnfinishedJob, "name" | "given"> {
  readonly caller: Digest;
  readonly user: User | undefined;
  /** The job's number is above this one. */
  readonly restoreMark: number;
}

export type Visit = (key: IndexKey, value: Json) => void;

/**
 * The jobs in a state, for the running command or query. The methods with a scope throw if the range is invalid, or
 * the index is incomplete.
 */
export interface StoredJobs {
  /** Returns the job's id. Throws if too many jobs are unfinished. */
  start(job: NewJob, scope: JobScope): string;
  progress(number: number): JobProgress | undefined;
  /** A job that is running or stopped. */
  find(number: number): UnfinishedJob | undefined;
  cancel(number: number): void;
  /** Visits the entries among the next `count` places, or calls `done` and ends the job if no place is left. */
  advance(
    number: number,
    scope: JobScope,
    count: number,
    run: { each: Visit; done(progress: JobProgress): void },
  ): void;
  /** Passes the next place, and counts its entry as failed. Returns a list with the key, or an empty one. */
  skip(number: number, scope: JobScope): IndexKey[];
  /** Visits a failed entry if the scope still has it. */
  revisit(number: number, scope: JobScope, key: unknown, each: Visit): void;
}
