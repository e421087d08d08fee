// The child process of `traceProgram`: loads a program, and writes what Node has resolved to descriptor 3.
// It imports no package beforehand, because Node resolves the imports of a module only once.

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import Module, { createRequire, type ResolveHookSync } from "node:module";
import { dirname, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { types } from "node:util";
import vm from "node:vm";
import { withImportAdvice } from "./import-advice.ts";
import { registerImportHooks } from "./import-hooks.ts";
import { ImportRecord, pathOf } from "./import-record.ts";
import { loadTypeScript } from "./load-typescript.ts";
import type { FailedTrace, TracedModule, TraceGuide } from "./program-trace.ts";
import { readWithoutTypes, withoutTypes } from "./strip-types.ts";
import { tolerateTakenPorts } from "./taken-ports.ts";

const TYPESCRIPT = /\.[cm]?ts$/i;

const [runtime = "", , mode, ownFolder = "", program = "", ...args] = process.argv;
const require = createRequire(import.meta.url);
const entry = require.resolve(program);
/** The importer, the name and the result of each import that is not noted yet. */
const reports: [importer: string, name: string, url: string][] = [];
const record = new ImportRecord(entry, ownFolder);
const { imports, loaded, missing } = record;
const guidedExports = new Map<string, TracedModule["exports"]>();
let thrown: string | undefined;
let follows: TracedModule["follows"];

function noteRequire(importer: string, name: string): void {
  try {
    record.note(importer, "require", name, createRequire(importer).resolve(name));
  } catch {
    // A module may try to load an optional package.
    missing.add(resolve(dirname(importer ?? entry), String(name)));
  }
}

const reportImport: ResolveHookSync = (name, context, nextResolve) => {
  let url = "";
  try {
    const result = nextResolve(name, context);
    url = result.url;
    return result;
  } finally {
    reports.push([context.parentURL ?? "", name, url]);
  }
};

function noteReports(): void {
  for (const [importer, name, url] of reports.splice(0))
    record.note(pathOf(importer), "import", name, pathOf(url));
}

/** Resolves the imports that a module declares, which needs no run of the module. */
function noteDeclarations(path: string): void {
  if (/\.(json|node)$/.test(path)) return;
  const source = TYPESCRIPT.test(path) ? readWithoutTypes(path) : readFileSync(path, "utf8");
  for (const name of declaredIn(source)) record.noteImport(path, name);
  if (mode === "guess") for (const name of literalRequiresIn(source)) noteRequire(path, name);
}

function declaredIn(source: string): readonly string[] {
  try {
    return new vm.SourceTextModule(source).dependencySpecifiers;
  } catch {
    // Not every CommonJS module is valid as an ES module.
    return [];
  }
}

function isCommonJs(path: string): boolean {
  const cached = require.cache[path];
  if (cached === undefined || !types.isModuleNamespaceObject(cached.exports)) return cached !== undefined;
  // A CommonJS module may pass on the exports of an ES module.
  return cached.children.some((child) => child.exports === cached.exports);
}

function tracedModules(): TracedModule[] {
  noteReports();
  // `createRequire` takes any path. What is loaded for a path that is no module counts as an import of the entry.
  for (const [importer, files] of [...imports])
    if (!loaded.has(importer) && !record.isOwn(importer))
      imports.set(entry, new Map([...files, ...(imports.get(entry) ?? [])]));
  const paths = new Set([entry]);
  const modules: TracedModule[] = [];
  for (const path of paths) {
    const module = tracedModuleAt(path);
    for (const imported of Object.values(module.imports)) paths.add(imported);
    modules.push(path === entry ? { ...module, follows } : module);
  }
  return modules;
}

function tracedModuleAt(path: string): TracedModule {
  const exports = isCommonJs(path) ? Object.getOwnPropertyNames(require.cache[path]?.exports ?? {}) : null;
  if (exports === null) noteDeclarations(path);
  return {
    path,
    exports: guidedExports.get(path) ?? exports,
    imports: Object.fromEntries(imports.get(path) ?? []),
  };
}

/** Loads the compiler and these packages, and waits until the parent process asks for the program. */
async function prepare(packages: readonly string[]): Promise<void> {
  const asked = once(process, "message");
  const url = pathToFileURL(entry).href;
  if (TYPESCRIPT.test(entry)) withoutTypes("", entry);
  for (const name of packages) await import(import.meta.resolve(name, url));
  // `import.meta.resolve` is reported as an import of the entry, which the edited entry may no longer have.
  noteReports();
  imports.delete(entry);
  await asked;
}

async function load(): Promise<void> {
  if (TYPESCRIPT.test(entry)) loadTypeScript();
  registerImportHooks({ resolve: reportImport });
  Module.prototype.require = new Proxy(Module.prototype.require, {
    apply(original, importer: Module, [name]: [string]) {
      noteRequire(importer.filename, name);
      return original.call(importer, name);
    },
  });
  if (mode === "prepare") await prepare(args.splice(0));
  else tolerateTakenPorts();
  // With these flags, a program that calls `serve` exits and starts no replica.
  process.argv = [runtime, program, ...args, "--describe-service", "--continues-state"];
  const exports = await import(pathToFileURL(entry).href);
  const values = [...Object.values(exports), ...Object.values(exports.default ?? {})];
  const services = [exports.default, ...values].filter(
    (each) => "create" in Object(each) && "decode" in Object(each),
  );
  const main = services[0] === exports.default ? services[0] : services.find((each) => each.previous);
  follows = (main ?? services[0])?.inPlace?.follows;
  if (services.length > 0) process.exit(0);
}

/** Resolves on this machine each import that the guide on the standard input lists. */
async function follow(): Promise<void> {
  const { localKey } = await import("../program/version-file/outline.ts");
  const guide = (await json(process.stdin)) as TraceGuide;
  const paths: (string | undefined)[] = [entry];
  follows = guide.follows;
  for (const [at, module] of guide.modules.entries()) {
    const path = paths[at];
    if (path === undefined) continue;
    guidedExports.set(path, module.exports);
    for (const [key, target] of Object.entries(module.imports)) {
      const found = noteKey(path, localKey(key, path));
      paths[target] ??= found;
    }
  }
}

function noteKey(importer: string, key: string): string | undefined {
  const name = key.slice(key.indexOf(" ") + 1);
  try {
    if (key.startsWith("require ")) noteRequire(importer, name);
    else record.noteImport(importer, name);
  } catch {
    // This machine lacks the module, so its digest will differ.
  }
  return imports.get(importer)?.get(key);
}

function failedTrace(): FailedTrace {
  noteReports();
  return { thrown, paths: [...loaded, ...missing].filter((path) => !record.isOwn(path)) };
}

process.on("uncaughtExceptionMonitor", (error) => {
  thrown = withImportAdvice(String(error));
});
process.on("exit", (code) => writeFileSync(3, JSON.stringify(code === 0 ? tracedModules() : failedTrace())));
if (mode === "follow") await follow();
if (mode === "run" || mode === "prepare") await load();

/**
 * The names in all that looks like a call of `require`, also in comments. A change that keeps the program in force
 * does not list its modules, so an approval that runs nothing can only guess them.
 */
function literalRequiresIn(source: string): string[] {
  return [...source.matchAll(/\brequire\((["'])(.+?)\1\)/g)].map(([, , name = ""]) => name);
}
