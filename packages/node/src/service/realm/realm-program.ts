import { promiseHooks } from "node:v8";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isDefinition, isSameService } from "../../configuration/program.ts";
import { inScope } from "../built-ins/command-scope.ts";
import { withoutProcessData } from "../guard/process-data.ts";
import { firstEnvironment } from "../loading/first-environment.ts";
import { definitionsIn } from "../loading/load-service.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { type Loading, whileLoading } from "./loading.ts";
import { widenStack } from "./metering/stack-room.ts";
import { ModuleGraph } from "./module-graph.ts";
import { ModuleInstances, StillWaiting } from "./module-instances.ts";
import type { Compilation } from "./module-script.ts";
import { Realm } from "./realm.ts";

/** What the rules of the running version let a program do while it loads. */
export type LoadingRules = Pick<Loading, "isStrict" | "allowsEnvironment"> & Compilation;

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

type Loaded = Evaluation & { readonly serves: boolean };

export const LENIENT: LoadingRules = { isStrict: false, allowsEnvironment: true };

let processRealm: Realm | undefined;
let listedRealm: Realm | undefined;

/** A program whose modules can be evaluated any number of times, with the same outcome. */
export class RealmProgram {
  readonly realm: Realm;
  /** Whether the program imports a module of Node that reaches the machine. */
  readonly hasMachineModule: boolean;
  readonly modules: readonly ProgramModule[];
  readonly #graph: ModuleGraph;
  readonly #wanted: ServiceId | undefined;
  readonly #readings = new Map<string, unknown>();
  #listed: RealmProgram | undefined;

  /** Throws, with the cause, for a program that cannot run in a realm. A test names the `wanted` service. */
  constructor(modules: readonly ProgramModule[] | RealmProgram, wanted?: ServiceId) {
    this.#wanted = wanted;
    if (modules instanceof RealmProgram) {
      this.#graph = modules.#graph;
      this.modules = modules.modules;
      this.hasMachineModule = modules.hasMachineModule;
      listedRealm ??= new Realm(false, true);
      this.realm = listedRealm;
      return;
    }
    this.#graph = new ModuleGraph(modules);
    this.modules = modules;
    // Outside strict mode, a change to a frozen built-in would be lost without an error.
    const trial = new Realm(true);
    withOwnPromises(trial, () => this.#evaluateIn(trial, LENIENT));
    trial.checkBuiltIns();
    if (trial.lastingGlobal !== undefined)
      throw new Error(`a module defines the global ${String(trial.lastingGlobal)} for good`);
    this.hasMachineModule = trial.unlisted?.hasMachineModule === true;
    processRealm ??= new Realm(false);
    this.realm = processRealm;
  }

  /** The same program for those of its versions that have the rule `listedGlobals`. They run in another realm. */
  get listed(): RealmProgram {
    this.#listed ??= new RealmProgram(this, this.#wanted);
    return this.#listed;
  }

  /** Runs the program's modules from their beginnings. Throws what a module throws, or what the rules refuse. */
  evaluate(rules: LoadingRules): Evaluation {
    if (rules.isCounted === true) widenStack();
    return withOwnPromises(this.realm, () => this.#evaluateIn(this.realm, rules));
  }

  #serviceOf(exports: Record<string, unknown>, { defined, served }: Loading): unknown {
    const wanted = this.#wanted;
    const found = wanted ? defined.filter((each) => isSameService(each, wanted)) : definitionsIn(exports);
    if (found.length > 1 && served === undefined)
      throw new Error(`the program has several services${wanted ? " of this name and version" : ""}`);
    return found[0];
  }

  #evaluateIn(realm: Realm, rules: LoadingRules): Loaded {
    const instances = new ModuleInstances(this.#graph, realm, rules);
    const variables = realm.isListed && !rules.allowsEnvironment ? {} : inScope("replica", firstEnvironment);
    const loading: Loading = { ...rules, variables, readings: this.#readings, defined: [] };
    const load = (): unknown => {
      try {
        return this.#serviceOf(instances.import(this.#graph.entry), loading);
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
    return { line: lineOf(service), enter: () => realm.enter(instances), serves: service === loading.served };
  }
}

/**
 * Keeps the rejections of an evaluation from ending the process. Throws if the evaluation leaves a promise
 * pending, whose callbacks would run between different commands at each replica.
 */
function withOwnPromises(realm: Realm, evaluate: () => Loaded): Evaluation {
  const [made, pending] = [[] as Promise<unknown>[], new Set<Promise<unknown>>()];
  const stop = promiseHooks.createHook({
    init(promise, parent?: Promise<unknown>) {
      made.push(promise);
      if (parent === undefined) pending.add(promise);
    },
    settled: (promise) => void pending.delete(promise),
  });
  try {
    const evaluation = evaluate();
    // In the trial, Node may load modules of its own for the first time, and those leave promises too.
    if (pending.size > 0 && !evaluation.serves && (realm === processRealm || realm === listedRealm))
      throw new Error("a module goes on working after it has loaded");
    return evaluation;
  } finally {
    stop();
    for (const promise of made) promise.catch(realm.global.Object);
    realm.runMicrotasks();
  }
}
