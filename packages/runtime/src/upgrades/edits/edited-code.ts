import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { installDeterminismGuard } from "../../determinism/guard/determinism-guard.ts";
import { useEnvironment } from "../../loading/first-environment.ts";
import { importServices } from "../../loading/load-service.ts";
import { loadTypeScript } from "../../loading/load-typescript.ts";
import type { ProgramModule } from "../../loading/program-trace.ts";
import { noteModules } from "../../placement/module-sources.ts";
import { loadInRealm } from "../../placement/placement.ts";
import type { EpochTerms } from "../../program/epoch-terms.ts";
import type { Program } from "../../program/program.ts";
import type { SavedCode } from "./edits-file.ts";

/** One state of a service's files, as a replica has loaded it. */
export interface EditedCode {
  readonly digest: string;
  readonly program: ServiceVersion;
  /** What earlier code may have left for this code; absent in the realm. */
  readonly leftovers?: string;
}

/** Options of {@link loadCode}. */
export interface CodeOptions {
  /** The path of the service's module. */
  readonly file: string;
  readonly epoch: EpochTerms;
  /** Whether the process has loaded no other code. */
  readonly isFirst: boolean;
  /** Resolves when a program next calls `serve`. */
  served(): Promise<Program>;
}

/** Loads saved code with new instances of its packages. The process imports only code that the realm cannot run. */
export async function loadCode(code: SavedCode, options: CodeOptions): Promise<EditedCode> {
  const { digest, allModules } = code;
  const source = allModules && (() => allModules);
  const environment = { ...process.env };
  const program = source && loadInRealm(source, options.epoch);
  useEnvironment(environment);
  const loaded = program ? { program } : await loadInProcess(code, options);
  if (source) noteModules(loaded.program, source);
  return { digest, ...loaded };
}

async function loadInProcess(code: SavedCode, options: CodeOptions): Promise<Omit<EditedCode, "digest">> {
  const { modules, allModules = modules } = code;
  installDeterminismGuard();
  if (/\.[cm]?ts$/i.test(options.file)) loadTypeScript();
  if (!options.isFirst && allModules.length > modules.length) {
    // A package that changes built-ins cannot be loaded once they are frozen.
    const program = await importService(allModules, options).catch(() => undefined);
    if (program !== undefined) return { program, leftovers: "globals and timers" };
  }
  return {
    program: await importService(modules, options),
    leftovers: "globals, timers and settings of packages",
  };
}

async function importService(
  modules: readonly ProgramModule[],
  options: CodeOptions,
): Promise<ServiceVersion> {
  const [found, another] = await importServices(modules, options.file, options.served());
  if (found !== undefined && another === undefined) return found;
  throw new ConfigurationError(`${options.file} must export what defineService returns as default`);
}
