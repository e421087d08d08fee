import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { BackgroundWork } from "@destiny/core/service/interface/background-work";
import type { CallLimits } from "@destiny/core/service/interface/call-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import type { OrderedReads, PagedState, Service, ServiceId } from "@destiny/core/service/interface/service";
import type { ServiceDescription } from "@destiny/core/service/interface/service-description";
import { rulesInForce, type ServiceLevels } from "@destiny/core/service/interface/service-rules";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { WORK } from "@destiny/core/service/values/work";
import type { Contract } from "@destiny/core/service/versions/contract";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import type { OrderedQuery, QueryReport } from "../../observability/query-report.ts";
import { inScope } from "../built-ins/command-scope.ts";
import { runGuarded } from "../guard/guarded-invocation.ts";
import { describeError } from "../output/error-description.ts";
import { withoutOutput } from "./machine-modules.ts";
import { runCall, runStep } from "./metering/budgets.ts";
import { queryNameOf } from "./query-name.ts";
import type { Evaluation, LoadingRules, RealmProgram } from "./realm-program.ts";
import { orderedQueriesOf } from "./released/ordered-queries.ts";
import { StaleQueries } from "./stale-queries.ts";

/** `ordered` runs only what all replicas run, in the same order. `local` runs everything else. */
type Role = "ordered" | "local";

/** A larger first state would take too long to make at each checkpoint. */
const REPEATED_STATE_BYTES_MAX = 65_536;
/** Reads cause no checkpoint, so the local evaluation also ends after this much work. That limits its caches. */
export const LOCAL_UNITS_MAX = 2_000_000;

/** A version of a program that can run in the realm. */
export interface RealmVersion {
  readonly program: RealmProgram;
  /** The index of the version among the program's versions. */
  readonly place: number;
  readonly rules: LoadingRules;
}

/**
 * Runs a service so that its modules' variables depend only on the operations since the last checkpoint. Every
 * replica executes those operations, also after a restart or a state transfer (docs/adr/service-realm.md).
 */
export class RealmService implements Service {
  readonly id: ServiceId;
  readonly allow: Service["allow"];
  readonly rules: Service["rules"];
  readonly state: PagedState;
  readonly contract: Contract;
  /** How many checkpoints the replica has taken or continued from. */
  checkpoints = 0;
  /** Undefined if the service's code is not counted. */
  readonly #limits: CallLimits | undefined;
  /** How many calls have reached a limit. */
  limitsReached = 0;
  /** What `setFeatureLevel` has been told. */
  levels: ServiceLevels = {};
  readonly #version: RealmVersion;
  /** Holds the state, and takes its functions from one evaluation at a time. */
  readonly #inner: Service;
  #evaluations: Partial<Record<Role, Evaluation>>;
  #used: Evaluation;
  readonly #orderedQueries: readonly OrderedQuery[];
  readonly #stale: StaleQueries | undefined;
  /** The work of the reads in the local evaluation. */
  #localUnits = 0;
  /** Whether an ordered query may find a cache of an earlier state in the local evaluation. */
  #isLocalOutdated = false;
  /** The released versions ran `initial` at each start, so a program may fill its modules' tables there. */
  readonly #repeatsInitial: boolean;
  /** The founding data with which `initial` is repeated. */
  #founding: Json | undefined;

