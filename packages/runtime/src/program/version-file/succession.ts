// A version that is edited in place contains its predecessor's modules. One further module joins the two, so every
// loader sees an ordinary program with `previous`.
import { present } from "@destiny/core/kernel/invariant";
import type { ProgramModule } from "./program-module.ts";

type Modules = readonly ProgramModule[];

/** `digestOfModules` covers this text, so it must not change. */
const JOINING_MODULE = `import * as previous from "#previous";
import * as current from "#current";
const exportsOf = (all) => [all.default, ...Object.values(all), ...Object.values(all.default ?? {})];
const { inPlace } = exportsOf(current).find((each) => each?.inPlace);
const { name, version } = inPlace.follows;
export default inPlace.after(exportsOf(previous).find((each) => each?.name === name && each.version === version));
`;

/** No import has this key, so it marks the joining module. */
const MARK = "previous";

/** The program whose service is that of `own`, with the service of `previous` before it. */
export function joinPrograms(own: Modules, previous: Modules): ProgramModule[] {
  const current = present(own[0], "an entry").path;
  const before = present(previous[0], "an entry").path;
  const imports = { "import #current": current, "import #previous": before, [MARK]: before };
  return [
    { path: `${before}.next.mjs`, content: JOINING_MODULE, exports: null, imports },
    ...own,
    ...previous,
  ];
}

/** The inverse of {@link joinPrograms}. */
export function splitProgram(modules: Modules): { readonly own: Modules; readonly previous?: Modules } {
  const before = modules[0]?.imports[MARK];
  if (before === undefined) return { own: modules };
  const at = modules.findLastIndex(({ path }) => path === before);
  return { own: modules.slice(1, at), previous: modules.slice(at) };
}

/** A program, and then each earlier program that it contains. */
export function programsIn(modules: Modules): Modules[] {
  const { previous } = splitProgram(modules);
  return previous === undefined ? [modules] : [modules, ...programsIn(previous)];
}
