import { lstatSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { withoutComments } from "../../instrumentation/syntax.ts";
import { type ProgramModule, traceProgram } from "../../loading/program-trace.ts";
import { sourceDigestOf } from "../../loading/source-digest.ts";
import {
  ChangedFileError,
  type ModuleSource,
  noteModules,
  withModules,
} from "../../placement/module-sources.ts";
import { isInstance, isSameService, type Program, STORE_PROGRAM, versionsOf } from "../../program/program.ts";
import { hasBuiltVersions } from "../../program/version-file/built-versions.ts";
import { digestOfModules } from "../../program/version-file/modules-digest.ts";
import { programsIn } from "../../program/version-file/succession.ts";
import { findByDigest, versionDigestOf } from "../../program/version-file/version-digest.ts";
import { isVersionFile, VERSION_ROOT } from "../../program/version-file/version-file.ts";
import { translated } from "../../realm/translations.ts";
import type { ProgramCode } from "./approved-code.ts";
import { dropUnboundCopy, loadCopy, saveCopy } from "./program-copy.ts";
import { readProgram } from "./read-program.ts";

/** A program that this process has loaded for the replica in `directory`. */
interface LoadedProgram {
  readonly file: string;
  readonly program: Program;
  readonly directory: string;
  readonly mayDiffer: boolean;
  served(): Promise<Program>;
}

/** Marks of CommonJS and of imports at run time, with which only running a program shows its modules. */
const DYNAMIC_LOADING = /\b(import|require)\s*\(|\bcreateRequire\b|\bmodule\.exports\b|\bexports[.,[]/;

/** With the options that tune V8, Node compiles its own modules anew, which doubles the time of its start. */
const NOT_FOR_TRACES =
  /^--(inspect|watch|external-memory|(max-semi-space|initial-old-space|heap-growing|max-inlined|interrupt-budget|.*invocation).*=)/;

/** Whether a module has one of those marks outside its comments. */
export function mayLoadAtRunTime(content: string): boolean {
  return (
    DYNAMIC_LOADING.test(content) &&
    translated("marks", content, () => DYNAMIC_LOADING.test(withoutComments(content)))
  );
}

type Trace = { readonly modules: readonly ProgramModule[]; readonly digest: string } | Error;

/** The modules of a program's file, as this process has loaded them or will load them. */
class ProgramTraces {
  readonly #file: string;
  #trace: Trace | undefined;
  #read: Trace | undefined;
  #isReadComplete: boolean | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** A program that cannot run a second time, for example because it holds a lock, is read instead. */
  readonly traced = (): Trace => {
    const trace = this.#run();
    return trace instanceof Error ? (this.#readIfComplete() ?? trace) : trace;
  };

  /** Reading is quicker than a trace, and runs no code. */
  readonly listed = (): Trace => this.#readIfComplete() ?? this.#run();

  readonly checkRunsAgain = (): void => {
    if (this.#run() instanceof Error) throw this.#run();
  };

  readonly modules: ModuleSource = Object.assign(
    () => {
      const listed = this.listed();
      if (listed instanceof Error) throw listed;
      return listed.modules;
    },
    { needsRun: () => this.#trace === undefined && this.#readIfComplete() === undefined },
  );

  /** Runs the program in a child process, once. */
  #run(): Trace {
    this.#trace ??= traceOf(this.#file);
    return this.#trace;
  }

  #readIfComplete(): Trace | undefined {
    if (isVersionFile(this.#file) || hasBuiltVersions(this.#file)) return this.#run();
    this.#read ??= this.#trace && !(this.#trace instanceof Error) ? this.#trace : traceOf(this.#file, "read");
    const read = this.#read;
    if (read instanceof Error) return undefined;
    this.#isReadComplete ??= !read.modules.some(({ content }) => mayLoadAtRunTime(content));
    return this.#isReadComplete ? read : undefined;
  }
}

const tracesByFile = new Map<string, ProgramTraces>();

function tracesOf(file: string): ProgramTraces {
  const traces = tracesByFile.get(resolve(file)) ?? new ProgramTraces(resolve(file));
  tracesByFile.set(resolve(file), traces);
  return traces;
}

/** The modules of the program in this file. They are read when they are first needed. */
export function modulesOf(file: string): ModuleSource {
  return tracesOf(file).modules;
}

/** Takes the digests of a program, and loads the copy of the approved program if that copy has to run. */
export async function inspectProgram(loaded: LoadedProgram): Promise<ProgramCode> {
  const { file, program, directory, mayDiffer } = loaded;
  const sourceDigest = sourceDigestIfReadable(file);
  const { traced, listed, modules, checkRunsAgain } = tracesOf(file);
  if (program !== STORE_PROGRAM) noteModules(program, modules);
  // A trace costs a process, and a program with one version needs it only if an epoch names a digest.
  if (versionsOf(program).length > 1) traced();
  const loadedDigest = (): string | Error => digestIn(traced());
  let ofModules: string | Error | undefined;
  const modulesDigest = (): string | Error => {
    const trace = traced();
    ofModules ??= trace instanceof Error ? trace : digestOfModules(trace.modules);
    return ofModules;
  };
  const earlier = (digest: string | null): readonly ProgramModule[] | undefined => {
    const trace = traced();
    if (digest === null || trace instanceof Error || digest === trace.digest) return undefined;
    return findByDigest(programsIn(trace.modules).slice(1), digest);
  };
  const has = (digest: string): boolean =>
    [sourceDigest, loadedDigest(), modulesDigest()].includes(digest) || earlier(digest) !== undefined;
  return {
    sourceDigest,
    loadedDigest,
    modulesDigest,
    mayDiffer,
    contained: (digest, service) => versionFrom(earlier(digest), program, service),
    listedDigest: () => digestIn(listed()),
    copy: mayDiffer ? undefined : await loadCopy(directory, { ...loaded, has, checkRunsAgain }),
    forget: () => dropUnboundCopy(directory),
    keep(approved, service) {
      if (approved === null && (program === STORE_PROGRAM || isInstance(program))) return;
      const result = approved === null ? listed() : traced();
      if (result instanceof Error) throw result;
      saveCopy(directory, { approved, service, modules: (approved && earlier(approved)) || result.modules });
    },
  };
}

/** An earlier version of a program, for which the realm evaluates only these modules, and none of a later version. */
function versionFrom(
  modules: readonly ProgramModule[] | undefined,
  program: Program,
  service: ServiceId | null,
): ServiceVersion | undefined {
  const found = isInstance(program)
    ? undefined
    : lineOf(program).find((each) => isSameService(each, service));
  return modules && found && withModules(found, modules);
}

function digestIn(trace: Trace): string | Error {
  return trace instanceof Error ? trace : trace.digest;
}

function sourceDigestIfReadable(file: string): string | undefined {
  try {
    return sourceDigestOf(file);
  } catch {
    // The file is gone, or the code came from the command line.
    return undefined;
  }
}

/** The modules of the program, if their files are still those that this process has loaded. */
function traceOf(file: string, mode: "run" | "read" = "run"): Trace {
  try {
    const execArgv = process.execArgv.filter((option) => !NOT_FOR_TRACES.test(option));
    const read = mode === "read" ? readProgram(file) : undefined;
    const modules = read ?? traceProgram(file, { mode, execArgv, args: process.argv.slice(2) });
    const paths = modules.map(({ path }) => path).filter((path) => !path.startsWith(VERSION_ROOT));
    const changed = [...linksIn(file), ...(isVersionFile(file) ? [file] : paths)].find(hasChangedSinceStart);
    if (changed !== undefined) return new ChangedFileError(changed);
    return { modules, digest: versionDigestOf(modules) };
  } catch (error) {
    return error as Error;
  }
}

/** The symbolic links on the way to a file, which a deployment may turn to another release. */
function linksIn(path: string): string[] {
  if (path === dirname(path)) return [];
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
  return [...(isLink ? [path] : []), ...linksIn(dirname(path))];
}

function hasChangedSinceStart(path: string): boolean {
  const { ctimeMs, mtimeMs, nlink } = lstatSync(path);
  // A package manager that adds a hard link to a file changes only the file's ctime.
  const changed = nlink > 1 ? mtimeMs : ctimeMs;
  return changed > performance.timeOrigin && changed <= Date.now() + 1;
}
