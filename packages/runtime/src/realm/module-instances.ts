import { isBuiltin } from "node:module";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import type { Script } from "node:vm";
import { present } from "@destiny/core/kernel/invariant";
import { OWN_FILE } from "../determinism/guard/call-sites.ts";
import type { EsModule, Getter, ModuleAccess } from "./es-module.ts";
import { refuseAction } from "./loading.ts";
import type { Binding, ModuleGraph } from "./module-graph.ts";
import { ModulePaths } from "./module-paths.ts";
import type { ModuleScript } from "./module-script.ts";

type Exports = Record<string, unknown>;

/** The realm in which modules run. */
export interface ModuleRealm {
  readonly global: Pick<typeof globalThis, "Object" | "Promise">;
  /** The function that a module's script gives in this realm. */
  functionOf(script: Script): (...args: unknown[]) => unknown;
  /** A module of Node or Destiny. Throws for any other name. */
  provided(name: string): Exports;
  /** Runs the callbacks of the realm's settled promises. */
  runMicrotasks(): void;
  /** Called before a module of the program is required. Throws if that is forbidden now. */
  checkRequire(): void;
}

/** A linked ES module. */
interface Linked {
  getters: Getter[];
  /** Absent once the evaluation has begun. */
  steps: Iterator<unknown> | AsyncIterator<unknown> | undefined;
  failure?: { readonly error: unknown };
}

/** Thrown if a module awaits something else than a settled promise. */
export class StillWaiting extends Error {}

