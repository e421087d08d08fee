import type { LoadHookSync, ResolveHookSync } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { registerImportHooks } from "./import-hooks.ts";

/** What the hooks know of the copy of a program. */
export interface CopyData {
  /** The end of the URLs of the copy's modules, which keeps them apart from the files at the same paths. */
  readonly mark: string;
  /** The URL from which Destiny's packages are found. */
  readonly home: string;
  /** Paths of Destiny that a stored version may import, each with the name that has its exports now. */
  readonly movedImports: ReadonlyMap<string, string>;
  isLoading: boolean;
  /** By path. */
  readonly modules: ReadonlyMap<string, CopiedModule>;
}

/** The source as an ES module, and where the imports lead. */
interface CopiedModule {
  readonly source: string;
  readonly imports: Readonly<Record<string, string>>;
}

/** Leads the imports of the copy's modules to the copy, and gives Node their sources. */
export function registerCopy(copy: CopyData): void {
  registerImportHooks({ resolve: resolverOf(copy), load: loaderOf(copy) });
}

function resolverOf(copy: CopyData): ResolveHookSync {
  return (name, context, nextResolve) => {
    if (name.endsWith(copy.mark)) return { url: name, shortCircuit: true };
    const importer = moduleOf(copy, context.parentURL);
    if (importer === undefined) return nextResolve(name, context);
    const path = importer.imports[`import ${name}`];
    const query = /\?[^#]*/.exec(name)?.[0] ?? "";
    if (path !== undefined) return { url: pathToFileURL(path).href + query + copy.mark, shortCircuit: true };
    if (!/^@?destiny(\/|$)/.test(name)) return nextResolve(name, context);
    return nextResolve(copy.movedImports.get(name) ?? name, { ...context, parentURL: copy.home });
  };
}

/** The copy's module at this URL. The URL of a CommonJS module has no mark. */
function moduleOf({ mark, isLoading, modules }: CopyData, url = ""): CopiedModule | undefined {
  const mayBeCopy = url.endsWith(mark) || (isLoading && url.startsWith("file:"));
  return mayBeCopy ? modules.get(fileURLToPath(url)) : undefined;
}

function loaderOf(copy: CopyData): LoadHookSync {
  return (url, context, nextLoad) => {
    const module = url.endsWith(copy.mark) ? copy.modules.get(fileURLToPath(url)) : undefined;
    return module ? { format: "module", source: module.source, shortCircuit: true } : nextLoad(url, context);
  };
}
