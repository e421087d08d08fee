import { promiseHooks } from "node:v8";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { matchContracts } from "@destiny/core/service/versions/alike";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { withoutProcessData } from "../determinism/guard/process-data.ts";
import { describeError } from "../determinism/output/error-description.ts";
import { firstEnvironment } from "../loading/first-environment.ts";
import { isEsModule } from "../loading/import-copy.ts";
import { definitionsIn } from "../loading/load-service.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { inScope } from "../program/command-scope.ts";
import { isDefinition, isSameService } from "../program/program.ts";
import { splitProgram } from "../program/version-file/succession.ts";
import {
  hashedShapesOf,
  inSharedFolder,
  type Summary,
  summaryOf,
  versionsIn,
  withPlaceholders,
} from "../program/version-file/summary.ts";
import { cachedSummary } from "../program/version-file/summary-cache.ts";
import { type Loading, whileLoading } from "./loading.ts";
import { widenStack } from "./metering/stack-room.ts";
import { ModuleGraph } from "./module-graph.ts";
import { ModuleInstances, StillWaiting } from "./module-instances.ts";
import { Realm } from "./realm.ts";
import { VersionGlobals } from "./version-globals.ts";

/** How a program is evaluated. */
export interface LoadingRules extends Pick<Loading, "allowsEnvironment"> {
  /** Whether the code counts its steps and its depth. It does not while Destiny only reads the definitions. */
  readonly isCounted?: boolean | undefined;
  /** The index of the running version, if each contained version has globals of its own. */
  readonly globalsOf?: number | undefined;
  /** How many of the newest contained versions must be able to run. Placeholders may stand for the others. */
  readonly loaded?: number | undefined;
  /** The epoch's parameter of this name. */
  readonly limitsLevel?: number | undefined;
}

/** One evaluation of a program in the realm. */
export interface Evaluation {
  /** The versions of the program's service, the oldest first. */
  readonly line: readonly ServiceVersion[];
  /** To be called before a function of this evaluation runs. */
  enter(): void;
}

/** A version of a program that can run in the realm. */
export interface RealmVersion {
  readonly program: RealmProgram;
  /** The index of the version among the program's versions. */
  readonly place: number;
  readonly rules: LoadingRules;
}

type Loaded = Evaluation & { readonly mayWait: boolean };

/** The modules that an evaluation runs. */
interface Selection {
  readonly modules: readonly ProgramModule[];
  readonly graph: ModuleGraph;
}

/** A program whose modules can be evaluated any number of times, with the same outcome. */
export class RealmProgram {
  readonly modules: readonly ProgramModule[];
  /** By the rule `loaded`. */
  readonly #selections = new Map<number | undefined, Selection>();
  #summaries: readonly (Summary | null)[] | undefined;
  readonly #wanted: ServiceId | undefined;
  readonly #hasNode26: boolean;
  readonly #readings = new Map<string, unknown>();
  readonly #lines = new Map<string, Evaluation["line"] | string>();
  #realm: Realm | undefined;

  /** Throws if a module cannot be compiled. A test names the `wanted` service. */
  constructor(modules: readonly ProgramModule[], wanted?: ServiceId, hasNode26 = true) {
    this.#hasNode26 = hasNode26;
    this.modules = modules;
    this.#wanted = wanted;
    if (!this.#hasSummaries) this.#select({});
  }

  get #hasSummaries(): boolean {
    return this.#wanted === undefined && splitProgram(this.modules).previous !== undefined;
  }