/** One evaluation of a program's modules, with variables of its own. */
export class ModuleInstances {
  /** Whether the modules count their steps and their depth. */
  readonly isCounted: boolean;
  readonly #graph: ModuleGraph;
  readonly #realm: ModuleRealm;
  readonly #linked = new Map<string, Linked>();
  readonly #commonJs = new Map<string, { exports: Exports }>();
  readonly #namespaces = new Map<string, Exports>();
  readonly #namesOf = (id: string): string[] =>
    this.#graph.at(id) === undefined || typeof this.#exportsOf(id) === "function"
      ? Object.keys(this.#exportsOf(id))
      : Object.getOwnPropertyNames(Object(this.#exportsOf(id)));
  /** Node copies the named exports of a CommonJS module when an ES module first imports that module. */
  readonly #copied = new Map<string, PropertyDescriptorMap>();
  readonly #paths = new ModulePaths();

  constructor(graph: ModuleGraph, realm: ModuleRealm, isCounted = false) {
    this.isCounted = isCounted;
    this.#graph = graph;
    this.#realm = realm;
  }

  /** Evaluates a module after those that it imports, and returns its namespace. */
  import(id: string): Exports {
    this.#evaluate(id);
    return this.#namespaceOf(id);
  }

  /** The function `require` of the module at this path. */
  requireAt(shown: string): (name: string) => unknown {
    const path = this.#paths.real(shown);
    const require = (name: string): unknown => {
      if (!isBuiltin(name)) this.#realm.checkRequire();
      const id = this.#graph.resolve(path, "require", name);
      if (this.#graph.at(id)?.es === undefined)
        return this.#exportsOf(id, this.#commonJs.get(path) ?? { id: shown, filename: shown });
      const namespace = this.import(id);
      const marked = "default" in namespace ? { __proto__: null, __esModule: true, ...namespace } : namespace;
      return namespace["module.exports"] ?? marked;
    };
    return Object.assign(require, {
      main: this.#commonJs.get(this.#graph.entry),
      cache: {},
      resolve: (_name: string) => refuseResolving(),
    });
  }

  #evaluate(id: string): void {
    const es = this.#graph.at(id)?.es;
    if (es === undefined) {
      const exports = this.#exportsOf(id);
      if (this.#graph.at(id) && !this.#copied.has(id))
        this.#copied.set(id, Object.getOwnPropertyDescriptors(Object(exports)));
      return;
    }
    const linked = this.#link(id);
    const { steps, failure } = linked;
    if (failure !== undefined) throw failure.error;
    if (steps === undefined) return;
    linked.steps = undefined;
    try {
      for (const name of es.requests) this.#evaluate(this.#graph.resolve(id, "import", name));
      const step = steps.next();
      if ("then" in step) this.#await(id, step);
    } catch (error) {
      linked.failure = { error };
      throw error;
    }
  }

  #await(id: string, step: Promise<unknown>): void {
    // The callbacks must be functions of the realm, or they would wait in the queue of the process.
    const ends = this.#realm.global.Object.keys({}) as unknown[];
    void step.then(ends.push.bind(ends, true), ends.push.bind(ends, false));
    this.#realm.runMicrotasks();
    if (ends.length === 0) throw new StillWaiting(`${id} awaits input or a timer while it loads`);
    if (ends[0] === false) throw ends[1];
  }

  #link(id: string): Linked {
    const known = this.#linked.get(id);
    if (known !== undefined) return known;
    const { script, es } = present(this.#graph.at(id), "a module");
    const linked: Linked = { getters: [], steps: undefined };
    this.#linked.set(id, linked);
    const access = this.#accessOf(id, present(es, "an ES module"), linked);
    linked.steps = this.#functionOf(script)(access) as Iterator<unknown>;
    void linked.steps.next();
    return linked;
  }

  #functionOf(script: ModuleScript, isStrict = false): (...args: unknown[]) => unknown {
    return this.#realm.functionOf(script.compiled({ isCounted: this.isCounted, isStrict }));
  }

  #accessOf(id: string, { imports }: EsModule, linked: Linked): ModuleAccess {
    let meta: object | undefined;
    const path = this.#paths.shown(id);
    const main = id === this.#graph.entry;
    const resolve = (name: string): string =>
      /^(\.|\/|\w+:)/.test(name) ? new URL(name, pathToFileURL(path)).href : refuseResolving();
    return {
      link: (getters) => {
        linked.getters = getters;
        return imports.map((imported) => {
          const binding = this.#graph.bindingOf(id, imported, this.#namesOf);
          if (binding === undefined)
            throw new SyntaxError(`${imported.from} does not export ${imported.name}`);
          return this.#getterOf(binding);
        });
      },
      get meta() {
        meta ??= { url: pathToFileURL(path).href, filename: path, dirname: dirname(path), resolve, main };
        return meta;
      },
      import: (name) =>
        new this.#realm.global.Promise((resolve) =>
          resolve(this.import(this.#graph.resolve(id, "import", String(name)))),
        ),
    };
  }

  #getterOf({ id, member }: Binding): Getter {
    if (typeof member === "number") return this.#link(id).getters[member] as Getter;
    let value: unknown;
    if (member === null) return () => (value ??= this.#namespaceOf(id));
    // A module of Node has a placeholder for every name that is not listed.
    const isProvided = member !== "default" && this.#graph.at(id) === undefined;
    if (isProvided && !isBuiltin(id) && !(member in this.#exportsOf(id)))
      throw new SyntaxError(`a module imports ${member} from ${id}, which a service cannot use`);
    if (member === "default") return () => (value ??= this.#exportsOf(id));
    return () => (value ??= this.#copied.get(id)?.[member]?.value ?? this.#exportsOf(id)[member]);
  }

  #namespaceOf(id: string): Exports {
    if (isBuiltin(id)) return this.#exportsOf(id);
    const known = this.#namespaces.get(id);
    if (known !== undefined) return known;
    const bindings = this.#graph.at(id)?.es
      ? this.#graph.exportsOf(id, this.#namesOf)
      : new Map(["default", ...this.#namesOf(id)].sort().map((member) => [member, { id, member }]));
    const namespace: Exports = Object.create(null, { [Symbol.toStringTag]: { value: "Module" } });
    for (const [name, binding] of bindings)
      Object.defineProperty(namespace, name, { get: this.#getterOf(binding), enumerable: true });
    this.#namespaces.set(id, Object.preventExtensions(namespace));
    return namespace;
  }

  /** The exports of a module that is no ES module. */
  #exportsOf(id: string, parent?: object): Exports {
    const known = this.#commonJs.get(id);
    if (known !== undefined) return known.exports;
    const compiled = this.#graph.at(id);
    if (compiled === undefined) return this.#realm.provided(id);
    const exports = new this.#realm.global.Object() as Exports;
    const filename = this.#paths.shown(id);
    const module = {
      id: filename,
      filename,
      path: dirname(filename),
      exports,
      parent,
      loaded: false,
      children: this.#realm.global.Object.keys({}),
      paths: this.#realm.global.Object.keys({}),
    };
    this.#commonJs.set(id, module);
    const { require } = Object.assign(module, { require: this.requireAt(filename) });
    try {
      const run = this.#functionOf(compiled.script, OWN_FILE.test(id));
      run.call(exports, exports, require, module, filename, module.path);
    } catch (error) {
      this.#commonJs.delete(id);
      throw error;
    }
    module.loaded = true;
    return module.exports;
  }
}

function refuseResolving(): never {
  return refuseAction("require.resolve() or import.meta.resolve()");
}
