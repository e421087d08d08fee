// Remembers from which modules this process has loaded each version, so that a realm can evaluate them again.

import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isInstance, type Program } from "../program/program.ts";
import type { ProgramModule } from "../program/version-file/program-module.ts";

/** Gives the same list at each call. Throws if the modules are not known. */
export interface ModuleSource {
  (): readonly ProgramModule[];
  /** Whether the next call would run the program in another process. */
  readonly needsRun?: () => boolean;
}

/** What a {@link ModuleSource} throws if a file may no longer be the one that the process has loaded. */
export class ChangedFileError extends Error {
  constructor(path: string) {
    super(`${path} has changed since the process started`);
  }
}

const sources = new WeakMap<ServiceVersion, ModuleSource>();

/** Notes from which modules this process has loaded a program. */
export function noteModules(program: Program, source: ModuleSource): void {
  for (const version of isInstance(program) ? [] : lineOf(program)) sources.set(version, source);
}

/** A version of a noted program, for which the realm evaluates only these modules. */
export function withModules(version: ServiceVersion, modules: readonly ProgramModule[]): ServiceVersion {
  const alone = { ...version, previous: undefined };
  sources.set(alone, () => modules);
  return alone;
}

/** The modules from which this process has loaded a version; undefined if no file has given it. */
export function sourceOf(version: ServiceVersion): ModuleSource | undefined {
  return sources.get(version);
}
