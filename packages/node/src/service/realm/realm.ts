import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";
import vm from "node:vm";
import { MessageChannel, moveMessagePortToContext, receiveMessageOnPort } from "node:worker_threads";
import { present } from "@destiny/core/kernel/invariant";
import { PLAIN_PROTOTYPES } from "@destiny/core/service/values/data-errors";
import { runGuarded } from "../guard/guarded-invocation.ts";
import { checkUse } from "../guard/resource-guard.ts";
import { RUNTIME } from "../instrumentation/insertions.ts";
import { withHiddenFrames } from "../output/hidden-stacks.ts";
import type * as Inside from "./inside/main.ts";
import { refuseAction } from "./loading.ts";
import { resetMeter } from "./metering/meter.ts";
import { DESTINY } from "./module-graph.ts";
import type { ModuleInstances, ModuleRealm } from "./module-instances.ts";
import { NodeModules } from "./node-modules.ts";
import { leaveStorages, UnlistedModules } from "./released/unlisted-modules.ts";
import * as SHARED from "./shared-modules.ts";

type AnyFunction = (...args: unknown[]) => unknown;

/** Tests import this module as TypeScript, and the script exists only in `dist`. */
const INSIDE_FILE = fileURLToPath(new URL("../../../dist/service/realm/inside.cjs", import.meta.url));
const EMPTY = new vm.Script("");
/** A constant is faster than a member of the global object, and programs do not list it. */
const DECLARE_RUNTIME = new vm.Script(`const ${RUNTIME} = this.${RUNTIME}; delete this.${RUNTIME};`);
const STACK_FRAMES = 10;
const LIBRARY_FILE = /\/destiny\/dist\/index\.js$/;

let insideScript: vm.Script | undefined;

/**
 * A global object with deterministic built-ins, and with Destiny's code for services (docs/adr/service-realm.md).
 * Evaluations of programs take turns in it, each with the globals that it has added.
 */
export class Realm implements ModuleRealm {
  readonly global = vm.createContext(vm.constants.DONT_CONTEXTIFY, {
    name: "service",
    microtaskMode: "afterEvaluate",
  }) as typeof globalThis;
  readonly inside = {} as typeof Inside;
  /** Whether the realm follows the rule `listedGlobals`. */
  readonly isListed: boolean;
  /** Throws if a module has changed a built-in, which only a realm for a trial lets it do. */
  readonly checkBuiltIns: () => void;
  /** Undefined under the rule `listedGlobals`. */
  readonly unlisted: UnlistedModules | undefined;
  readonly #functions = new WeakMap<vm.Script, AnyFunction>();
  readonly #builtInNames: ReadonlySet<PropertyKey>;
  readonly #addedGlobals = new WeakMap<ModuleInstances, PropertyDescriptorMap>();
  #entered: ModuleInstances | undefined;

  constructor(isTrial: boolean, isListed = false) {
    this.isListed = isListed;
    const { global } = this;
    const requireAt = (path: string | URL): unknown =>
      present(this.#entered, "a running program").requireAt(
        /^file:/.test(`${path}`) ? fileURLToPath(path) : `${path}`,
      );
    this.unlisted = isListed ? undefined : new UnlistedModules(requireAt, global, this.inside);
    const node = this.unlisted ?? new NodeModules(requireAt);
    Object.assign(global, node.copiedGlobals, { structuredClone: clonerInto(global) });
    PLAIN_PROTOTYPES.add(global.Object.prototype).add(global.Array.prototype);
    insideScript ??= new vm.Script(
      `(function (exports, require, Uint8Array) { "use strict"; ${readFileSync(INSIDE_FILE, "utf8")}\n})`,
      { filename: INSIDE_FILE },
    );
    const own: Record<string, unknown> = { shared: { ...SHARED }, "node:vm": vm };
    this.functionOf(insideScript)(this.inside, (name: string) => own[name] ?? node.get(name), Uint8Array);
    this.checkBuiltIns = this.inside.prepareBuiltIns(
      globalThis,
      isTrial,
      isListed ? (name) => node.get(name) : undefined,
    );
    node.freeze();
    Reflect.set(global, RUNTIME, this.inside.METERING_RUNTIME);
    DECLARE_RUNTIME.runInContext(global);
    if (this.unlisted) Object.defineProperties(global, this.unlisted.sharedGlobals);
    this.#builtInNames = new Set(Reflect.ownKeys(global));
  }

  /** Puts the added globals of an evaluation in place of those of the evaluation before. */
  enter(instances: ModuleInstances): void {
    if (instances !== this.#entered) this.#exchangeGlobals(instances);
    resetMeter(instances.compilation.isCounted === true);
    this.inside.forgetLastMatch();
    // This is the only member of a built-in that a service can set.
    if (this.isListed) this.global.Error.stackTraceLimit = STACK_FRAMES;
  }

  #exchangeGlobals(instances: ModuleInstances): void {
    this.endCall();
    const { global } = this;
    const added: PropertyDescriptorMap = {};
    for (const name of Reflect.ownKeys(global)) {
      if (this.#builtInNames.has(name)) continue;
      const described = Reflect.getOwnPropertyDescriptor(global, name);
      if (described && Reflect.deleteProperty(global, name)) added[name] = described;
    }
    if (this.#entered !== undefined) this.#addedGlobals.set(this.#entered, added);
    Object.defineProperties(global, this.#addedGlobals.get(instances) ?? {});
    this.#entered = instances;
  }

  /** An added global that cannot be deleted, and so would outlast its evaluation. */
  get lastingGlobal(): PropertyKey | undefined {
    return Reflect.ownKeys(this.global).find(
      (name) =>
        !this.#builtInNames.has(name) && !Reflect.getOwnPropertyDescriptor(this.global, name)?.configurable,
    );
  }

  /** One function for all evaluations, so that they share what the compiler has learnt. */
  functionOf(script: vm.Script): AnyFunction {
    const made: AnyFunction = this.#functions.get(script) ?? script.runInContext(this.global);
    this.#functions.set(script, made);
    return made;
  }

  provided(name: string): Record<string, unknown> {
    if (LIBRARY_FILE.test(name)) return this.provided("destiny");
    if (DESTINY.test(name)) return this.inside.PACKAGES[name] ?? refuseAction(name);
    if (!isBuiltin(name))
      throw Object.assign(new Error(`Cannot find module '${name}'`), { code: "MODULE_NOT_FOUND" });
    return this.unlisted ? this.unlisted.provided(name) : this.inside.listedModule(name);
  }

  /** Runs code of a program. */
  run<Result>(run: () => Result): Result {
    return this.unlisted ? this.unlisted.run(run) : withHiddenFrames(run);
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

  /** Runs the callbacks that a service's function has left. They may change a variable before the next call. */
  endCall(): void {
    runGuarded(undefined, () => this.runMicrotasks());
    leaveStorages();
  }

  checkRequire(): void {
    checkUse("files", "require()");
  }
}

/** The process's `structuredClone` would give objects that inherit from the process's built-ins. */
function clonerInto(context: vm.Context): (value: unknown) => unknown {
  // Node prepares a context for ports by copying its built-ins, so that must happen before they are frozen.
  const { port1, port2 } = new MessageChannel();
  const inside = moveMessagePortToContext(port2, context);
  inside.unref();
  return (value) => {
    port1.postMessage(value);
    return receiveMessageOnPort(inside)?.message;
  };
}
