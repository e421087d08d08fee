// A copy of the built checkout, in which the files of a release can lie at their own paths.
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** This checkout. */
export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

const COPIED = [
  "bin",
  "examples",
  "lab",
  "packages",
  "tools",
  "package.json",
  "tsconfig.base.json",
  "tsconfig.json",
];
/** These are relative links to the workspaces, so their copies lead to the copied packages. */
const OWN_MODULES = ["@destiny", "destiny"];
/** The programs of the releases were written with these versions of their libraries. */
const RELEASED_LIBRARIES = { zod: "zod-4.6", arktype: "arktype-2" };

/** Copies the built checkout into an empty folder. Dependencies are linked. */
export function copyCheckout(folder) {
  const [installed, linked] = [ROOT, folder].map((each) => join(each, "node_modules"));
  mkdirSync(linked);
  // No hard links: deleting one changes its file's ctime, and a replica of another test then refuses to start from that file.
  execFileSync("cp", ["-RP", ...COPIED, folder], { cwd: ROOT });
  execFileSync("cp", ["-RP", ...OWN_MODULES, linked], { cwd: installed });
  for (const name of readdirSync(installed))
    if (!OWN_MODULES.includes(name))
      symlinkSync(join(installed, RELEASED_LIBRARIES[name] ?? name), join(linked, name));
}

const git = (...args) => execFileSync("git", args, { cwd: ROOT, encoding: "utf8" });

/** The `path` of each file of a commit, and its `blob`, which is equal for equal texts. */
export function filesOf(commit) {
  const lines = git("ls-tree", "-r", commit).matchAll(/^\d+ blob (\w+)\t(.*)$/gm);
  return [...lines].map(([, blob, path]) => ({ blob, path }));
}

/** Writes a tar file with the files of a commit whose paths `isWanted` accepts. */
export function archiveOf(commit, isWanted, file) {
  const paths = filesOf(commit)
    .map(({ path }) => path)
    .filter(isWanted);
  git("-c", "tar.tar.xz.command=xz", "archive", "--output", file, commit, ...paths);
  return file;
}

/** Unpacks a tar file, and returns the paths in it. */
export function unpack(file, folder) {
  execFileSync("tar", ["-xf", file, "-C", folder]);
  return execFileSync("tar", ["-tf", file], { encoding: "utf8" }).split("\n");
}
