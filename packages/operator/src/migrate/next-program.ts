import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { builtPathOf, writeBuilt } from "@destiny/runtime/program/version-file/built-versions";
import { isVersionFile, readVersion } from "@destiny/runtime/program/version-file/version-file";
import { readText } from "@destiny/system/files/read-text";
import type { Bridge } from "../bridge/bridge.ts";
import { readProgramFacts } from "./program-facts.ts";

const VERSION_MEBIBYTES_MAX = 500;

/** The version with which a service leaves its earlier rules. */
export interface NextProgram {
  readonly service: ServiceId;
  /** A version file, or the module of a service that cannot be built. */
  readonly file: string;
  /** Where the project keeps the version file, if the migration has built it. */
  readonly projectFile?: string | undefined;
}

/** What {@link prepareNext} works with. */
export interface NextSources {
  /** The program that the cluster runs, and the version that is in force. */
  readonly program: string;
  readonly running: ServiceId | undefined;
  readonly next: string;
  /** A temporary folder, which gets the built files. */
  readonly scratch: string;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Builds the next version with the bridge, and checks it with this version of Destiny. The folder `versions` beside
 * its module gets the file of the running version. Throws {@link ConfigurationError}.
 */
export async function prepareNext(bridge: Bridge, sources: NextSources): Promise<NextProgram> {
  const { next, running } = sources;
  if (!existsSync(next))
    throw new ConfigurationError(`${next} does not exist: give --next the next version's module`);
  if (!isVersionFile(next)) await keepRunningVersion(bridge, sources);
  const file = (await build(bridge, next, "next.json", sources)) ?? next;
  const { versions, conversions } = await readProgramFacts(file).catch((error: Error) => {
    throw new ConfigurationError(`this version of Destiny cannot load ${next}: ${error.message}`);
  });

  const { name, version, rules } = present(versions.at(-1), "a program has a version");
  const at = versions.findIndex((each) => each.name === running?.name && each.version === running?.version);
  if (name === undefined || version === undefined || rules !== "0.7")
    throw new ConfigurationError(
      `${next} lacks rules: "0.7", which the bridge needs: write that line into its definition`,
    );
  if (versions.length === 1 || (running !== undefined && at < 0))
    throw new ConfigurationError(
      `${next} has version ${version} of "${name}", which does not follow the running version${running ? ` ${running.version}` : ""}: ` +
        "raise version to the next whole number, or name the running version as previous",
    );
  // The bridge knows no `convertsFrom`, so it cannot tell a new conversion from one that is left over.
  if (conversions.length > 0)
    throw new ConfigurationError(
      `${next} has ${conversions.join(", ")}, which could run a second time: delete that, and convert in a version after the migration`,
    );
  const service = { name, version };
  return { service, file, projectFile: file === next ? undefined : projectFileOf(service, next, file) };
}

/** Throws {@link ConfigurationError} if the project has other code under this version. */
function projectFileOf(service: ServiceId, next: string, file: string): string {
  const projectFile = builtPathOf(next, service);
  if (existsSync(projectFile) && readVersion(projectFile).digest !== readVersion(file).digest)
    throw new ConfigurationError(
      `${projectFile} has other code than ${next}: delete that file, or give it to --next`,
    );
  return projectFile;
}

/** Saves the version that has come into force in the project, whose later versions are built on it. */
export function keepNext({ file, projectFile }: NextProgram, log: NextSources["log"]): void {
  if (projectFile !== undefined && !existsSync(projectFile)) keepBuilt(projectFile, file, log);
}

function keepBuilt(path: string, built: string, log: NextSources["log"]): void {
  writeBuilt(path, textOf(built));
  log(`wrote ${path}: commit it, because later versions are built on it`);
}

/** Moves a built next version into a cluster's folder, so that the replicas need no sources. Returns what they run. */
export function installNext({ service, file }: NextProgram, directory: string): NextProgram {
  if (!isVersionFile(file)) return { service, file };
  const installed = join(
    directory,
    "versions",
    `${encodeURIComponent(`${service.name}-${service.version}`)}.json`,
  );
  writeBuilt(installed, textOf(file));
  return { service, file: installed };
}

/** A version that is edited in place is built on the file of the version before it. */
async function keepRunningVersion(bridge: Bridge, sources: NextSources): Promise<void> {
  const { program, next, log } = sources;
  const built = await build(bridge, program, "running.json", sources);
  if (built === undefined) return;
  const { service, digest } = readVersion(built);
  const path = builtPathOf(next, service);
  if (!existsSync(path)) {
    keepBuilt(path, built, log);
  } else if (readVersion(path).digest !== digest) {
    throw new ConfigurationError(
      `${path} has other code than ${program}: give --program the one that the cluster runs, and delete that file if it is not the one`,
    );
  }
}

/** The version file of a program. Undefined if it has none, for example because it needs a native addon. */
async function build(
  bridge: Bridge,
  program: string,
  name: string,
  { scratch, signal, log }: NextSources,
): Promise<string | undefined> {
  if (isVersionFile(program)) return program;
  const file = join(scratch, name);
  const { status, stderr } = await bridge.run(["build", program, "--out", file], signal);
  if (status === 0) return file;
  log(
    `${basename(program)} is not built, and runs from its sources: ${stderr.trim().replace(/^destiny: /, "")}`,
  );
  return undefined;
}

function textOf(file: string): string {
  return readText(file, "build it again", VERSION_MEBIBYTES_MAX);
}
