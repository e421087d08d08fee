import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import type { CodeVersion } from "./record.ts";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));

/** What the outcome of a run follows from. */
const DEPENDED_ON = [
  "packages/core/src",
  "packages/crypto/src",
  "lab/simulator/src",
  "packages/system/src/wan",
  "packages/system/data",
  "lab/experiments/data/profiles",
  ...["load", "measure", "profiles", "run"].map((folder) => `lab/experiments/src/${folder}`),
];

/** The same in an installed package, whose code is all in chunks. */
const INSTALLED = ["lib/core/dist/chunks", "lib/system/data", "lib/experiments/data/profiles"];

const SHORT_HASH = 16;

/** The version of the code that runs are made with now, or of these paths of the repository. */
export function codeVersion(paths: readonly string[] = DEPENDED_ON): CodeVersion {
  // The installed package has the built code only, and a repository around it is its user's.
  if (!existsSync(join(ROOT, "packages/core/src"))) {
    return { commit: "an installed package", sources: sourcesHash(ROOT, INSTALLED) };
  }
  return { commit: lastCommitOf(paths), sources: sourcesHash(ROOT, paths) };
}

/** Hash of these files, and of all in these folders that are no tests: names and contents. */
export function sourcesHash(root: string, folders: readonly string[]): string {
  const hash = createHash("sha256");
  for (const folder of folders) {
    for (const file of filesUnder(join(root, folder))) {
      const content = readFileSync(file);
      hash.update(`${relative(root, file)}\0${content.length}\0`).update(content);
    }
  }
  return hash.digest("hex").slice(0, SHORT_HASH);
}

function filesUnder(folder: string): string[] {
  if (statSync(folder).isFile()) return [folder];
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && !/\.(test|bench)\.ts$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/**
 * The last commit that changed these files or folders of the repository, tests aside. All pieces of one
 * experiment thus name one commit, even if records are committed between the pieces.
 */
export function lastCommitOf(folders: readonly string[]): string {
  const paths = ["--", ...folders, ":!*.test.ts", ":!*.bench.ts"];
  try {
    const changes = git("status", "--porcelain", ...paths);
    const last = git("log", "-1", "--format=%h", "--abbrev=12", ...paths);
    return last === "" ? "unknown" : last + (changes === "" ? "" : "+changes");
  } catch {
    return "unknown";
  }
}

function git(...args: string[]): string {
  return execFileSync("git", args, {
    cwd: ROOT,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
  }).trim();
}
