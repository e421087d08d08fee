import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import Module, { createRequire } from "node:module";
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";
import { present } from "@destiny/core/kernel/invariant";
import { type CopyData, registerCopy } from "./copy-hooks.ts";
import type { CompilableModule } from "./load-typescript.ts";
import type { ProgramModule } from "./program-trace.ts";
import { withoutTypes } from "./strip-types.ts";

type Exports = Record<string, unknown>;

/** The members of Node's CommonJS loader that its types omit. */
const LOADER = Module as unknown as {
  _load(name: string, importer: Module | undefined, ...rest: unknown[]): unknown;
  _nodeModulePaths(folder: string): string[];
  readonly _cache: Readonly<Record<string, Module>>;
};

/** An approved program contains its earlier versions for good, and nobody can edit their imports. */
const MOVED_IMPORTS = new Map([["@destiny/core/service/define-service", "destiny"]]);

/**
 * Imports a program from its recorded modules, whatever the files contain now, and returns the entry's
 * exports. The modules keep their paths. Destiny's packages are those of the program `home`. `served` ends
 * the import of a program that calls `serve`.
 */
export async function importCopy(
  modules: readonly ProgramModule[],
  home: string,
  served: Promise<Exports>,
): Promise<Exports> {
  const mark = `#copy-${randomUUID()}`;
  const sources = modules.map(
    (each) => [each.path, { imports: each.imports, source: esSourceOf(each, mark) }] as const,
  );
  const data: CopyData = {
    mark,
    isLoading: true,
    home: pathToFileURL(home).href,
    modules: new Map(sources),
    movedImports: MOVED_IMPORTS,
  };
  registerCopy(data);

  const copy = new CopiedModules(modules, mark, home);
  // `_load` lies below the guard of `require`, so a command of the copy is refused what the original was.
  const { _load: original } = LOADER;
  LOADER._load = (name, importer, ...rest) => {
    // A `require` that `createRequire` has made for the copy can be recognised only by the time of its first call.
    if (data.isLoading && importer && LOADER._cache[importer.filename] !== importer)
      copy.importers.add(importer);
    if (!(importer && copy.importers.has(importer))) return original.call(Module, name, importer, ...rest);
    const moved = MOVED_IMPORTS.get(name) ?? name;
    return copy.require(importer, name, (module) => original.call(Module, moved, module, ...rest));
  };
  Reflect.set(globalThis, Symbol.for(mark), copy);
  try {
    return await Promise.race([served, copy.importEntry()]);
  } finally {
    data.isLoading = false;
  }
}

/**
 * The instances of a copy's CommonJS modules, which Node's own cache would confuse with the present files.
 */
class CopiedModules {
  /** The modules whose calls of `require` lead to the copy. */
  readonly importers = new WeakSet<Module>();
  readonly #modules: ReadonlyMap<string, ProgramModule>;
  readonly #entry: ProgramModule;
  readonly #mark: string;
  readonly #home: string;
  readonly #instances = new Map<string, { exports: unknown }>();

  constructor(modules: readonly ProgramModule[], mark: string, home: string) {
    this.#modules = new Map(modules.map((module) => [module.path, module]));
    this.#entry = present(modules[0], "the entry of a program");
    this.#mark = mark;
    this.#home = home;
  }

  async importEntry(): Promise<Exports> {
    await this.#importRequired(this.#entry, new Set());
    return import(pathToFileURL(this.#entry.path).href + this.#mark);
  }

  /** Does what `require(name)` did in this module. Calls `loadFor` for a name that the copy lacks. */
  require(importer: Module, name: string, loadFor: (importer: Module) => unknown): unknown {
    const path = (this.#modules.get(importer.filename) ?? this.#entry).imports[`require ${name}`];
    if (path !== undefined) return this.exportsOf(path);
    return loadFor(/^@?destiny(\/|$)/.test(name) ? moduleAt(this.#home) : importer);
  }

  exportsOf(path: string): unknown {
    const known = this.#instances.get(path);
    if (known !== undefined) return known.exports;
    const module = this.#at(path);
    const instance = moduleAt(path);
    this.importers.add(instance);
    this.#instances.set(path, instance);
    if (path.endsWith(".json")) instance.exports = JSON.parse(sourceOf(module));
    else if (path.endsWith(".node")) instance.exports = loadAddon(module);
    else (instance as unknown as CompilableModule)._compile(sourceOf(module), path);
    return instance.exports;
  }

  /**
   * Imports the ES modules that `require` will ask for, the deepest first, because `require` does not use the
   * hooks.
   */
  async #importRequired(importer: ProgramModule, seen: Set<ProgramModule>): Promise<void> {
    seen.add(importer);
    for (const [key, path] of Object.entries(importer.imports)) {
      const module = this.#at(path);
      if (!seen.has(module)) await this.#importRequired(module, seen);
      if (!key.startsWith("require ") || !isEsModule(module)) continue;
      const namespace: Exports = await import(pathToFileURL(path).href + this.#mark);
      const exports =
        "default" in namespace ? Object.setPrototypeOf({ __esModule: true, ...namespace }, null) : namespace;
      this.#instances.set(path, { exports: namespace["module.exports"] ?? exports });
    }
  }

  #at(path: string): ProgramModule {
    return present(this.#modules.get(path), "a module of the copy");
  }
}

function moduleAt(path: string): Module {
  return Object.assign(new Module(path), { filename: path, paths: LOADER._nodeModulePaths(dirname(path)) });
}

export function isEsModule({ path, exports }: ProgramModule): boolean {
  return exports === null && !/\.(json|node)$/.test(path);
}

/** The JavaScript or JSON of a module. */
export function sourceOf({ path, content }: ProgramModule): string {
  const text = new TextDecoder().decode(Buffer.from(content, "latin1"));
  return /\.[cm]?ts$/i.test(path) ? withoutTypes(text, path) : text;
}

/** The module's source, or an ES module that exports what the CommonJS module does. */
function esSourceOf(module: ProgramModule, mark: string): string {
  if (isEsModule(module)) return sourceOf(module);
  const names = (module.path.endsWith(".json") ? [] : (module.exports ?? [])).filter(
    (name) => name !== "default",
  );
  return [
    `const all = globalThis[Symbol.for("${mark}")].exportsOf(${JSON.stringify(module.path)}); export default all;`,
    ...names
      .map((name) => JSON.stringify(name))
      .map((name, at) => `let e${at}; try { e${at} = all[${name}]; } catch {} export { e${at} as ${name} };`),
  ].join("\n");
}

/** Native code can only be loaded from its file. */
function loadAddon({ path, content }: ProgramModule): unknown {
  if (readFileSync(path, "latin1") !== content) throw new Error(`the addon ${path} has changed`);
  return createRequire(path)(path);
}
