import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, realpathSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { sep } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import {
  type FailedTrace,
  type ProgramModule,
  traceArguments,
  withContents,
} from "@destiny/runtime/loading/program-trace";
import { builtPathOf, withPredecessor } from "@destiny/runtime/program/version-file/built-versions";
import { digestOfModules } from "@destiny/runtime/program/version-file/modules-digest";
import { isVersionFile, readVersion } from "@destiny/runtime/program/version-file/version-file";
import type { SavedCode } from "@destiny/runtime/upgrades/edits/edits-file";
import { spawnNode } from "@destiny/system/process/start-node";

/** How a trace has ended. `report` is JSON, or empty if the child was killed. */
interface TraceEnd {
  readonly status: unknown;
  readonly stderr: string;
  readonly report: string;
}

/**
 * A process that traces a program once. It loads the given packages beforehand, which takes most of a trace's
 * time.
 */
class TraceChild {
  readonly #child: ChildProcess;
  readonly #ended: Promise<TraceEnd>;

  constructor(entry: string, packages: readonly string[], signal: AbortSignal) {
    const child = spawnNode(traceArguments(entry, { mode: "prepare", args: packages }), {
      stdio: ["ignore", "ignore", "pipe", "pipe", "ipc"],
      signal,
      killSignal: "SIGKILL",
    });
    this.#child = child;
    const outputs = [text(child.stdio[2] as Readable), text(child.stdio[3] as Readable)] as const;
    this.#ended = Promise.all([once(child, "close"), ...outputs]).then(
      ([[status], stderr, report]) => ({ status, stderr, report }),
      () => ({ status: null, stderr: "", report: "" }),
    );
  }

  /** Has the child load the program. Never rejects. */
  trace(): Promise<TraceEnd> {
    this.#child.send("load", () => undefined);
    return this.#ended;
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}

const POLL_MILLIS = 50;
/** A file's times may lag behind the clock by so much. */
const FILE_CLOCK_MILLIS = 20;
const PACKAGES_FOLDER = `${sep}node_modules${sep}`;
const PACKAGE_IMPORT = /^import ([\w@][^:]*)$/;
const PLACE = /(file:\/\/\S+?|\/[^\n():]+):(\d+)/g;

/**
 * The files of a service. Their paths are polled, which also notices a file that is replaced, deleted or
 * created, on any file system.
 */
export class SourceFiles {
  readonly #entry: string;
  /** The watched paths, each with its stamp from before the last reading. */
  #stamps = new Map<string, string>();
  /** The modules of installed packages, as they were first read. A prepared child has loaded them. */
  readonly #packages = new Map<string, string>();
  #realEntry: string;
  /** The names of the packages that the program imported when it last loaded. */
  #imported: readonly string[] = [];
  #prepared: TraceChild | undefined;

  constructor(entry: string) {
    this.#entry = entry;
    this.#realEntry = entry;
    this.touch();
  }

  /** Makes the files count as changed. */
  touch(): void {
    this.#stamps.set(this.#entry, "");
  }