  constructor(version: RealmVersion) {
    this.#version = version;
    this.#used = version.program.evaluate(version.rules);
    this.#evaluations = { local: this.#used };
    this.#inner = this.#versionIn(this.#used).create();
    this.#limits = version.rules.isCounted ? this.#versionIn(this.#used).callLimits : undefined;
    this.#repeatsInitial = !version.rules.isStrict && isSmall(this.#inner.state);
    this.id = { ...present(this.#inner.id, "the id of a defined service") };
    this.allow = this.#inner.allow;
    this.rules = this.#inner.rules;
    this.contract = present(this.#versionIn(this.#used).contract, "the contract of a defined service");
    this.#orderedQueries = this.hasDeclaredQueries
      ? []
      : orderedQueriesOf(version.program.modules, this.contract);
    this.#stale = this.hasDeclaredQueries ? new StaleQueries(this.contract) : undefined;
    this.state = this.#wrapState(this.#inner.state);
  }

  get version(): RealmVersion {
    return this.#version;
  }

  /** Whether the version's rules promise that its queries keep no data of the state. */
  get hasDeclaredQueries(): boolean {
    return rulesInForce({ featureLevel: NEWEST_FEATURE_LEVEL }, this.rules).declaredQueries;
  }

  /** Under rules before "0.6", verified reads are ordered, as in the released versions. */
  get readsWithSlot(): OrderedReads {
    const { length } = this.#orderedQueries;
    return {
      verified: !this.#version.rules.isStrict || (length > 0 && length === this.contract.queries.size),
      includes: (question) => this.#isOrdered(question),
    };
  }

  get queryReport(): QueryReport {
    return { ordered: this.#orderedQueries, stale: [...(this.#stale?.names ?? [])] };
  }

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    return this.#change(() => this.#inner.apply(operation, invocation), invocation ?? {});
  }

  query(question: Uint8Array, invocation?: Invocation): Uint8Array {
    const run = (): Uint8Array => this.#inner.query(question, invocation);
    const call = invocation ?? {};
    if (invocation?.isOrdered === true) return this.#run("ordered", run, call);
    if (this.#localUnits >= LOCAL_UNITS_MAX || (this.#isLocalOutdated && this.#isOrdered(question)))
      this.#endLocal();
    const before = invocation?.work?.units ?? 0;
    try {
      const result = this.#run("local", run, call);
      this.#localUnits += result.length / WORK.scannedBytesPerUnit;
      this.#stale?.compare(question, result, (ended) => this.#runIn(ended, run, call));
      return result;
    } finally {
      this.#localUnits += (invocation?.work?.units ?? 0) - before;
    }
  }

  #isOrdered(question: Uint8Array): boolean {
    if (this.#orderedQueries.length === 0) return false;
    const called = queryNameOf(this.contract, question);
    return this.#orderedQueries.some(({ name }) => name === called);
  }

  #endLocal(): void {
    const { local } = this.#evaluations;
    if (local !== undefined && this.#localUnits > 0) this.#stale?.onEnded(local);
    delete this.#evaluations.local;
    this.#localUnits = 0;
    this.#isLocalOutdated = false;
  }

  describe(): ServiceDescription {
    return this.#run("local", () => present(this.#inner.describe?.(), "a description"));
  }

  #change<Result>(run: () => Result, call?: Partial<Invocation>): Result {
    this.#isLocalOutdated = this.#orderedQueries.length > 0;
    return this.#run("ordered", run, call);
  }

  /** `call` is given for a command or query. */
  #run<Result>(role: Role, run: () => Result, call?: Partial<Invocation>): Result {
    this.#evaluations[role] ??= this.evaluate();
    return this.#runIn(this.#evaluations[role], run, call);
  }

  #runIn<Result>(evaluation: Evaluation, run: () => Result, call?: Partial<Invocation>): Result {
    evaluation.enter();
    if (evaluation !== this.#used) this.#versionIn(evaluation).lendFunctions?.(this.#inner);
    this.#used = evaluation;
    if (call !== undefined) return this.runLimited(evaluation, call, run);
    return this.#version.program.realm.runWithCallbacks(run);
  }

  /** Runs a command or query of an evaluation that has been entered, within the version's limits. */
  runLimited<Result>(evaluation: Evaluation, call: Partial<Invocation>, run: () => Result): Result {
    const whole = (): Result => this.#version.program.realm.runWithCallbacks(run);
    return this.#limits ? runCall(this.#limits, call, whole, () => this.#onLimit(evaluation)) : whole();
  }

  #inStep<Result>(run: () => Result): Result {
    return this.#limits === undefined ? run() : runStep(this.#limits, run, () => this.#onLimit(this.#used));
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
      const evaluation = this.#version.program.evaluate(this.#version.rules);
      if (!this.#repeatsInitial || this.#repeatInitial(evaluation)) return evaluation;
      this.#founding = undefined;
      return this.evaluate();
    } catch (error) {
      // Any other error would become the outcome of a command at this replica alone.
      throw new DamagedStateError(`the service's modules cannot be loaded again: ${describeError(error)}`);
    }
  }

  /** Returns false if the founding data does not fit this version, or gives a large state. */
  #repeatInitial(evaluation: Evaluation): boolean {
    const { featureLevel = NEWEST_FEATURE_LEVEL, serviceLevel, realmLevel } = this.levels;
    let fits = true;
    withoutOutput(() => {
      const { state } = inScope("replica", () => this.#versionIn(evaluation).create());
      if (this.#founding === undefined) return;
      try {
        runGuarded(undefined, () =>
          state.setFeatureLevel?.(featureLevel, this.#founding, false, serviceLevel, realmLevel),
        );
        fits = isSmall(state);
      } catch (error) {
        if (!(error instanceof ConfigurationError)) throw error;
        fits = false;
      }
    });
    return fits;
  }

  #versionIn({ line }: Evaluation): ServiceVersion {
    return present(line[this.#version.place], "the running version");
  }

  #wrapState(state: PagedState): PagedState {
    const { background, setFeatureLevel } = state;
    const own: Partial<PagedState> = {
      onCheckpoint: () => {
        this.checkpoints += 1;
        this.#endLocal();
        this.#evaluations = {};
      },
      load: this.#local(state.load.bind(state)),
      setFeatureLevel: (featureLevel, founding, continues, ...[serviceLevel, realmLevel = featureLevel]) => {
        this.levels = { featureLevel, serviceLevel, realmLevel };
        this.#founding = founding;
        this.#run("local", () =>
          setFeatureLevel?.(featureLevel, founding, continues, serviceLevel, realmLevel),
        );
      },
      view: this.#local(present(state.view, "the state of a defined service")),
      background: background && this.#wrapBackground(background),
    };
    return Object.assign(state, own);
  }

  #wrapBackground(background: BackgroundWork): BackgroundWork {
    return {
      ...background,
      step: (onError) => this.#change(() => this.#inStep(() => background.step(onError))),
      checkIndexes: this.#local((check) => this.#inStep(() => background.checkIndexes?.(check) ?? [])),
    };
  }

  #local<Given extends unknown[], Result>(run: (...given: Given) => Result): (...given: Given) => Result {
    return (...given) => {
      if (this.#isLocalOutdated) this.#endLocal();
      return this.#run("local", () => run(...given));
    };
  }
}

function isSmall(state: PagedState): boolean {
  let room = REPEATED_STATE_BYTES_MAX;
  for (let index = 0; index < state.pageCount && room >= 0; index += 1) room -= state.page(index).length;
  return room >= 0;
}
