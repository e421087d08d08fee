import { type LoadHookSync, type ResolveHookSync, registerHooks } from "node:module";

/**
 * Registers hooks that see each `import`, and no `require`. A program's digest tells the two apart, and `require`
 * has its own ways to a copy and to TypeScript.
 */
export function registerImportHooks({
  resolve,
  load,
}: {
  resolve?: ResolveHookSync;
  load?: LoadHookSync;
}): void {
  registerHooks({
    resolve:
      resolve &&
      ((name, context, next) => (isImport(context) ? resolve(name, context, next) : next(name, context))),
    load:
      load && ((url, context, next) => (isImport(context) ? load(url, context, next) : next(url, context))),
  });
}

function isImport({ conditions }: { readonly conditions: readonly string[] }): boolean {
  return !conditions.includes("require");
}
