import { present } from "@destiny/core/kernel/invariant";
import { type Level, rulesOf } from "@destiny/core/kernel/rules";
import type { BackgroundWork } from "@destiny/core/service/interface/background-work";
import { type CallLimits, keptLimitsOf, limitsAt } from "@destiny/core/service/interface/call-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import type { PagedState, Service, ServiceId } from "@destiny/core/service/interface/service";
import type { ServiceDescription } from "@destiny/core/service/interface/service-description";
import { WORK } from "@destiny/core/service/values/work";
import type { Contract } from "@destiny/core/service/versions/contract";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { callerReadCount, runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { describeError } from "../determinism/output/error-description.ts";
import { beginHidingFrames } from "../determinism/output/hidden-stacks.ts";
import { withoutOutput } from "./machine-modules.ts";
import { runStep } from "./metering/budgets.ts";
import { countThrown } from "./metering/counted-errors.ts";
import { CountedCall, meter } from "./metering/meter.ts";
import type { QueryReport } from "./query-report.ts";
import type { Evaluation, RealmVersion } from "./realm-program.ts";
import { type QueryRun, StaleQueries } from "./stale-queries.ts";

/** `ordered` runs only what all replicas run, in the same order. `local` runs everything else. */
type Role = "ordered" | "local";

/** Reads cause no checkpoint, so the local evaluation also ends after this much work. That limits its caches. */
export const LOCAL_UNITS_MAX = 2_000_000;
/** The work of loading a usual program's modules. */
const EVALUATION_UNITS = 5_000;

/**
 * Runs a service so that its modules' variables depend only on the operations since the last checkpoint. Every
 * replica executes those operations, also after a restart or a state transfer (docs/design.md#the-realm).
 */
export class RealmService implements Service {
  readonly id: ServiceId;
  readonly allow: Service["allow"];
  readonly rules: Service["rules"];
  readonly recurring: Service["recurring"];
  readonly state: PagedState;
  readonly contract: Contract;
  /** How many checkpoints the replica has taken or continued from. */
  checkpoints = 0;
  #limits: CallLimits;
  /** How many calls have reached a limit. */
  limitsReached = 0;
  /** What `setFeatureLevel` has been told. */
  levels: Level = {};
  readonly version: RealmVersion;
  /** Holds the state, and takes its functions from one evaluation at a time. */
  readonly #inner: Service;
  #evaluations: Partial<Record<Role, Evaluation>>;
  #used: Evaluation;
  /** All replicas must agree on the findings in the order, so those last only until the checkpoint. */
  readonly #stale: Record<Role, StaleQueries>;
  /** The work of the reads in the local evaluation. */
  #localUnits = 0;

  constructor(version: RealmVersion) {
    this.version = version;
    this.#used = version.program.evaluate(version.rules);
    this.#evaluations = { local: this.#used };
    this.#inner = this.#versionIn(this.#used).create();
    this.#limits = this.#limitsAtLevel();
    this.id = { ...present(this.#inner.id, "the id of a defined service") };
    this.allow = this.#inner.allow;
    this.rules = this.#inner.rules;
    this.recurring = this.#inner.recurring;
    this.contract = present(this.#versionIn(this.#used).contract, "the contract of a defined service");
    this.#stale = { ordered: new StaleQueries(this.contract), local: new StaleQueries(this.contract) };
    this.state = this.#wrapState(this.#inner.state);
  }

  #limitsAtLevel(): CallLimits {
    const limits = present(this.#versionIn(this.#used).callLimits, "the limits of a defined service");
    return limitsAt(keptLimitsOf(limits, this.version.rules.limitsLevel), this.levels);
  }

  get queryReport(): QueryReport {
    return { stale: [...this.#stale.local.names] };
  }

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    return this.runLimited(this.#enterRole("ordered"), invocation ?? {}, () =>
      this.#inner.apply(operation, invocation),
    );
  }

  query(question: Uint8Array, invocation?: Invocation): Uint8Array {
    const run =
      invocation?.isOrdered === true
        ? this.#read("ordered", question, invocation)
        : this.#readLocally(question, invocation);
    if (run.result === undefined) throw run.error;
    return run.result;
  }

  #readLocally(question: Uint8Array, invocation: Invocation | undefined): QueryRun {
    if (this.#localUnits >= LOCAL_UNITS_MAX) this.#endLocal();
    const before = invocation?.work?.units ?? 0;
    const run = this.#read("local", question, invocation);
    const units = (invocation?.work?.units ?? 0) - before;
    this.#localUnits += units + (run.result?.length ?? 0) / WORK.scannedBytesPerUnit;
    return run;
  }

  /** A query that is known to keep data gets new modules for each run, so that it reads the state. */
  #read(role: Role, question: Uint8Array, invocation: Invocation | undefined): QueryRun {
    const stale = this.#stale[role];
    if (stale.includes(question)) {
      if (invocation?.work !== undefined) invocation.work.units += EVALUATION_UNITS;
      return this.#runQuery(this.evaluate(), question, invocation);
    }
    const run = this.#runQuery(this.#evaluationOf(role), question, invocation);
    const hasReachedLimit = this.#evaluations[role] === undefined;
    if (hasReachedLimit || (role === "ordered" && !rulesOf(this.levels).freshQueries)) return run;
    const name = stale.check(question, run, (evaluation) =>
      this.#repeatQuery(evaluation ?? this.evaluate(), question, invocation),
    );
    if (name === undefined) return run;
    this.#stale.local.names.add(name);
    // Other queries that share the cache are found only when they fill it.
    delete this.#evaluations[role];
    return run;
  }

  #runQuery(evaluation: Evaluation, question: Uint8Array, invocation: Invocation | undefined): QueryRun {
    this.#enter(evaluation);
    const readsBefore = callerReadCount();
    const accesses = (): number => meter.accesses + callerReadCount() - readsBefore;
    try {
      const result = this.runLimited(evaluation, invocation ?? {}, () =>
        this.#inner.query(question, invocation),
      );
      return { evaluation, result, accesses: accesses() };
    } catch (error) {
      if (error instanceof DamagedStateError) throw error;
      return { evaluation, result: undefined, error, accesses: accesses() };
    }
  }

  /** A repetition gets the same random numbers, prints nothing, and counts as no work. */
  #repeatQuery(evaluation: Evaluation, question: Uint8Array, invocation: Invocation | undefined): QueryRun {
    const work = invocation?.work ?? { units: 0 };
    const { units, usage } = work;
    work.usage = undefined;
    try {
      return withoutOutput(() =>
        runGuarded(invocation, (own) => this.#runQuery(evaluation, question, own), invocation?.callerName),
      );
    } finally {
      work.units = units;
      work.usage = usage;
    }
  }

  #endLocal(): void {
    const { local } = this.#evaluations;
    if (local !== undefined && this.#localUnits > 0) this.#stale.local.onEnded(local);
    delete this.#evaluations.local;
    this.#localUnits = 0;
  }

  describe(versionLevel?: number): ServiceDescription {
    return this.#runLocally(() => present(this.#inner.describe?.(versionLevel), "a description"));
  }

  #evaluationOf(role: Role): Evaluation {
    this.#evaluations[role] ??= this.evaluate();
    return this.#evaluations[role];
  }

  #enterRole(role: Role): Evaluation {
    return this.#enter(this.#evaluationOf(role));
  }

  #enter(evaluation: Evaluation): Evaluation {
    evaluation.enter();
    if (evaluation === this.#used) return evaluation;
    this.#versionIn(evaluation).lendFunctions?.(this.#inner);
    this.#used = evaluation;
    return evaluation;
  }

  /** For code that is no command or query. */
  #runLocally<Result>(run: () => Result): Result {
    this.#enterRole("local");
    return this.version.program.realm.runWithCallbacks(run);
  }

  /** Runs a command or query of an evaluation that has been entered, and its callbacks, within the version's limits. */
  runLimited<Result>(evaluation: Evaluation, call: Partial<Invocation>, run: () => Result): Result {
    const { realm } = this.version.program;
    const counted = new CountedCall(this.#limits, call.work, call.isOrdered);
    counted.begin();
    try {
      const endRun = beginHidingFrames();
      try {
        return run();
      } catch (error) {
        throw countThrown(error);
      } finally {
        endRun();
        realm.endCall();
      }
    } catch (error) {
      throw counted.errorFor(error);
    } finally {
      counted.end();
      if (counted.failure !== undefined) this.#onLimit(evaluation);
    }
  }

  #inStep<Result>(run: () => Result): Result {
    return runStep(this.#limits, run, () => this.#onLimit(this.#used));
  }

  /** A limit ends code at any place, so the modules' variables may be inconsistent. */
  #onLimit(evaluation: Evaluation): void {
    this.limitsReached += 1;
    for (const role of ["ordered", "local"] as const)
      if (this.#evaluations[role] === evaluation) delete this.#evaluations[role];
  }

  /** New modules, as they are after a checkpoint. */
  evaluate(): Evaluation {
    try {
      return this.version.program.evaluate(this.version.rules);
    } catch (error) {
      // Any other error would become the outcome of a command at this replica alone.
      throw new DamagedStateError(`the service's modules cannot be loaded again: ${describeError(error)}`);
    }
  }

  #versionIn({ line }: Evaluation): ServiceVersion {
    return present(line[this.version.place], "the running version");
  }

  #wrapState(state: PagedState): PagedState {
    const { background, setFeatureLevel } = state;
    const own: Partial<PagedState> = {
      onCheckpoint: () => {
        this.checkpoints += 1;
        this.#endLocal();
        this.#evaluations = {};
        this.#stale.ordered.names.clear();
      },
      load: this.#local(state.load.bind(state)),
      setFeatureLevel: (featureLevel, founding, continues) => {
        this.levels = { featureLevel };
        this.#limits = this.#limitsAtLevel();
        this.#runLocally(() => setFeatureLevel?.(featureLevel, founding, continues));
      },
      view: this.#local(present(state.view, "the state of a defined service")),
      background: background && this.#wrapBackground(background),
    };
    return Object.assign(state, own);
  }

  #wrapBackground(background: BackgroundWork): BackgroundWork {
    return {
      ...background,
      step: (onError) => {
        this.#enterRole("ordered");
        return this.version.program.realm.runWithCallbacks(() =>
          this.#inStep(() => background.step(onError)),
        );
      },
      checkIndexes: this.#local((check) => this.#inStep(() => background.checkIndexes(check))),
    };
  }

  #local<Given extends unknown[], Result>(run: (...given: Given) => Result): (...given: Given) => Result {
    return (...given) => this.#runLocally(() => run(...given));
  }
}
