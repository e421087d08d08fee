import { createHash } from "node:crypto";
import { dirname, relative } from "node:path";
import { normalContentOf, type ProgramModule } from "./program-module.ts";

const ABSOLUTE_IMPORT = /^(import|require) (\/|file:).*/s;

/**
 * The checksum of a saved program, and a digest by which a stored epoch may name its program:
 * SHA-256, in hex, over the content of each module and over which import leads to which module. The program's
 * place, the order of loading, a byte order mark and the kind of line ends have no effect.
 */
export function digestOfModules(modules: readonly ProgramModule[]): string {
  const hash = createHash("sha256").update("destiny loaded modules\n");
  const byPath = new Map(modules.map((module) => [module.path, module]));
  const numbers = new Map(modules.slice(0, 1).map(({ path }) => [path, 0]));
  // The loop also visits the modules that it adds.
  for (const path of numbers.keys()) {
    const { content = "", imports = {} } = byPath.get(path) ?? {};
    const links = Object.entries(imports)
      .map(([key, target]) => ({
        key: key.replace(ABSOLUTE_IMPORT, (_, kind) => `${kind} /${relative(dirname(path), target)}`),
        target,
      }))
      .sort((one, other) => (one.key < other.key ? -1 : 1));
    for (const { target } of links) numbers.set(target, numbers.get(target) ?? numbers.size);
    const text = normalContentOf({ path, content });
    hash.update(JSON.stringify([text.length, links.map(({ key, target }) => [key, numbers.get(target)])]));
    hash.update(text, "latin1");
  }
  return hash.digest("hex");
}
