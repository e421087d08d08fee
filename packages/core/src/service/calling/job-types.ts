import type { IndexRange, OrderedCollection, Range } from "../interface/collection-types.ts";
import type { JobProgress } from "../interface/job-work.ts";
import type { StandardSchema } from "../values/standard-schema.ts";

/**
 * Carries a definition's jobs in the type parameter that says which optional members a context has. Without the
 * condition, TypeScript would infer nothing for that parameter in a definition without jobs.
 */
export type Starts<Jobs> = [Jobs] extends [never] ? never : { readonly jobs: Jobs };

/** A part of the third parameter of every command and query. */
export interface JobReading {
  /**
   * The progress of the job with this id, whoever has started it. Undefined if there is no such job, or 1,000 others
   * have finished since.
   */
  job(id: string): JobProgress | undefined;
}

/** A part of the third parameter of a command. */
export interface JobStarting<Abilities> {
  /** Starts a job if the command returns, and gives an id for `job` and `cancel`. */
  startJob(...call: JobStart<JobsIn<Abilities>>): string;
  /** With `startJob<typeof part>(…)`, starts a job of another part of the model. */
  startJob<Part = never>(...call: NoInfer<JobStart<JobsIn<Part>>>): string;
}

type JobsIn<Owner> = Owner extends { readonly jobs: infer Jobs } ? Jobs : never;

type JobStart<Jobs> = {
  [Name in keyof Jobs]: Jobs[Name] extends { readonly argument: StandardSchema<infer Input, unknown> }
    ? [job: Name, argument: Input]
    : [job: Name];
}[keyof Jobs];

/**
 * The member `jobs` of a definition. TypeScript infers `Jobs` member by member, and so knows each job's schema,
 * collection and index before it checks any function.
 */
export type JobsOver<Jobs, State, Context> = {
  readonly [Name in keyof Jobs]: { readonly [Member in keyof Jobs[Name]]: Jobs[Name][Member] } & NoInfer<
    JobOver<State, Jobs[Name], Context> &
      Record<Exclude<keyof Jobs[Name], keyof JobOver<never, never, never>>, never>
  >;
};

/** One job. `Job` has the types of its members `argument`, `over` and `index`. */
interface JobOver<State, Job, Context, Held = CollectionOf<State, Job>> {
  /** Checks the argument of `startJob`. The functions get its output, frozen. Without it, the job takes no argument. */
  readonly argument?: StandardSchema;
  /** The collection whose entries the job visits. */
  readonly over: keyof State;
  /** An index of that collection. The job then visits only the entries that the index lists. */
  readonly index?: keyof IndexKeysOf<Held>;
  /** Narrows the entries, as the range of `count` does. The result must depend only on the argument. */
  readonly range?: (
    argument: ArgumentOf<Job>,
  ) => Omit<RangeOf<Held, Job>, "reverse" | "after" | "until" | "limit">;
  /** Runs like a command for one entry. If it throws, only its own changes are undone. */
  readonly each: (
    state: State,
    entry: EntryOf<Held>,
    argument: ArgumentOf<Job>,
    context: Context,
  ) => NoPromise;
  /** Runs like a command after the last entry, also if some have failed. A cancelled job does not run it. */
  readonly done?: (
    state: State,
    argument: ArgumentOf<Job>,
    context: Context,
    progress: JobProgress,
  ) => NoPromise;
}

// biome-ignore lint/suspicious/noConfusingVoidType: most functions have no return statement.
type NoPromise = void | null | boolean | number | string | (object & { readonly then?: never });
type ArgumentOf<Job> = Job extends { readonly argument: StandardSchema<unknown, infer Output> }
  ? Output
  : undefined;
type CollectionOf<State, Job> = Job extends { readonly over: infer Name extends keyof State }
  ? State[Name]
  : never;
type EntryOf<Held> =
  Held extends OrderedCollection<infer Value, infer Key, infer _Summed, infer _Keys>
    ? [key: Key, value: Value]
    : never;
type IndexKeysOf<Held> =
  Held extends OrderedCollection<infer _Value, infer _Key, infer _Summed, infer Keys> ? Keys : never;
type RangeOf<Held, Job> = Job extends { readonly index: infer Name extends keyof IndexKeysOf<Held> }
  ? IndexRange<IndexKeysOf<Held>[Name]>
  : Range<EntryOf<Held>[0]>;
