import { isUtf8 } from "node:buffer";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { readText } from "@destiny/system/files/read-text";
import { z } from "zod";
import { namesOf } from "./module-names.ts";
import { digestOfOutline, localKey, type Outline, outlineOf, sourceIdOf } from "./outline.ts";
import { outlineShape } from "./outline-shape.ts";
import { normalContentOf, type ProgramModule } from "./program-module.ts";
import { joinPrograms, programsIn, splitProgram } from "./succession.ts";

/** The limit of a version file, and of all its modules together. */
const VERSION_MEBIBYTES_MAX = 256;
/** The paths of a version file's modules begin with this folder, which does not exist. */
export const VERSION_ROOT = "/destiny-version/";

const FORMAT = "destiny version 1";
/** Marks a file whose versions are to have globals of their own. It lies among the sources. */
const GLOBALS_MARK = "globals";
const REMEDY = "name a file that destiny build has written";

const shape = z.strictObject({
  format: z.literal(FORMAT),
  service: z.strictObject({ name: z.string(), version: z.string() }),
  digest: z.string(),
  modules: outlineShape,
  sources: z.record(z.string(), z.union([z.string(), z.strictObject({ base64: z.string() })])),
});

/** One version of a service, with all its modules (docs/design.md#version-files). */
export interface VersionFile {
  /** What the file says it defines. Only running the modules can confirm that. */
  readonly service: ServiceId;
  readonly digest: string;
  readonly modules: readonly ProgramModule[];
}

/** Whether a program's path names a version file, and no module. */
export function isVersionFile(path: string): boolean {
  return path.endsWith(".json");
}

/** The text of a version file. It is the same wherever the modules were traced. */
export function encodeVersion({ name, version }: ServiceId, modules: readonly ProgramModule[]): string {
  const all = programsIn(modules).flatMap((program) => splitProgram(program).own);
  const sources = [...new Map(all.map((module) => [sourceIdOf(module), module]))]
    .map(([id, module]) => {
      const bytes = Buffer.from(normalContentOf(module), "latin1");
      return [id, isUtf8(bytes) ? String(bytes) : { base64: bytes.toString("base64") }] as const;
    })
    .sort(([one], [other]) => (one < other ? -1 : 1));
  const outline = outlineOf(modules);
  const file = {
    format: FORMAT,
    service: { name, version },
    digest: digestOfOutline(outline),
    modules: outline,
  };
  if (outline.length > 1 && !modules[0]?.sharesGlobals) sources.push([GLOBALS_MARK, "separate"]);
  return `${JSON.stringify({ ...file, sources: Object.fromEntries(sources) }, undefined, 1)}\n`;
}

/** Reads a version file, and runs none of its code. Throws {@link ConfigurationError}. */
export function readVersion(path: string): VersionFile {
  return decodeVersion(readText(path, REMEDY, VERSION_MEBIBYTES_MAX), path);
}

/** As {@link readVersion}, for the text of the file `name`. */
export function decodeVersion(text: string, name: string): VersionFile {
  const file = shape.safeParse(parsed(text)).data;
  if (file === undefined)
    throw new ConfigurationError(`${name} is no version file, or is damaged: ${REMEDY}`);
  const contents = new Map<string, string>();
  for (const [id, source] of Object.entries(file.sources)) {
    const bytes = typeof source === "string" ? Buffer.from(source) : Buffer.from(source.base64, "base64");
    contents.set(id, bytes.toString("latin1"));
  }
  const size = file.modules.flat().reduce((sum, { source }) => sum + (contents.get(source)?.length ?? 0), 0);
  if (size > VERSION_MEBIBYTES_MAX * 2 ** 20)
    throw new ConfigurationError(`the modules of ${name} have more than ${VERSION_MEBIBYTES_MAX} MiB`);
  const modules = file.modules
    .map((own, at) => placed(own, contents, file.modules.length - at))
    .reduceRight((previous, own) => joinPrograms(own, previous));
  // The digest is taken from the modules as they will run.
  const digest = digestOfOutline(outlineOf(modules));
  if (digest !== file.digest || digest !== digestOfOutline(file.modules))
    throw new ConfigurationError(`${name} was changed after it was built: ${REMEDY}`);
  if (file.modules.length > 1 && !contents.has(GLOBALS_MARK))
    modules[0] = { ...present(modules[0], "an entry"), sharesGlobals: true };
  return { service: file.service, digest, modules };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Gives one version's modules their contents, and paths in a folder of their own. */
function placed(own: Outline[number], contents: ReadonlyMap<string, string>, place: number): ProgramModule[] {
  const names = namesOf(own);
  const depth = names.reduce((most, name) => Math.max(most, name.split("../").length - 1), 0);
  const folder = `${VERSION_ROOT}${place}-${digestOfOutline([own]).slice(0, 12)}${"/_".repeat(depth)}`;
  const pathOf = (at: number): string => join(folder, present(names[at], "a module's name"));
  return own.map(({ source, exports, imports }, at) => {
    const path = pathOf(at);
    const links = Object.entries(imports).map(([key, target]) => [localKey(key, path), pathOf(target)]);
    // Equal digests must mean equal texts, also for `Function.prototype.toString`.
    const content = normalContentOf({ path, content: contents.get(source) ?? "" });
    return { path, content, exports, imports: Object.fromEntries(links) };
  });
}
