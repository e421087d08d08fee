import { spawnSync } from "node:child_process";
import {
  appendFileSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";

const FILE = ".gitignore";
const HEADING = "# This folder contains secret keys of Destiny.";
const PUBLIC_FILES = ["client.json", "genesis.json", "member.json", "signer-card.json", "*.card.json"];

/** Makes git ignore all of a new folder with keys, except its public descriptions. */
export function ignoreFolder(folder: string): void {
  const lines = [HEADING, "*", ...PUBLIC_FILES.map((name) => `!/${name}`)];
  writeFileSync(join(folder, FILE), `${lines.join("\n")}\n`);
}

/** Deletes the file of {@link ignoreFolder} if `rm -r FOLDER/*` has left it, so that the folder is empty. */
export function dropLeftIgnoreFile(folder: string): void {
  const path = join(folder, FILE);
  if (!existsSync(path) || readdirSync(folder).some((name) => name !== FILE && name !== "lost+found")) return;
  if (readFileSync(path, "utf8").startsWith(HEADING)) rmSync(path);
}

/** If a file is in a repository and git would add it, lists the file in the `.gitignore` beside it, or warns. */
export function ignoreFile(path: string): void {
  const [cwd, name] = [dirname(path), basename(path)];
  // The status is 0 for an ignored file, 128 outside a repository, and null without git.
  if (spawnSync("git", ["check-ignore", "--quiet", "--no-index", `./${name}`], { cwd }).status !== 1) return;
  const list = join(cwd, FILE);
  try {
    appendLine(list, `/${name.replaceAll(/[\\*?[ ]/g, "\\$&")}`);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const cause = code === "ELOOP" ? "is a link" : `cannot be changed (${code})`;
    process.stderr.write(`warning: ${list} ${cause}: keep ${path} out of git yourself\n`);
  }
}

/** Follows no link: git does not read a linked list, and a cloned link can lead to any file. */
function appendLine(list: string, line: string): void {
  const file = openSync(
    list,
    constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW,
  );
  try {
    appendFileSync(file, `${/[^\n]$/.test(readFileSync(file, "utf8")) ? "\n" : ""}${line}\n`);
  } finally {
    closeSync(file);
  }
}
