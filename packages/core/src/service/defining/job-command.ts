import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { agreedRandom } from "../calling/agreed-random.ts";
import type { CallIdentity } from "../calling/call-context.ts";
import type { ServiceJobs } from "../calling/job-calls.ts";
import { prepareJob } from "../calling/job-declarations.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { JobCall } from "../interface/job-work.ts";
import type { Visit } from "../storage/stored-jobs.ts";
import { type Json, jsonText } from "../values/canonical-json.ts";

/** One command that a replica has made for a job. */
export interface JobCommand {
  readonly name: string;
  readonly call: JobCall;
  readonly state: unknown;
  readonly invocation: Invocation;
  /** Runs a user's function with a context of its own. Throws a refusal that the function returns. */
  readonly inContext: (identity: CallIdentity, code: (context: object) => unknown) => void;
}

/** Runs a job's command inside a change of the state, and returns its result. */
export function runJobCommand({ declared, stored }: ServiceJobs, command: JobCommand): Json {
  const { name, call, state, invocation, inContext } = command;
  const given =
    "key" in call ? jsonText("argument" in call ? [call.argument] : []) : stored?.find(call.job)?.given;
  // The failure of a stopped job can be repeated after the job was cancelled.
  if (given === undefined) return null;
  const job = declared?.get(name);
  if (job === undefined || stored === undefined)
    throw new Error(`this version of the service has no job ${name}`);
  const { argument, scope } = prepareJob(name, job, given, invocation);
  const nextIdentity = identitiesOf(invocation);
  const each: Visit = (key, value) =>
    inContext(nextIdentity(), (context) => job.each(state, [key, value], argument, context));
  const done = (progress: object): void =>
    inContext(nextIdentity(), (context) => job.done?.(state, argument, context, progress));
  if ("skip" in call) return stored.skip(call.job, scope) as Json;
  if ("key" in call) stored.revisit(call.job, scope, call.key, each);
  else stored.advance(call.job, scope, call.count, { each, done });
  return null;
}

/** Gives each function that runs in one command an id and a seed of its own. They are drawn only if they are read. */
function identitiesOf(invocation: Invocation): () => CallIdentity {
  let random: (() => number) | undefined;
  const draw = (): Digest => {
    random ??= agreedRandom(invocation.seed(), 0);
    return String.fromCharCode(
      ...Array.from({ length: DIGEST_BYTES }, () => 256 * (random as () => number)()),
    );
  };
  return () => {
    let id: Digest | undefined;
    return { id: () => (id ??= draw()), seed: draw };
  };
}
