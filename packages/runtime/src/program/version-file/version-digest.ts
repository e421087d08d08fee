import { digestOfModules } from "./modules-digest.ts";
import { digestOfOutline, outlineOf } from "./outline.ts";
import type { ProgramModule } from "./program-module.ts";

/** The digest of the version file with these modules, in hex. */
export function versionDigestOf(modules: readonly ProgramModule[]): string {
  return digestOfOutline(outlineOf(modules));
}

/** Whether an epoch with this digest names these modules. A digest stays in force when the level is raised. */
export function hasDigest(modules: readonly ProgramModule[], digest: string | undefined): boolean {
  return digest === versionDigestOf(modules) || digest === digestOfModules(modules);
}

/** The program that has this digest. `digestOfModules` reads all sources, and so is tried last. */
export function findByDigest(
  programs: readonly (readonly ProgramModule[])[],
  digest: string | undefined,
): readonly ProgramModule[] | undefined {
  return (
    programs.find((each) => digest === versionDigestOf(each)) ??
    programs.find((each) => digest === digestOfModules(each))
  );
}

/** Whether two programs have the same sources and imports, whichever release has traced them. */
export function hasSameSources(one: readonly ProgramModule[], other: readonly ProgramModule[]): boolean {
  return digestOfModules(one) === digestOfModules(other);
}