  /** The modules that run if only the `loaded` newest versions are needed. */
  modulesFor(loaded: number | undefined): readonly ProgramModule[] {
    if (loaded === undefined || !this.#hasSummaries) return this.modules;
    this.#summaries ??= versionsIn(this.modules).map((own) =>
      cachedSummary(own, () => this.#summarize(inSharedFolder(own))),
    );
    return withPlaceholders(this.modules, this.#summaries, loaded);
  }

  #summarize(modules: readonly ProgramModule[]): Summary | null {
    const { realm } = this;
    const summary = resultOrCause(() => {
      const rules = { allowsEnvironment: false };
      const graph = new ModuleGraph(modules);
      const { line } = withOwnPromises(realm, () => this.#evaluateIn(realm, rules, { modules, graph }));
      return realm.runWithCallbacks(() =>
        runGuarded(undefined, () => summaryOf(line.at(-1) as ServiceVersion)),
      );
    });
    return typeof summary === "string" ? null : summary;
  }

  #select({ loaded }: Pick<LoadingRules, "loaded">): Selection {
    const key = this.#hasSummaries ? loaded : undefined;
    const known = this.#selections.get(key);
    if (known !== undefined) return known;
    const modules = this.modulesFor(key);
    const selection = { modules, graph: new ModuleGraph(modules) };
    this.#selections.set(key, selection);
    return selection;
  }

  /** The program's own realm, so a program that is refused leaves nothing for another one. */
  get realm(): Realm {
    this.#realm ??= new Realm({ hasNode26: this.#hasNode26 });
    return this.#realm;
  }

  /** Runs the program's modules from their beginnings. Throws what a module throws, or what the rules refuse. */
  evaluate(rules: LoadingRules): Evaluation {
    if (rules.isCounted === true) widenStack();
    const selection = this.#select(rules);
    return withOwnPromises(this.realm, () => this.#evaluateIn(this.realm, rules, selection));
  }

  /** Translates all modules as {@link evaluate} would, and runs none. */
  translate(rules: LoadingRules): void {
    const { modules, graph } = this.#select(rules);
    for (const { path } of modules) graph.at(path)?.script.textUnder(rules);
  }

  /** The program's versions, the oldest first, or why the program cannot run under these rules. */
  lineUnder(rules: LoadingRules): Evaluation["line"] | string {
    const key = `${rules.allowsEnvironment} ${this.#hasSummaries && rules.loaded}`;
    const line = this.#lines.get(key) ?? resultOrCause(() => this.#evaluateFirst(rules).line);
    this.#lines.set(key, line);
    return line;
  }

  #evaluateFirst(rules: LoadingRules): Evaluation {
    // Outside strict mode, a change to a frozen built-in would be lost without an error.
    if (this.#select(rules).modules.some((each) => !(isEsModule(each) || each.path.endsWith(".json"))))
      this.#tryUnfrozen(rules);
    const evaluation = this.evaluate(rules);
    this.realm.refuseChanges();
    return evaluation;
  }

  /** Throws if the program changes a realm whose built-ins are not frozen. */
  #tryUnfrozen(rules: LoadingRules): void {
    const trial = new Realm({ isTrial: true, hasNode26: this.#hasNode26 });
    // In the trial, Node may load modules of its own for the first time, and those leave promises too.
    withOwnPromises(trial, () => ({ ...this.#evaluateIn(trial, rules, this.#select(rules)), mayWait: true }));
    trial.refuseChanges();
  }

  #serviceOf(exports: Record<string, unknown>, { defined, served }: Loading): unknown {
    const wanted = this.#wanted;
    const found = wanted ? defined.filter((each) => isSameService(each, wanted)) : definitionsIn(exports);
    if (found.length > 1 && served === undefined)
      throw new Error(`the program has several services${wanted ? " of this name and version" : ""}`);
    return found[0];
  }

  #match({ contract }: ServiceVersion): void {
    const known = new Map(this.#summaries?.map((each) => [each?.version, each?.shapes]));
    matchContracts(contract, (each) => known.get(each.version) ?? hashedShapesOf(each));
  }

  #evaluateIn(realm: Realm, rules: LoadingRules, { modules, graph }: Selection): Loaded {
    const instances = new ModuleInstances(graph, realm, rules.isCounted);
    const variables = rules.allowsEnvironment ? inScope("replica", firstEnvironment) : {};
    const loading: Loading = {
      allowsEnvironment: rules.allowsEnvironment,
      variables,
      readings: this.#readings,
      defined: [],
    };
    const { globalsOf = -1 } = rules;
    const globals = globalsOf >= 0 && splitProgram(modules).previous ? new VersionGlobals(realm) : undefined;
    const load = (): unknown => {
      try {
        globals?.load(modules, loading.defined, (entry) => instances.import(entry));
        return this.#serviceOf(instances.import(graph.entry), loading);
      } catch (error) {
        if (error instanceof StillWaiting && loading.served !== undefined) return undefined;
        throw error;
      } finally {
        realm.runMicrotasks();
      }
    };
    realm.enter(instances);
    const exported = inScope("replica", () =>
      whileLoading(loading, () => withoutProcessData(() => realm.run(load))),
    );
    const service = loading.served ?? exported;
    if (!isDefinition(service)) throw new Error("the program gives no result of defineService");
    const line = lineOf(service);
    globals?.assign(line, line[globalsOf]);
    if (globals !== undefined)
      realm.runWithCallbacks(() => runGuarded(undefined, () => this.#match(service)));
    return {
      line,
      enter: () => realm.enter(instances),
      mayWait: service === loading.served,
    };
  }
}

/**
 * Keeps the rejections of an evaluation from ending the process. Throws if the evaluation leaves a promise
 * pending, whose callbacks would run between different commands at each replica.
 */
function withOwnPromises(realm: Realm, evaluate: () => Loaded): Evaluation {
  const made = [] as Promise<unknown>[];
  const pending = new Set<Promise<unknown>>();
  const stop = promiseHooks.createHook({
    init(promise, parent?: Promise<unknown>) {
      made.push(promise);
      if (parent === undefined) pending.add(promise);
    },
    settled: (promise) => void pending.delete(promise),
  });
  try {
    const evaluation = evaluate();
    if (pending.size > 0 && !evaluation.mayWait)
      throw new Error("a module goes on working after it has loaded");
    return evaluation;
  } finally {
    stop();
    for (const promise of made) promise.catch(realm.global.Object);
    realm.runMicrotasks();
  }
}

/** The result of a function, or the message and the place of what it throws. */
export function resultOrCause<Result extends object>(run: () => Result): Result | string {
  try {
    return run();
  } catch (error) {
    return describeError(error)
      .replace(/^\w*Error: /, "")
      .split(/\s*\n\s*/, 2)
      .join(" ");
  }
}

/** The rules of a version under which so many versions before it can run too, as an upgrade needs them. */
export function withEarlier(rules: LoadingRules, count: number): LoadingRules {
  return rules.loaded === undefined ? rules : { ...rules, loaded: rules.loaded + count };
}