  /** Resolves when a file differs from its last reading, and has had a moment for further writes. */
  async changed(signal: AbortSignal): Promise<void> {
    if (!this.#hasChanged()) this.#prepared ??= new TraceChild(this.#entry, this.#imported, signal);
    while (!this.#hasChanged()) await setTimeout(POLL_MILLIS, undefined, { signal });
    await setTimeout(POLL_MILLIS, undefined, { signal });
  }

  /**
   * Loads the program in a child process, and again if a file changes meanwhile. Throws
   * {@link ConfigurationError} with the cause and its place.
   */
  async read(signal: AbortSignal): Promise<SavedCode> {
    for (;;) {
      for (const path of this.#stamps.keys()) this.#stamps.set(path, stampOf(path));
      if (isVersionFile(this.#entry)) return savedCodeOf(readVersion(this.#entry).modules);
      const result = await this.#trace(signal).catch((error: Error) => error);
      signal.throwIfAborted();
      if (this.#hasChanged()) continue;
      if (result instanceof Error) throw result;
      return this.#codeOf(result);
    }
  }

  async #trace(signal: AbortSignal): Promise<ProgramModule[]> {
    if (!existsSync(this.#entry)) throw new ConfigurationError(`${this.#entry} is missing`);
    const real = realpathSync(this.#entry);
    if (real !== this.#realEntry) this.#prepared?.kill();
    this.#realEntry = real;
    const began = Date.now();
    const { status, stderr, report } = await this.#runChild(signal);
    if (status === 0) {
      const modules = withContents(JSON.parse(report));
      const built = modules.flatMap(({ path, follows }) => (follows ? builtPathOf(path, follows) : []));
      this.#watch([...modules.map(({ path }) => path).filter(this.#isOwn), ...built], began);
      return modules;
    }
    const { thrown, paths }: FailedTrace = report === "" ? { paths: [] } : JSON.parse(report);
    const own = paths.filter(this.#isOwn);
    this.#watch([...this.#stamps.keys(), ...own], began);
    if (thrown?.includes("Cannot find")) this.#watchCandidates(own.filter((path) => !existsSync(path)));
    throw new ConfigurationError(
      thrown === undefined
        ? `${this.#entry} has ended the process that loaded it`
        : withPlace(thrown, stderr, own),
    );
  }

  async #runChild(signal: AbortSignal): Promise<TraceEnd> {
    const prepared = this.#prepared;
    this.#prepared = undefined;
    const end = prepared && (await this.#untilChange(prepared));
    // A failure may come from a package that was loaded beforehand.
    return end?.status === 0 ? end : this.#untilChange(new TraceChild(this.#entry, [], signal));
  }

  /** Ends the child when a file changes, because the change may mend an endless loop. */
  #untilChange(child: TraceChild): Promise<TraceEnd> {
    const timer = setInterval(() => this.#hasChanged() && child.kill(), POLL_MILLIS);
    return child.trace().finally(() => clearInterval(timer));
  }

  #codeOf(all: readonly ProgramModule[]): SavedCode {
    for (const { path, content } of all.filter((module) => !this.#isOwn(module.path))) {
      if ((this.#packages.get(path) ?? content) !== content)
        throw new ConfigurationError(`${path} has changed: restart destiny up to load a changed package`);
      this.#packages.set(path, content);
    }
    const modules = all
      .filter(({ path }) => this.#isOwn(path))
      .map((module) => ({
        ...module,
        imports: Object.fromEntries(Object.entries(module.imports).filter(([, path]) => this.#isOwn(path))),
      }));
    const imports = all
      .filter(({ path }) => this.#isOwn(path))
      .flatMap((module) => Object.entries(module.imports))
      .flatMap(([key, path]) => (this.#isOwn(path) ? [] : key));
    this.#imported = ["destiny", ...new Set(imports.flatMap((key) => PACKAGE_IMPORT.exec(key)?.[1] ?? []))];
    return savedCodeOf(withPredecessor(modules), withPredecessor(all));
  }

  /** Watches these paths from now on. A new one counts as changed if it was written since `began`. */
  #watch(paths: readonly string[], began: number): void {
    const firstStampOf = (path: string): string => {
      const changedAt = unlessFailing(() => statSync(path))?.ctimeMs ?? 0;
      return changedAt > began - FILE_CLOCK_MILLIS && changedAt <= Date.now() + 1 ? "" : stampOf(path);
    };
    this.#stamps = new Map(
      [this.#entry, ...paths].map((path) => [path, this.#stamps.get(path) ?? firstStampOf(path)]),
    );
  }

  /** Also watches where a missing package may be installed, and the names that `require` would try. */
  #watchCandidates(missing: readonly string[]): void {
    const folders = createRequire(this.#entry).resolve.paths("package") ?? [];
    const names = missing.flatMap((path) => [".js", ".json", ".ts", "/index.js"].map((end) => path + end));
    // npm writes this file last.
    const installed = folders.map((folder) => `${folder}${sep}.package-lock.json`);
    for (const path of [...folders, ...installed, ...names])
      this.#stamps.set(path, this.#stamps.get(path) ?? stampOf(path));
  }

  #hasChanged(): boolean {
    return [...this.#stamps].some(([path, stamp]) => stampOf(path) !== stamp);
  }

  /** Whether a file is the author's, and no part of an installed package. */
  readonly #isOwn = (path: string): boolean =>
    path.split(PACKAGES_FOLDER).length <= this.#realEntry.split(PACKAGES_FOLDER).length;
}

function savedCodeOf(modules: readonly ProgramModule[], allModules = modules): SavedCode {
  const digest = digestOfModules(allModules);
  return { digest, named: digest, modules, allModules };
}

function stampOf(path: string): string {
  const stats = unlessFailing(() => statSync(path));
  return stats === undefined ? "missing" : `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
}

/** Adds the first line of these files that Node has printed. Only there does a syntax error have its place. */
function withPlace(thrown: string, stderr: string, files: readonly string[]): string {
  for (const [, name = "", line] of stderr.matchAll(PLACE)) {
    const file = name.startsWith("file:") ? fileURLToPath(name) : name;
    if (files.includes(file))
      return thrown.includes(`${file}:${line}`) ? thrown : `${thrown} (${file}:${line})`;
  }
  return thrown;
}
