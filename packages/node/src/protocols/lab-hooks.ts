import type { ResolveHook } from "node:module";

const LAB_MODULE_URL = new URL(
  import.meta.url.endsWith(".ts") ? "../../../destiny/src/lab.ts" : "../../../destiny/dist/lab.js",
  import.meta.url,
).href;

/**
 * A hook for `module.register` that resolves `destiny/lab` to the copy in the running program. A protocol's
 * file therefore needs no `node_modules` beside it, and never gets the message classes of a second copy,
 * which `instanceof` would not recognise.
 *
 * @public Node calls this function.
 */
export const resolve: ResolveHook = (specifier, context, nextResolve) =>
  nextResolve(specifier === "destiny/lab" ? LAB_MODULE_URL : specifier, context);
