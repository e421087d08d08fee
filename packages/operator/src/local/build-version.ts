import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import {
  decodeVersion,
  encodeVersion,
  type VersionFile,
} from "@destiny/runtime/program/version-file/version-file";
import { describePlacedProgram } from "./describe-program.ts";

/** A version file that is not yet written. */
export interface BuiltVersion extends VersionFile {
  readonly text: string;
  /** The version before one that is edited in place, if the project has no file of it. */
  readonly lacks: ServiceId | undefined;
  /** Such a service may read files, or load further modules, which the version file lacks. */
  readonly isOutsideRealm: boolean;
  /** What an upgrade from the version before does. */
  readonly effects: readonly string[];
  /** Why the version may not come into force. */
  readonly flaw: string | undefined;
}

/** Traces a program, and checks that its service loads from those modules alone. Throws {@link ConfigurationError}. */
export async function buildVersion(program: string): Promise<BuiltVersion> {
  const modules = traceProgram(program, { execArgv: process.execArgv });
  const addon = modules.find(({ path }) => path.endsWith(".node"));
  if (addon !== undefined)
    throw new ConfigurationError(
      `a version file cannot hold the native addon ${addon.path}: use a package in JavaScript`,
    );
  const folder = mkdtempSync(join(tmpdir(), "destiny-build-"));
  const trial = join(folder, "version.json");
  try {
    // Only the trial tells which service the modules define.
    writeFileSync(trial, encodeVersion({ name: "", version: "" }, modules));
    const { service, isOutsideRealm, effects = [], flaw } = await describePlacedProgram(trial);
    const text = encodeVersion(service, modules);
    return {
      ...decodeVersion(text, program),
      text,
      isOutsideRealm,
      effects,
      flaw,
      lacks: modules[0]?.follows,
    };
  } catch (error) {
    // If the sources fail too, their error names the author's own paths.
    await describePlacedProgram(program);
    throw new ConfigurationError(
      `${program} needs more than its modules, so import each file that it reads: ${errorText(error).replace(trial, "its version file")}`,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
