import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { BackgroundWork } from "@destiny/core/service/background-work";
import type { Json } from "@destiny/core/service/canonical-json";
import type { Invocation } from "@destiny/core/service/invocation";
import type { PagedState, Service, ServiceId } from "@destiny/core/service/service";
import type { ServiceDescription } from "@destiny/core/service/service-description";
import type { ServiceLevels } from "@destiny/core/service/service-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "../built-ins/command-scope.ts";
import { runGuarded } from "../guard/guarded-invocation.ts";
import { describeError } from "../output/error-description.ts";
import { withoutOutput } from "./machine-modules.ts";
import type { Evaluation, LoadingRules, RealmProgram } from "./realm-program.ts";

/** `ordered` runs only what all replicas run, in the same order. `local` runs everything else. */
type Role = "ordered" | "local";

/** A larger first state would take too long to make at each checkpoint. */
const REPEATED_STATE_BYTES_MAX = 65_536;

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
  /** How many checkpoints the replica has taken or continued from. */
  checkpoints = 0;
  /** What `setFeatureLevel` has been told. */
  levels: ServiceLevels = {};
  readonly #version: RealmVersion;
  /** Holds the state, and takes its functions from one evaluation at a time. */
  readonly #inner: Service;
  #evaluations: Partial<Record<Role, Evaluation>>;
  #used: Evaluation;
  /** The released versions ran `initial` at each start, so a program may fill its modules' tables there. */
  readonly #repeatsInitial: boolean;
  /** The founding data with which `initial` is repeated. */
  #founding: Json | undefined;

  constructor(version: RealmVersion) {
    this.#version = version;
    this.#used = version.program.evaluate(version.rules);
    this.#evaluations = { local: this.#used };
    this.#inner = this.#versionIn(this.#used).create();
    this.#repeatsInitial = !version.rules.isStrict && isSmall(this.#inner.state);
    this.id = { ...present(this.#inner.id, "the id of a defined service") };
    this.allow = this.#inner.allow;
    this.rules = this.#inner.rules;
    this.state = this.#wrapState(this.#inner.state);
  }

  get version(): RealmVersion {
    return this.#version;
  }

  /** Under released rules, verified reads are ordered, as in the released versions. */
  get orderedReads(): Service["orderedReads"] {
    const { program, rules } = this.#version;
    if (!program.hasStatelessQueries) return "current";
    return rules.isStrict ? undefined : "verified";
  }

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    return this.#change(() => this.#inner.apply(operation, invocation));
  }

  query(question: Uint8Array, invocation?: Invocation): Uint8Array {
    const role = invocation?.isOrdered === true ? "ordered" : "local";
    return this.#run(role, () => this.#inner.query(question, invocation));
  }

  describe(): ServiceDescription {
    return this.#run("local", () => present(this.#inner.describe?.(), "a description"));
  }

  /** A cache of the local evaluation must not outlast the state from which it was filled. */
  #change<Result>(run: () => Result): Result {
    if (!this.#version.program.hasStatelessQueries) delete this.#evaluations.local;
    return this.#run("ordered", run);
  }

  #run<Result>(role: Role, run: () => Result): Result {
    this.#evaluations[role] ??= this.evaluate();
    const evaluation = this.#evaluations[role];
    evaluation.enter();
    if (evaluation !== this.#used) this.#versionIn(evaluation).lendFunctions?.(this.#inner);
    this.#used = evaluation;
    try {
      return this.#version.program.realm.run(run);
    } finally {
      this.#version.program.realm.endCall();
    }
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
    const { featureLevel = NEWEST_FEATURE_LEVEL, serviceLevel } = this.levels;
    let fits = true;
    withoutOutput(() => {
      const { state } = inScope("replica", () => this.#versionIn(evaluation).create());
      if (this.#founding === undefined) return;
      try {
        runGuarded(undefined, () =>
          state.setFeatureLevel?.(featureLevel, this.#founding, false, serviceLevel),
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
        this.#evaluations = {};
      },
      load: this.#local(state.load.bind(state)),
      setFeatureLevel: (featureLevel, founding, continues, serviceLevel) => {
        this.levels = { featureLevel, serviceLevel };
        this.#founding = founding;
        this.#run("local", () => setFeatureLevel?.(featureLevel, founding, continues, serviceLevel));
      },
      view: this.#local(present(state.view, "the state of a defined service")),
      background: background && this.#wrapBackground(background),
    };
    return Object.assign(state, own);
  }

  #wrapBackground(background: BackgroundWork): BackgroundWork {
    return {
      ...background,
      step: (onError) => this.#change(() => background.step(onError)),
      checkIndexes: this.#local((check) => background.checkIndexes?.(check) ?? []),
    };
  }

  #local<Given extends unknown[], Result>(run: (...given: Given) => Result): (...given: Given) => Result {
    return (...given) => this.#run("local", () => run(...given));
  }
}

function isSmall(state: PagedState): boolean {
  let room = REPEATED_STATE_BYTES_MAX;
  for (let index = 0; index < state.pageCount && room >= 0; index += 1) room -= state.page(index).length;
  return room >= 0;
}
