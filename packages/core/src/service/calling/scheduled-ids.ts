// The ids of scheduled commands and jobs. They are no secrets: replicas have none, and queries often show the ids.
import { cancelThrough, type Invocation, isGuarded, takesWaivers } from "../interface/invocation.ts";
import { JOB_ID_PREFIX } from "../interface/job-work.ts";
import { ID_PREFIX } from "../interface/scheduled-id.ts";
import { InvalidArguments } from "../interface/service.ts";
import type { StoredJobs } from "../storage/stored-jobs.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { cancelJob, numberOfJob } from "./job-calls.ts";

const ID = new RegExp(`^${ID_PREFIX}[1-9]\\d{0,14}$`);
/** A service may trim a client's text, cut an id out of it, or change its case. */
const MENTION = new RegExp(`(${ID_PREFIX}|${JOB_ID_PREFIX})(\\d+)`, "gi");

/** Implements `context.cancel` for one call. */
export class Cancellations {
  /** The encoded call, because the command may have changed its decoded argument. */
  readonly #call: Uint8Array;
  #mentioned: ReadonlySet<string> | undefined;

  constructor(call: Uint8Array) {
    this.#call = call;
  }

  cancel(given: unknown, invocation: Invocation, jobs: StoredJobs | undefined): boolean {
    countSize(SIZE_STEPS.cancellation);
    const isOfAnyCaller = takesWaivers(invocation) && Object(given).anyCaller === true;
    const id: unknown = isOfAnyCaller ? Object(given).id : given;
    const job = jobs && numberOfJob(id);
    const number = job ?? numberOfId(id);
    // The service itself has chosen the argument of a scheduled command.
    const isOwnOnly =
      isGuarded(invocation) && !isOfAnyCaller && !invocation.isScheduled && this.#mentions(id as string);
    const isCancelled =
      jobs === undefined || job === undefined
        ? cancelThrough(invocation, number, isOwnOnly)
        : cancelJob(jobs, job, isOwnOnly ? invocation.caller : undefined);
    if (isCancelled !== null) return isCancelled;
    throw new InvalidArguments(
      `cancel: the call's argument names ${id}, which another caller has ${job ? "started" : "scheduled"}. ` +
        "A service that has checked this caller's right writes cancel({ id, anyCaller: true })",
    );
  }

  #mentions(id: string): boolean {
    if (this.#mentioned === undefined) {
      countSize(SIZE_STEPS.item * this.#call.length);
      // A client can spell a letter as an escape.
      const text = JSON.stringify(decodeJson(this.#call));
      this.#mentioned = new Set(
        Array.from(
          text.matchAll(MENTION),
          ([, prefix = "", digits]) => prefix.toLowerCase() + Number(digits),
        ),
      );
    }
    return this.#mentioned.has(id);
  }
}

function numberOfId(id: unknown): number {
  if (typeof id === "string" && ID.test(id)) return Number(id.slice(ID_PREFIX.length));
  const given = typeof id === "string" ? JSON.stringify(id.slice(0, 60)) : `a value of the type ${typeof id}`;
  // The text is a part of replies, so it keeps naming a level.
  throw new Error(
    `cancel: the argument must be an id that schedule has returned at feature level 4 or higher, not ${given}`,
  );
}
