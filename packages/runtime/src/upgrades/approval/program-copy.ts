import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { ForeignCodeError, readCodeFile } from "@destiny/system/files/code-file";
import { replaceFile } from "@destiny/system/files/replace-file";
import { importCopy } from "../../loading/import-copy.ts";
import { definitionsIn } from "../../loading/load-service.ts";
import { LOAD_MILLIS_MAX, type ProgramModule } from "../../loading/program-trace.ts";
import { tolerateTakenPorts } from "../../loading/taken-ports.ts";
import { noteModules } from "../../placement/module-sources.ts";
import { isSameService, type Program, versionsOf } from "../../program/program.ts";
import { digestOfModules } from "../../program/version-file/modules-digest.ts";
import { programsIn } from "../../program/version-file/succession.ts";
import { hasDigest } from "../../program/version-file/version-digest.ts";
import {
  decodeVersion,
  encodeVersion,
  isVersionFile,
  VERSION_ROOT,
} from "../../program/version-file/version-file.ts";

const FILE_NAME = "approved-program.json";
const FORMAT = 1;
/** A built program with more than two versions is kept as the text of its file, which has equal sources once. */
const BUILT_FORMAT = 2;

/** The approved program, as a replica's folder keeps it. */
export interface ProgramCopy {
  /** The digest that the epoch names; null if it names none, as for a founding version. */
  readonly approved: string | null;
  /** The version that the epoch runs. */
  readonly service: ServiceId | null;
  readonly modules: readonly ProgramModule[];
}

/** The service of a copy, or why the copy cannot run. */
export type LoadedCopy =
  { readonly approved: string | null; readonly program: ServiceVersion } | { readonly failure: string };

/** Replaces the copy in a replica's folder, unless the folder has this copy already. */
export function saveCopy(directory: string, copy: ProgramCopy): void {
  const path = join(directory, FILE_NAME);
  const text = JSON.stringify(storedFormOf(copy));
  if (!existsSync(path) || readFileSync(path, "utf8") !== text) replaceFile(path, text, 0o600);
}

function storedFormOf({ approved, service, modules }: ProgramCopy): object {
  if (service !== null && modules[1]?.path.startsWith(VERSION_ROOT) && programsIn(modules).length > 2)
    return { format: BUILT_FORMAT, approved, service, file: encodeVersion(service, modules) };
  return { format: FORMAT, checksum: digestOfModules(modules), approved, service, modules };
}

function modulesIn(
  stored: ProgramCopy & { format: number; checksum: string; file: string },
): ProgramCopy["modules"] {
  const { format, checksum, modules, file } = stored;
  if (format === BUILT_FORMAT) return decodeVersion(file, "its program").modules;
  if (format !== FORMAT || checksum !== digestOfModules(modules)) throw new Error("the file is damaged");
  return modules;
}

/** Removes the folder's copy if no digest binds that copy. */
export function dropUnboundCopy(directory: string): void {
  const path = join(directory, FILE_NAME);
  if (existsSync(path) && JSON.parse(readFileSync(path, "utf8")).approved === null) rmSync(path);
}

/** The program that a process was started with. */
export interface GivenProgram {
  readonly file: string;
  readonly program: Program;
  has(digest: string): boolean;
  /** Throws if the program's top level fails when it runs a second time. */
  checkRunsAgain(): void;
  /** Resolves when another program calls `serve`. */
  served(): Promise<Program>;
}

/**
 * Loads the folder's copy if the given program is other code with a later version. To be called before the
 * built-ins are frozen.
 */
export async function loadCopy(directory: string, given: GivenProgram): Promise<LoadedCopy | undefined> {
  const path = join(directory, FILE_NAME);
  const earlier = versionsOf(given.program).slice(0, -1);
  if (earlier.length === 0 || !existsSync(path)) return undefined;
  try {
    const stored = JSON.parse(readCodeFile(path));
    const { approved, service } = stored;
    if (!earlier.some((each) => isSameService(each, service)) || given.has(approved)) return undefined;
    // The copy of a program whose top level cannot run twice could end this process.
    if (approved === null) given.checkRunsAgain();
    const modules = modulesIn(stored);
    // Beside sources, the approved digest may be a `sourceDigest`, which the modules cannot confirm.
    if (approved !== null && isVersionFile(given.file) && !hasDigest(modules, approved))
      throw new Error("its modules do not have the approved digest");
    return { approved, program: await serviceOf(modules, given) };
  } catch (error) {
    if (error instanceof ForeignCodeError) throw error;
    return { failure: `${path} cannot be loaded (${String(error)})` };
  }
}

async function serviceOf(modules: readonly ProgramModule[], given: GivenProgram): Promise<ServiceVersion> {
  let timer: NodeJS.Timeout | undefined;
  const served = new Promise<Record<string, unknown>>((resolve) => {
    timer = setTimeout(resolve, LOAD_MILLIS_MAX, {});
    void given.served().then((program) => resolve({ default: program }));
  });
  const restorePorts = tolerateTakenPorts();
  try {
    const found =
      definitionsIn(await importCopy(modules, given.file, served))[0] ?? definitionsIn(await served)[0];
    if (found === undefined) throw new Error("the program gives no result of defineService");
    noteModules(found, () => modules);
    return found;
  } finally {
    restorePorts();
    clearTimeout(timer);
  }
}
