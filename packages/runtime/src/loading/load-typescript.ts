import { createRequire, type LoadHookSync } from "node:module";
import { fileURLToPath } from "node:url";
import { compileFunction } from "node:vm";
import { registerImportHooks } from "./import-hooks.ts";
import { readWithoutTypes } from "./strip-types.ts";

/** The method with which Node's own loaders run a CommonJS module. */
export interface CompilableModule {
  _compile(source: string, path: string): void;
}

const TYPESCRIPT = "module-typescript";

let isRegistered = false;

/**
 * From here on this process loads TypeScript in the same way on every version of Node: types are blanked out,
 * and syntax that is more than types (`enum`, `namespace`, parameter properties) is refused. Node's own
 * support is not used, because it refuses files under `node_modules`, and `import` in a folder with `"type":
 * "commonjs"`.
 */
export function loadTypeScript(): void {
  if (isRegistered) return;
  isRegistered = true;
  registerImportHooks({ load });
  const { extensions } = createRequire(import.meta.url);
  for (const extension of [".ts", ".cts"]) {
    extensions[extension] ??= (module, path) =>
      (module as unknown as CompilableModule)._compile(readWithoutTypes(path), path);
  }
}

/** Gives Node the JavaScript of TypeScript files. The `type` of the nearest `package.json` has no effect. */
const load: LoadHookSync = (url, context, nextLoad) => {
  if (!/^file:[^?#]*\.[cm]?ts([?#]|$)/.test(url)) return nextLoad(url, context);
  // An earlier hook may have the JavaScript, as that of a program's copy does.
  const earlier = nextLoad(url, { ...context, format: TYPESCRIPT });
  if (earlier.format !== TYPESCRIPT) return earlier;
  const path = fileURLToPath(url);
  const source = readWithoutTypes(path);
  // Without a source Node passes the file to `require`, which gives the module a complete `require` of its
  // own.
  if (isCommonJs(path, source)) return { format: "commonjs", shortCircuit: true };
  return { format: "module", shortCircuit: true, source };
};

/** A `.ts` file is a CommonJS module if it uses the names of CommonJS and has no syntax of ES modules. */
function isCommonJs(path: string, source: string): boolean {
  if (!path.endsWith(".ts")) return path.endsWith(".cts");
  if (!/\b(require|exports)\b/.test(source)) return false;
  try {
    compileFunction(source);
    return true;
  } catch {
    return false;
  }
}
