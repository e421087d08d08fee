import { createRequire } from "node:module";
import { registerQuietly } from "./register-hooks.ts";
import { readWithoutTypes } from "./strip-types.ts";

/** The method with which Node's own loaders run a CommonJS module. */
export interface CompilableModule {
  _compile(source: string, path: string): void;
}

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
  registerQuietly(new URL("../../dist/loading/typescript-hooks.js", import.meta.url));
  // The hooks apply to `import` only.
  const { extensions } = createRequire(import.meta.url);
  for (const extension of [".ts", ".cts"]) {
    extensions[extension] ??= (module, path) =>
      (module as unknown as CompilableModule)._compile(readWithoutTypes(path), path);
  }
}
