import { checkOptionNames } from "../../kernel/options.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { JobScope } from "../storage/stored-jobs.ts";
import { type Json, parseStored } from "../values/canonical-json.ts";
import { applyToCopy } from "../values/constraints/direct-checks.ts";
import { freezeData } from "../values/freeze-data.ts";
import { countSize } from "../values/function-guard.ts";
import { checkSchema, type StandardSchema } from "../values/standard-schema.ts";
import { synchronous } from "../values/synchronous.ts";
import { SIZE_STEPS } from "../values/work.ts";

/** A checked member of a definition's `jobs`, with the types erased. */
export interface DeclaredJob {
  readonly argument?: StandardSchema | undefined;
  readonly over: string;
  readonly index?: string | undefined;
  readonly range?: ((argument: unknown) => unknown) | undefined;
  readonly each: (state: unknown, entry: [unknown, Json], argument: unknown, context: object) => unknown;
  readonly done?:
    | ((state: unknown, argument: unknown, context: object, progress: object) => unknown)
    | undefined;
}

export type DeclaredJobs = ReadonlyMap<string, DeclaredJob>;

const MEMBER_NAMES = {
  argument: true,
  over: true,
  index: true,
  range: true,
  each: true,
  done: true,
} as const;

/** Checks the member `jobs` of a definition; undefined if it has none. Throws a TypeError. */
export function declaredJobsOf(
  { name, jobs }: { readonly name: string; readonly jobs?: unknown },
  collections: LayoutRules,
): DeclaredJobs | undefined {
  if (jobs === undefined) return undefined;
  if (typeof jobs !== "object" || jobs === null || Array.isArray(jobs))
    throw new TypeError(
      `jobs of ${name} must be an object such as { interest: { over: "positions", each } }`,
    );
  const named = Object.entries(jobs);
  countSize(SIZE_STEPS.definition * named.length);
  return named.length === 0
    ? undefined
    : new Map(named.map(([job, given]) => [job, checkJob(`the job ${job} of ${name}`, given, collections)]));
}

function checkJob(subject: string, given: unknown, collections: LayoutRules): DeclaredJob {
  const errorOf = (message: string): Error => new TypeError(`${subject}: ${message}`);
  checkOptionNames(given, MEMBER_NAMES, errorOf);
  const job: DeclaredJob = { ...(given as DeclaredJob) };
  const indexes = collections.get(job.over)?.indexes;
  if (indexes === undefined) throw errorOf("over must be the name of a collection");
  if (job.index !== undefined && !indexes.has(job.index))
    throw errorOf(`index must be the name of an index of ${job.over}`);
  if (job.argument !== undefined) checkSchema(job.argument, `the argument of ${subject}`);
  for (const member of ["each", "done", "range"] as const) {
    const isAbsent = member !== "each" && job[member] === undefined;
    if (!isAbsent && Object.prototype.toString.call(job[member]) !== "[object Function]")
      throw errorOf(`${member} must be a function that is not async`);
  }
  return job;
}

/** The argument that a job's functions get, and its entries. `given` is as in `UnfinishedJob`. */
export function prepareJob(
  name: string,
  job: DeclaredJob,
  given: string,
  invocation: Invocation,
): { argument: unknown; scope: JobScope } {
  const [value] = parseStored(given) as Json[];
  countSize(SIZE_STEPS.writtenByte * given.length);
  if (job.argument === undefined && value !== undefined)
    throw new Error(`the job ${name} declares no schema as argument, so it takes none`);
  const prepare = () => {
    const argument = job.argument && applyToCopy(job.argument, value, `the argument of the job ${name}`);
    // A change would last until the end of one command, whose entries the engine chooses.
    freezeData([argument]);
    const range = job.range === undefined ? {} : synchronous(job.range(argument), `range of the job ${name}`);
    if (typeof range !== "object" || range === null)
      throw new Error(`range of the job ${name} must return an object, such as { prefix }`);
    return { argument, scope: { collection: job.over, index: job.index, range } };
  };
  // Each command of the job must find the same argument and range.
  return invocation.withoutAgreedValues?.(prepare) ?? prepare();
}
