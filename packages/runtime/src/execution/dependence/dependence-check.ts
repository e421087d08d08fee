import { present } from "@destiny/core/kernel/invariant";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import type { Service } from "@destiny/core/service/interface/service";
import type { KeyRange, StateObserver } from "@destiny/core/service/interface/state-observer";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { withoutVersion } from "@destiny/core/service/interface/version-tag";
import { withDetails } from "@destiny/core/service/values/failure-details";
import { failureText } from "@destiny/core/service/values/failure-text";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { runGuarded } from "../../determinism/guard/guarded-invocation.ts";
import { withoutOutput } from "../../realm/machine-modules.ts";
import type { Evaluation } from "../../realm/realm-program.ts";
import type { RealmService } from "../../realm/realm-service.ts";
import { RecordedInvocation, Requests } from "./recorded-invocation.ts";
import { type SavedState, saveState } from "./saved-state.ts";

/** A command or query, with the invocation of its replica. */
export interface CheckedCall {
  readonly method: "apply" | "query";
  readonly body: Uint8Array;
  readonly invocation: Invocation;
  /** About the agreed time. */
  readonly time: number;
  readonly callerName?: string | undefined;
  /** The real run, under the guard. */
  run(invocation: Invocation): Uint8Array;
  onDependence(dependence: Dependence): void;
}

/** How a call differs when the service's modules are new. */
export interface Dependence {
  /** The end of a sentence about the call. It has no data of the service. */
  readonly difference: string;
  /** The result or error with used modules, and with new ones. */
  readonly results: readonly [used: string, fresh: string];
  /** What the author of the service can do. */
  readonly advice: string;
}

const ADVICE = "Replicas load the modules anew at each checkpoint, so keep the value in the state.";
const QUERY_ADVICE =
  "A query must keep no data of the state: reads run in modules of their own, where no command clears a cache. " +
  "Read the state in every call, or let commands store the computed value in the state.";

const DIFFERENCES = {
  result: "has another result",
  data: "stores other data",
  events: "emits other events",
  schedule: "schedules other commands",
} as const;

type Effects = Readonly<Record<keyof typeof DIFFERENCES, string>>;

/** A call after its real run. */
interface Recording {
  readonly call: CheckedCall;
  readonly answers: RecordedInvocation;
  readonly before: SavedState;
}

/**
 * Finds calls that depend on a module's variable, by running them again on a new evaluation and a copy of the
 * state. The service's own state, evaluations and invocation see only the real run (docs/design.md#the-realm).
 */
export class DependenceCheck {
  readonly #service: RealmService;
  #copy: Service | undefined;
  /**
   * An evaluation that has repeated all calls since its first. It shows what a command leaves for a query, which the
   * real run of a query outside the order never sees.
   */
  #used: Evaluation | undefined;
  /** An evaluation that has repeated only queries, as the one in which a replica answers reads without a slot. */
  #reading: Evaluation | undefined;
  #checkpoints = 0;

  constructor(service: RealmService) {
    this.#service = service;
  }

  /** To be called for a call that runs without the check. */
  skip(): void {
    this.#used = undefined;
  }

