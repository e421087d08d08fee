import {
  type Invocation,
  type SendingResult,
  withFailures,
} from "@destiny/core/service/interface/invocation";
import { toHex } from "@destiny/core/wire/hex";

/** The id and the seed of a query outside the order whose real run has not asked for them. */
const NO_DIGEST = "\0".repeat(32);
const ANSWERED = new Set<PropertyKey>([
  "schedule",
  "cancel",
  "send",
  "settleFailure",
  "takeAttachment",
  "eraseAttachment",
]);

/** What a run has asked its replica to do, as texts. */
export class Requests {
  readonly events: string[] = [];
  readonly schedule: string[] = [];
}

/** Records what a replica answers to a call, so that the call can run again without the replica. */
export class RecordedInvocation {
  /** For the real run. */
  readonly invocation: Invocation;
  readonly requests: Requests = new Requests();
  /** Whether the replica has refused, postponed or discarded the run, which no further run would reproduce. */
  isInterrupted = false;
  readonly #inner: Invocation;
  readonly #scheduleAnswers: unknown[] = [];
  /** A live query gets these too. */
  readonly #digests = { id: NO_DIGEST, seed: NO_DIGEST };
  #time: number;

  /** A further run gets `time` if the real run has not read the clock. Asking the replica might postpone the call. */
  constructor(inner: Invocation, time: number) {
    this.#inner = inner;
    this.#time = time;
    this.invocation = new Proxy(inner, {
      get: (_, name) => {
        const member: unknown = Reflect.get(inner, name);
        if (typeof member !== "function") return member;
        return (...args: unknown[]) => this.#record(name, args, () => member.apply(inner, args));
      },
    });
  }

  /** An invocation with the recorded answers, which only adds to `requests`. */
  replay(requests: Requests): Invocation {
    const inner = this.#inner;
    const { isScheduled, isOrdered, restoreMark, featureLevel, versionLevel } = inner;
    const answer = (...args: unknown[]): unknown =>
      this.#scheduleAnswers[requests.schedule.push(textOf(args)) - 1];
    return {
      // A replica shares the result of a query that does not read these.
      get caller() {
        return inner.caller;
      },
      get clientName() {
        return inner.clientName;
      },
      get user() {
        return inner.user;
      },
      isScheduled,
      isOrdered,
      restoreMark,
      featureLevel,
      versionLevel,
      id: () => (isOrdered === true ? inner.id() : this.#digests.id),
      seed: () => (isOrdered === true ? inner.seed() : this.#digests.seed),
      now: () => this.#time,
      emit: (event) => void requests.events.push(textOf([event])),
      schedule: (at, command) => Number(answer(at, command) ?? 1),
      cancel(...given) {
        const isCancelled = answer(...given);
        return isCancelled === null ? null : isCancelled === true;
      },
      send: (message) => (answer(message) ?? { id: "", refusal: null }) as SendingResult,
      // The failures change only after the call.
      listFailures: (...given) => withoutWork(inner, () => withFailures(inner).listFailures(...given)),
      settleFailure(...given) {
        const isFound = answer(...given);
        return isFound === null ? null : isFound === true;
      },
      takeAttachment: (reference) => (answer(reference) ?? null) as string | null,
      eraseAttachment: (id) => answer(id) === true,
      check: () => undefined,
    };
  }

  #record(name: PropertyKey, args: unknown[], call: () => unknown): unknown {
    let answer: unknown;
    try {
      answer = call();
    } catch (error) {
      this.isInterrupted = true;
      throw error;
    }
    if (name === "now") this.#time = answer as number;
    else if (name === "id" || name === "seed") this.#digests[name] = answer as string;
    else if (name === "repeat") this.isInterrupted = true;
    else if (name === "emit") this.requests.events.push(textOf(args));
    else if (ANSWERED.has(name)) {
      this.requests.schedule.push(textOf(args));
      this.#scheduleAnswers.push(answer);
    }
    return answer;
  }
}

/** Only some replicas run a call again, and all must count the same work. */
function withoutWork<Result>({ work }: Invocation, run: () => Result): Result {
  const units = work?.units ?? 0;
  const result = run();
  if (work !== undefined) work.units = units;
  return result;
}

function textOf(args: readonly unknown[]): string {
  return JSON.stringify(args, (_, value) => (ArrayBuffer.isView(value) ? toHex(value as Uint8Array) : value));
}
