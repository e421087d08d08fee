import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import vm from "node:vm";
import { present } from "@destiny/core/kernel/invariant";
import { callLimitsOf } from "@destiny/core/service/interface/call-limits";
import { PLAIN_PROTOTYPES } from "@destiny/core/service/values/data-errors";
import { restoreFastAccess } from "../determinism/built-ins/freeze-built-ins.ts";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { checkUse } from "../determinism/guard/resource-guard.ts";
import { beginHidingFrames } from "../determinism/output/hidden-stacks.ts";
import { RUNTIME } from "../instrumentation/insertions.ts";
import type { RealmKind } from "./inside/built-ins.ts";
import type * as Inside from "./inside/main.ts";
import { refuseAction } from "./loading.ts";
import { runCall } from "./metering/budgets.ts";
import { meter, resetMeter } from "./metering/meter.ts";
import { DESTINY } from "./module-graph.ts";
import type { ModuleInstances, ModuleRealm } from "./module-instances.ts";
import { NodeModules } from "./node-modules.ts";
import { countForeignPromises } from "./promise-count.ts";
import * as SHARED from "./shared-modules.ts";

type AnyFunction = (...args: unknown[]) => unknown;

const EMPTY = new vm.Script("");
/** A constant is faster than a member of the global object, and programs do not list it. */
const DECLARE_RUNTIME = new vm.Script(`const ${RUNTIME} = this.${RUNTIME}; delete this.${RUNTIME};`);
const CALLBACK_LIMITS = callLimitsOf(undefined);
const LIBRARY_FILE = /\/destiny\/dist\/index\.js$/;

let insideScript: vm.Script | undefined;

/**
 * A global object with deterministic built-ins, and with Destiny's code for services (docs/design.md#the-realm).
 * Evaluations of programs take turns in it, each with the globals that it has added.
 */
export class Realm implements ModuleRealm {
  readonly global: typeof globalThis = createGlobal();
  readonly inside = {} as typeof Inside;
  readonly #builtInNames: Set<PropertyKey>;
  readonly #checkBuiltIns: () => void;
  readonly #functions = new WeakMap<vm.Script, AnyFunction>();
  readonly #addedGlobals = new WeakMap<ModuleInstances, PropertyDescriptorMap>();
  /** The evaluations that may have made a promise. A kept resolver can queue a callback in any of their later calls. */
  readonly #withPromises = new WeakSet<ModuleInstances>();
  #entered: ModuleInstances | undefined;
  /** The count of promises when the present evaluation was entered; undefined if it had promises then. */
  #promisesBefore: number | undefined = countForeignPromises();