  /** Returns or throws what the real run does. */
  run(call: CheckedCall): Uint8Array {
    const { state, checkpoints } = this.#service;
    // Reading an outdated entry may write it, so a harmless cache would change the stored data.
    const isConverting = state.background?.isPending() === true;
    if (isConverting || checkpoints !== this.#checkpoints) this.skip();
    if (checkpoints !== this.#checkpoints) this.#reading = undefined;
    this.#checkpoints = checkpoints;
    if (isConverting) return call.run(call.invocation);

    const answers = new RecordedInvocation(call.invocation, call.time);
    const before = saveState(state);
    const { limitsReached } = this.#service;
    const real = new Run(answers.requests);
    const data = before.change(() => real.execute(() => call.run(answers.invocation)));
    try {
      if (this.#service.limitsReached > limitsReached) this.skip();
      else if (!answers.isInterrupted)
        withoutOutput(() => this.#compare({ call, answers, before }, real.effectsWith(data)));
    } catch {
      // A service's `restore` may refuse the copy. That must not become the outcome of the real run.
      this.skip();
    }
    return real.finish();
  }

  #compare(recording: Recording, real: Effects): void {
    const isQuery = recording.call.method === "query";
    const others = [real];
    if (this.#used !== undefined) others.push(this.#repeat(recording, this.#used));
    if (isQuery) this.#reading ??= this.#service.evaluate();
    const reading = isQuery ? this.#reading : undefined;
    if (reading !== undefined) others.push(this.#repeat(recording, reading));
    const evaluation = this.#service.evaluate();
    const fresh = this.#repeat(recording, evaluation);
    this.#used ??= evaluation;
    const report = (difference: string, { result }: Effects): void =>
      recording.call.onDependence({
        difference,
        results: [result, fresh.result],
        advice: isQuery ? QUERY_ADVICE : ADVICE,
      });
    for (const [part, difference] of Object.entries(DIFFERENCES) as [keyof Effects, string][]) {
      const other = others.find((each) => each[part] !== fresh[part]);
      if (other !== undefined) return report(difference, other);
    }
    // This finds a cache while it is still current. A live query that skips a read never learns of its change.
    if (reading !== undefined && !this.#repeat(recording, reading).read.includesAllOf(fresh.read))
      report("reads data of the state that it skips when it is repeated", fresh);
  }

  #repeat(recording: Recording, evaluation: Evaluation): Effects & { readonly read: ReadParts } {
    const { call, answers, before } = recording;
    const { place } = this.#service.version;
    this.#copy ??= this.#createCopy();
    const copy = this.#copy;
    const run = new Run(new Requests());
    const read = new ReadParts();
    copy.state.observe?.(read);
    evaluation.enter();
    evaluation.line[place]?.lendFunctions?.(copy);
    const invocation = answers.replay(run.requests);
    const data = before.changeCopy(copy.state, () =>
      run.execute(() =>
        runGuarded(
          invocation,
          (own) => this.#service.runLimited(evaluation, {}, () => copy[call.method](call.body, own)),
          call.callerName,
        ),
      ),
    );
    return { ...run.effectsWith(data), read };
  }

  /** The evaluation is used for nothing else, because `initial` runs in it. */
  #createCopy(): Service {
    const { line } = this.#service.evaluate();
    const copy = present(line[this.#service.version.place], "the running version").create();
    tellLevel(copy.state, this.#service.levels, { continues: true });
    return copy;
  }
}

/** One run of a call. */
class Run {
  readonly requests: Requests;
  #result: Uint8Array | undefined;
  #thrown: unknown;

  constructor(requests: Requests) {
    this.requests = requests;
  }

  execute(call: () => Uint8Array): void {
    try {
      this.#result = call();
    } catch (error) {
      if (error instanceof DamagedStateError) throw error;
      this.#thrown = error;
    }
  }

  effectsWith(data: string): Effects {
    const { events, schedule } = this.#result ? this.requests : new Requests();
    const result = this.#result
      ? decodeUtf8(withoutVersion(this.#result))
      : `the error ${JSON.stringify(withDetails(failureText(this.#thrown), this.#thrown))}`;
    return { result, data, events: events.join(), schedule: schedule.join() };
  }

  finish(): Uint8Array {
    if (this.#result === undefined) throw this.#thrown;
    return this.#result;
  }
}

/** The parts of a state that one run has read. */
class ReadParts implements StateObserver {
  readonly #parts = new Set<string>();
  #hasReadAll = false;

  read(name: string): void {
    this.#parts.add(name);
  }

  readAll(): void {
    this.#hasReadAll = true;
  }

  readRange(index: string, from: string, to: string | undefined): KeyRange {
    this.#parts.add(JSON.stringify([index, from, to]));
    return { from, to };
  }

  readonly wrote = (): void => undefined;
  readonly wroteKey = (): void => undefined;

  includesAllOf(other: ReadParts): boolean {
    if (this.#hasReadAll || other.#hasReadAll) return this.#hasReadAll;
    return [...other.#parts].every((part) => this.#parts.has(part));
  }
}
