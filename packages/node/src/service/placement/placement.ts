// Decides whether a version of a service runs in the realm, or shares the replica's built-ins.

import type { ServiceLevels } from "@destiny/core/service/interface/service-rules";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isInstance, type Program } from "../../configuration/program.ts";
import type { ModuleSource, Placed } from "../hosting/hosting.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { hostingOf } from "./choose-hosting.ts";

/** What a {@link ModuleSource} throws if a file may no longer be the one that the process has loaded. */
export class ChangedFileError extends Error {
  constructor(path: string) {
    super(`${path} has changed since the process started`);
  }
}

const sources = new WeakMap<ServiceVersion, ModuleSource>();

/** Notes from which modules this process has loaded a program, and loads the code that hosts its versions. */
export async function noteModules(program: Program, source: ModuleSource): Promise<void> {
  for (const version of isInstance(program) ? [] : lineOf(program)) {
    sources.set(version, source);
    await hostingOf(version).load?.();
  }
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

/** As `Hosting.place`, for a version that the process has loaded. Undefined also if no file has given the version. */
export function placeOf(version: ServiceVersion, levels: ServiceLevels): Placed | string | undefined {
  const source = sources.get(version);
  return source && hostingOf(version).place(source, version, levels);
}
