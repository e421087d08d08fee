// packages/cli/src/import/README.md explains why each row executes once.
import { OperationFailedError, resultOf } from "@destiny/client/calls/operation-result";
import { tagOfVersion } from "@destiny/core/service/interface/version-tag";
import { readFailure } from "@destiny/core/service/values/failure-details";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Target } from "@destiny/node/process/gateway/import-target";
import { Failure } from "../../output/failure.ts";

const DAY_SECONDS = 86_400;
const MARKER_SECONDS = 7 * DAY_SECONDS;
const ROW_SECONDS = MARKER_SECONDS + DAY_SECONDS;
/** A process that was suspended for longer asks for the marker again. */
const MARKER_TRUSTED_MILLIS = 3_600_000;
const OTHER_IMPORTER =
  "these rows were sent to another version of the service before: give --out the folder with the progress of that import";

/** A call with the rows from the position `first`. */
export interface RowCall {
  readonly first: number;
  readonly count: number;
  readonly argument: string;
}

/** Pauses before another attempt, or throws to end the import. `since` is the time of the first attempt. */
export type Wait = (reason: string, since: number) => Promise<void>;

/** The cluster may have deleted outcomes of this import, so no call may be repeated. */
export class ForgottenError extends Error {}

interface Terms {
  readonly id: string;
  readonly command: string;
  readonly versions: readonly string[];
  readonly marker?: string | undefined;
}

/** Repeats the calls of one import until the cluster has recorded their outcomes. */
export class ImportCalls {
  /** Whether this process has made the marker's record. */
  isFirst = false;
  /** The rows that this process has executed. A call whose first reply was lost counts too. */
  executed = 0;
  readonly #unanswered = new WeakSet<RowCall>();
  readonly #target: Target;
  readonly #terms: Terms;
  readonly #wait: Wait;
  #marker: string | undefined;
  #markedAt = 0;

  constructor(target: Target, terms: Terms, wait: Wait) {
    this.#target = target;
    this.#terms = terms;
    this.#wait = wait;
    this.#marker = terms.marker;
  }

  /**
   * Sends the marker, a command without effect whose record is deleted before that of any row, and returns
   * where it first executed. Throws {@link ForgottenError} if that place has changed.
   */
  async mark(since: number = Date.now()): Promise<string> {
    const name = `destiny import ${this.#terms.id}`;
    // An importer that began with another version might form other lists, and gets `KeyReused`.
    const body = JSON.stringify(`${name} for version ${this.#terms.versions.at(-1)}`);
    for (;;) {
      this.#markedAt = Date.now();
      const outcome = await this.#target.send(name, body, MARKER_SECONDS);
      if (typeof outcome !== "string" && outcome.first !== undefined) {
        const place = `${outcome.first.seq}.${outcome.first.entry}`;
        this.isFirst ||= outcome.first.isNew === true;
        this.#marker ??= place;
        if (this.#marker !== place) throw new ForgottenError();
        return place;
      }
      await this.#wait(reasonToWait(outcome), since);
    }
  }

  /** Executes the calls in their order. Gives for each the reason of its refusal, or null. */
  async settle(calls: readonly RowCall[]): Promise<(string | null)[]> {
    const since = Date.now();
    if (since - this.#markedAt > MARKER_TRUSTED_MILLIS) await this.mark();
    for (let known: (Outcome | undefined)[] = []; ;) {
      const outcomes = await Promise.all(calls.map((call, at) => known[at] ?? this.#counted(call)));
      known = outcomes.map((each) => (isFinal(each) ? each : undefined));
      const open = outcomes[known.indexOf(undefined)];
      if (open === undefined) return outcomes.filter(isFinal).map(refusalOf);
      await this.#wait(reasonToWait(open), since);
      await this.mark(since);
    }
  }

  async #counted(call: RowCall): Promise<Outcome | string> {
    const outcome = await this.#attempt(call);
    if (typeof outcome === "string") this.#unanswered.add(call);
    else if (hasExecuted(outcome) && (outcome.first?.isNew || this.#unanswered.has(call)))
      this.executed += call.count;
    return outcome;
  }

  /** A record answers only a call of the version that has made it. */
  async #attempt({ first, count, argument }: RowCall): Promise<Outcome | string> {
    const { id, command, versions } = this.#terms;
    for (const version of versions) {
      const body = `[${JSON.stringify(command)},${argument}]${tagOfVersion(version)}`;
      const outcome = await this.#target.send(`destiny import ${id} ${first} ${count}`, body, ROW_SECONDS);
      if (typeof outcome === "string" || outcome.ok || outcome.code !== OutcomeCode.KeyReused) return outcome;
    }
    throw new Failure(OTHER_IMPORTER);
  }
}

function hasExecuted(outcome: Outcome): boolean {
  return outcome.ok || outcome.code === OutcomeCode.ResultTooLarge;
}

function isFinal(outcome: Outcome | string): outcome is Outcome {
  return typeof outcome !== "string" && (outcome.first !== undefined || hasExecuted(outcome));
}

function refusalOf(outcome: Outcome): string | null {
  if (outcome.ok || hasExecuted(outcome)) return null;
  const { message, refusal } = readFailure(new OperationFailedError(outcome.code, outcome.text).message);
  return refusal ? `${message} (refusal ${refusal.code}: ${JSON.stringify(refusal.data)})` : message;
}

/** Why a call has no recorded outcome. Throws if somebody must act before it can get one. */
export function reasonToWait(outcome: Outcome | string): string {
  if (typeof outcome === "string") return outcome;
  const { code, text = "" } = outcome.ok ? {} : outcome;
  if (code === OutcomeCode.KeyReused) throw new Failure(OTHER_IMPORTER);
  if (code === OutcomeCode.KeysFull)
    throw new Failure(
      "this client has no room for further idempotency keys: administrators can give it more with destiny quota --idempotency or --share",
    );
  const { versions } = readFailure(text);
  if (versions !== undefined)
    throw new Failure(
      `the service now has version ${versions.service}: if the rows mean the same there, add --service-version ${versions.service}`,
    );
  if (code !== OutcomeCode.Overloaded && code !== OutcomeCode.ServiceFailed) resultOf(outcome);
  return refusalOf(outcome) ?? "the cluster has recorded no outcome";
}