  constructor({ isTrial = false, hasNode26 = true }: Partial<RealmKind> = {}) {
    const { global } = this;
    const requireAt = (path: string | URL): unknown =>
      present(this.#entered, "a running program").requireAt(
        /^file:/.test(`${path}`) ? fileURLToPath(path) : `${path}`,
      );
    const node = new NodeModules(requireAt);
    Object.assign(global, node.copiedGlobals);
    PLAIN_PROTOTYPES.add(global.Object.prototype).add(global.Array.prototype);
    const shared = { ...SHARED };
    restoreFastAccess(shared);
    const own: Record<string, unknown> = { shared, "node:vm": vm };
    insideScript ??= readInsideScript();
    this.functionOf(insideScript)(this.inside, (name: string) => own[name] ?? node.get(name), Uint8Array);
    this.#checkBuiltIns = this.inside.prepareRealm(globalThis, { isTrial, hasNode26 }, (name) =>
      node.get(name),
    );
    node.freeze();
    Reflect.set(global, RUNTIME, this.inside.METERING_RUNTIME);
    DECLARE_RUNTIME.runInContext(global);
    this.#builtInNames = new Set(Reflect.ownKeys(global));
  }

  /** Puts the added globals of an evaluation in place of those of the evaluation before. */
  enter(instances: ModuleInstances): void {
    if (instances !== this.#entered) this.#exchangeGlobals(instances);
    resetMeter(instances.isCounted);
    this.inside.forgetLastCall();
  }

  #exchangeGlobals(instances: ModuleInstances): void {
    this.#runCallbacks();
    const added = this.replaceGlobals(this.#addedGlobals.get(instances) ?? {});
    if (this.#entered !== undefined) {
      this.#addedGlobals.set(this.#entered, added);
      if (this.#mayHaveCallbacks()) this.#withPromises.add(this.#entered);
    }
    this.#entered = instances;
    this.#promisesBefore = this.#withPromises.has(instances) ? undefined : countForeignPromises();
  }

  #mayHaveCallbacks(): boolean {
    return countForeignPromises() !== this.#promisesBefore;
  }

  /** Puts these globals in place of those that programs have added, and returns those. */
  replaceGlobals(next: PropertyDescriptorMap): PropertyDescriptorMap {
    const { global } = this;
    const added: PropertyDescriptorMap = {};
    for (const name of Reflect.ownKeys(global)) {
      if (this.#builtInNames.has(name)) continue;
      const described = Reflect.getOwnPropertyDescriptor(global, name);
      if (described && Reflect.deleteProperty(global, name)) added[name] = described;
    }
    Object.defineProperties(global, next);
    return added;
  }

  /** Throws if a module has changed a built-in, as only a trial allows, or has added a global that cannot be deleted. */
  refuseChanges(): void {
    this.#checkBuiltIns();
    for (const name of Reflect.ownKeys(this.global))
      if (!this.#builtInNames.has(name) && !Reflect.getOwnPropertyDescriptor(this.global, name)?.configurable)
        throw new Error(`a module defines the global ${String(name)} for good`);
  }

  /** One function for all evaluations, so that they share what the compiler has learnt. */
  functionOf(script: vm.Script): AnyFunction {
    const made: AnyFunction = this.#functions.get(script) ?? script.runInContext(this.global);
    this.#functions.set(script, made);
    return made;
  }

  provided(name: string): Record<string, unknown> {
    if (LIBRARY_FILE.test(name)) return this.provided("destiny");
    if (DESTINY.test(name)) return this.inside.packageOf(name) ?? refuseAction(name);
    if (!isBuiltin(name))
      throw Object.assign(new Error(`Cannot find module '${name}'`), { code: "MODULE_NOT_FOUND" });
    return this.inside.listedModule(name);
  }

  /** Runs code of a program. */
  run<Result>(run: () => Result): Result {
    const endRun = beginHidingFrames();
    try {
      return run();
    } finally {
      endRun();
    }
  }

  /** Runs a service's function, and then the callbacks that the function has left. */
  runWithCallbacks<Result>(run: () => Result): Result {
    try {
      return this.run(run);
    } finally {
      this.endCall();
    }
  }

  runMicrotasks(): void {
    this.run(() => EMPTY.runInContext(this.global));
  }

  /**
   * Runs the callbacks that a service's function has left. They may change a variable before the next call. Those of a
   * function without limits, such as `initial`, get the limits of a call, so that an endless chain ends.
   */
  endCall(): void {
    if (this.#mayHaveCallbacks()) this.#runCallbacks();
  }

  #runCallbacks(): void {
    const run = (): void => runGuarded(undefined, () => this.runMicrotasks());
    if (meter.call === undefined) runCall(CALLBACK_LIMITS, undefined, run);
    else run();
  }

  checkRequire(): void {
    checkUse("files", "require()");
  }
}

/** A new global object. Node's option `--expose-gc` would add a global `gc`, which cannot be deleted. */
function createGlobal(): typeof globalThis {
  const options = { name: "service", microtaskMode: "afterEvaluate" } as const;
  const create = () => vm.createContext(vm.constants.DONT_CONTEXTIFY, options) as typeof globalThis;
  const global = create();
  if (!Object.hasOwn(global, "gc")) return global;
  setFlagsFromString("--no-expose-gc");
  try {
    return create();
  } finally {
    setFlagsFromString("--expose-gc");
  }
}

/** Tests import this module as TypeScript, so the path leads through `dist`. */
function readInsideScript(): vm.Script {
  const filename = fileURLToPath(new URL("../../dist/realm/inside.cjs", import.meta.url));
  const body = readFileSync(filename, "utf8");
  return new vm.Script(`(function (exports, require, Uint8Array) { "use strict"; ${body}\n})`, { filename });
}
