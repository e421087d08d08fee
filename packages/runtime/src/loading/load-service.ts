import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { spawnNodeSync } from "@destiny/system/process/start-node";
import { isDefinition } from "../program/program.ts";
import { builtPathOf, readBuilt } from "../program/version-file/built-versions.ts";
import type { ProgramModule } from "../program/version-file/program-module.ts";
import { isVersionFile, readVersion } from "../program/version-file/version-file.ts";
import { keepFirstEnvironment } from "./first-environment.ts";
import { withImportAdvice } from "./import-advice.ts";
import { importCopy } from "./import-copy.ts";
import { loadTypeScript } from "./load-typescript.ts";
import { OWN_PACKAGES } from "./source-digest.ts";
import { flawOfEncoding } from "./source-encoding.ts";

/** How long a module that exports no service has, after it is loaded, to call `serve`. */
const SERVE_MILLIS = 2_000;

/**
 * Loads the service of a version file or a module: the default export, or else the only export created by `defineService` that
 * no other export follows. A module that exports no service may run a replica itself by calling
 * `replicaProgram`; this function then never returns. `selected` replaces a version file's modules.
 * Throws {@link ConfigurationError}.
 */
export async function loadService(
  file: string,
  selected?: readonly ProgramModule[],
): Promise<ServiceVersion> {
  const path = resolve(file);
  if (!existsSync(path)) {
    throw new ConfigurationError(
      `${path}, the program of the service, is missing: name it with --program FILE`,
    );
  }
  keepFirstEnvironment(process.env);
  const found = isVersionFile(path)
    ? await importModules(selected ?? readVersion(path).modules, path)
    : definitionsIn(await importModule(path));
  const [definition, another] = found;
  if (definition === undefined) return awaitModuleReplica(path);
  if (another !== undefined) {
    const names = found.map(({ name }) => `"${name}"`).join(", ");
    throw new ConfigurationError(
      `${path} exports several services (${names}): export the one to run as default`,
    );
  }
  return afterBuilt(definition, path);
}

/** Gives a version that is edited in place the built version before it. */
async function afterBuilt(definition: ServiceVersion, path: string): Promise<ServiceVersion> {
  const { inPlace } = definition;
  if (inPlace === undefined) return definition;
  const built = isVersionFile(path) ? undefined : readBuilt(path, inPlace.follows);
  if (built === undefined) {
    if (!inPlace.converts) return definition;
    throw new ConfigurationError(
      `version ${definition.version} converts the data of version ${inPlace.follows.version}, and ${builtPathOf(path, inPlace.follows)} is missing: ` +
        "restore that file, or run destiny build with the sources of that version",
    );
  }
  const previous = await importVersion(built.modules);
  try {
    return inPlace.after(previous);
  } catch (error) {
    throw new ConfigurationError(`${path} cannot be loaded: ${String(error)}`);
  }
}

/**
 * Runs the modules of a version file in this process, and returns their service. `served` resolves when a program calls
 * `serve`. Throws {@link ConfigurationError}.
 */
export async function importVersion(
  modules: readonly ProgramModule[],
  served?: Promise<unknown>,
): Promise<ServiceVersion> {
  const [found] = await importModules(modules, "the version file", served);
  if (found === undefined) throw new ConfigurationError("the version file gives no result of defineService");
  return found;
}

function importModules(
  modules: readonly ProgramModule[],
  name: string,
  served?: Promise<unknown>,
): Promise<readonly ServiceVersion[]> {
  // The modules get this installation of Destiny, so they need no packages beside their file.
  return importServices(modules, join(OWN_PACKAGES, "destiny", "package.json"), served).catch((error) => {
    throw new ConfigurationError(`${name} cannot be loaded: ${String(error)}`);
  });
}

/** As `importCopy`. Returns the exported services, or else the one that is `served` soon after the import. */
export async function importServices(
  modules: readonly ProgramModule[],
  home: string,
  served: Promise<unknown> | undefined,
): Promise<readonly ServiceVersion[]> {
  const given = served?.then((program) => ({ default: program }));
  const exported = definitionsIn(await importCopy(modules, home, given ?? new Promise(() => undefined)));
  if (exported.length > 0 || given === undefined) return exported;
  return definitionsIn(await Promise.race([given, setTimeout(SERVE_MILLIS, {})]));
}

/** Imports a user's module. `describe` may put an error into words. Throws {@link ConfigurationError}. */
export async function importModule(
  path: string,
  describe?: (error: unknown) => string | undefined,
): Promise<Record<string, unknown>> {
  if (/\.[cm]?ts$/i.test(path)) loadTypeScript();
  try {
    return (await import(pathToFileURL(path).href)) as Record<string, unknown>;
  } catch (error) {
    // A file in UTF-16 is a syntax error for Node.
    const encoding =
      error instanceof SyntaxError
        ? flawOfEncoding([{ path, content: readFileSync(path, "latin1") }])
        : undefined;
    const cause = encoding ?? describe?.(error) ?? `${String(error)}${placeOf(error, path)}`;
    throw new ConfigurationError(`${path} cannot be loaded: ${withImportAdvice(cause, error)}`);
  }
}

/** Where in the user's files an error arose, if that can be told. */
function placeOf(error: unknown, path: string): string {
  const [frame, file] = firstFrameOf(error);
  const [, ownFile] = firstFrameOf(new Error("the place of this function"));
  if (frame !== undefined && file !== ownFile) return ` (${formatFileAndLine(frame)})`;
  // A syntax error has no stack frame in the user's file, but `node --check` prints the line.
  const { stderr } = spawnNodeSync(["--check", path]);
  const line = /^\S+:\d+$/m.exec(stderr)?.[0];
  return line === undefined ? "" : ` (${formatFileAndLine(line)})`;
}

/** The first stack frame that lies in a file, as `URL:line` and as the URL alone. Empty if there is none. */
function firstFrameOf(error: unknown): readonly (string | undefined)[] {
  return /\b(file:\/\/\S+?):\d+/.exec(error instanceof Error ? (error.stack ?? "") : "") ?? [];
}

function formatFileAndLine(place: string): string {
  const [, file = "", line = ""] = /^(.*):(\d+)$/.exec(place) ?? [];
  return `${file.startsWith("file:") ? fileURLToPath(file) : file}:${line}`;
}

/** Returns the default export if it is a service, or else the newest versions of all exported services. */
export function definitionsIn(exports: Readonly<Record<string, unknown>>): readonly ServiceVersion[] {
  const main = exports["default"];
  if (isDefinition(main)) return [main];
  // The exports of a CommonJS module are the properties of its default export.
  const inside = typeof main === "object" && main !== null ? Object.values(main) : [];
  const found = [...new Set([...Object.values(exports), ...inside].filter(isDefinition))];
  const earlier = new Set(found.flatMap((each) => lineOf(each).slice(0, -1)));
  return found.filter((each) => !earlier.has(each));
}

/**
 * Never resolves. If the module runs a replica, that replica ends the process. If the event loop empties
 * instead, the module runs no replica and the promise rejects.
 */
function awaitModuleReplica(path: string): Promise<never> {
  return new Promise((_, reject) => {
    process.once("beforeExit", () => {
      reject(
        new ConfigurationError(
          `${path} exports no service and runs no replica: export what defineService returns as default`,
        ),
      );
    });
  });
}
