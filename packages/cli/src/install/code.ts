import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { modulesOf } from "@destiny/node/service/approval/program-files";
import { renameDurably } from "@destiny/system/files/replace-file";
import { UsageError } from "../output/failure.ts";
import { checkLinks, draftOf, isInside, runTool } from "./system.ts";

const PACKAGES = "node_modules";
/** Shows that a folder is a copy, which the next installation may delete. */
const MARK = ".installed";

/** Throws {@link UsageError} unless a copy of the project's packages is complete, and may replace `target`. */
export function checkProject(project: string, target: string): void {
  const packages = join(project, PACKAGES);
  if (!existsSync(join(packages, ".bin/destiny")))
    throw new UsageError(`${project} lacks the package destiny: go to your project's folder, and run npm ci`);
  if (existsSync(target) && !existsSync(join(target, MARK)))
    throw new UsageError(`${target} was not made by this command, which would replace it: move it elsewhere`);
  checkOutsideCode(project, target);
  checkLinks(packages, "install a copy of that package, with npm install --install-links");
}

/** Throws {@link UsageError} if the folder with this real path would be deleted with the code in `target`. */
export function checkOutsideCode(folder: string, target: string): void {
  if (existsSync(target) && isInside(realpathSync(target), join(folder, sep)))
    throw new UsageError(
      `${folder} is part of the installed code, which this command replaces: use a folder outside ${target}`,
    );
}

/**
 * The files outside `node_modules` that a program loads, relative to the project. Nothing else is installed,
 * because a project's folder may hold secrets. Throws {@link UsageError}.
 */
export function sourcesOf(project: string, program: string): string[] {
  const paths = [realpathSync(program), ...modulesOf(program)().map(({ path }) => path)];
  const outside = paths.find((path) => !isInside(project, path));
  if (outside !== undefined)
    throw new UsageError(
      `the service needs ${outside}, which is outside the project: move it into ${project}`,
    );
  return paths
    .filter((path) => !isInside(join(project, PACKAGES), path))
    .map((path) => relative(project, path));
}

/** Copies the code beside `target`, where all can read it and only its owner can write. */
export function stageCode(project: string, sources: readonly string[], target: string): void {
  const draft = draftOf(target);
  rmSync(draft, { recursive: true, force: true });
  mkdirSync(draft, { recursive: true });
  writeFileSync(join(draft, MARK), "");
  const manifests = ["package.json", "package-lock.json", ...sources.flatMap(manifestsAbove)];
  for (const file of new Set([...sources, ...manifests.filter((each) => existsSync(join(project, each)))])) {
    mkdirSync(dirname(join(draft, file)), { recursive: true });
    // copyFileSync would keep the owner.
    writeFileSync(join(draft, file), readFileSync(join(project, file)));
  }
  runTool("cp", "-RP", join(project, PACKAGES), draft);
  runTool("chmod", "-R", "u=rwX,go=rX", draft);
}

/** Replaces `target` with the copy of {@link stageCode}. */
export function switchCode(target: string): void {
  const replaced = `${target}.install-replaced`;
  rmSync(replaced, { recursive: true, force: true });
  if (existsSync(target)) renameDurably(target, replaced);
  renameDurably(draftOf(target), target);
  rmSync(replaced, { recursive: true, force: true });
}

/** The files that may tell Node how to load a module. */
function manifestsAbove(file: string): string[] {
  const folder = dirname(file);
  return folder === "." ? [] : [join(folder, "package.json"), ...manifestsAbove(folder)];
}
