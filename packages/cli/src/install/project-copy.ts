// What is installed for a program that needs more than its version file, such as a native addon.
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { builtPathOf } from "@destiny/runtime/program/version-file/built-versions";
import { splitProgram } from "@destiny/runtime/program/version-file/succession";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { UsageError } from "../output/failure.ts";
import { type Code, PACKAGES } from "./code.ts";
import { isInside } from "./system.ts";

/** The files that a program loads, and all packages. A project's other files may hold secrets. Throws {@link UsageError}. */
export function projectCopyOf(project: string, program: string): Code {
  const { own, previous } = splitProgram(modulesOf(program)());
  const built = previous && own[0]?.follows ? [builtPathOf(program, own[0].follows)] : [];
  const paths = [...own.map(({ path }) => path), ...built];
  const outside = paths.find((path) => !isInside(project, path));
  if (outside !== undefined)
    throw new UsageError(
      `the service needs ${outside}, which is outside the project: move it into ${project}`,
    );
  const sources = paths
    .filter((path) => !isInside(join(project, PACKAGES), path))
    .map((path) => relative(project, path));
  const manifests = ["package.json", "package-lock.json", ...sources.flatMap(manifestsAbove)];
  const files = [...sources, ...manifests.filter((each) => existsSync(join(project, each)))];
  return {
    program: relative(project, realpathSync(program)),
    files: new Map(files.map((file) => [file, readFileSync(join(project, file))])),
    packages: [PACKAGES],
  };
}

/** The files that may tell Node how to load a module. */
function manifestsAbove(file: string): string[] {
  const folder = dirname(file);
  return folder === "." ? [] : [join(folder, "package.json"), ...manifestsAbove(folder)];
}
