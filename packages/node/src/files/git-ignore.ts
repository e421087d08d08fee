import { spawnSync } from "node:child_process";
import {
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
import { appendLines } from "@destiny/system/files/saved-text";

const FILE = ".gitignore";
const HEADING = "# This folder contains secret keys of Destiny.";
const KEY_COMMENT = "# A secret key of Destiny";
const ONLY_KEYS = new RegExp(`^(${KEY_COMMENT}\n/.*\n)+$`);
const PUBLIC_FILES = ["client.json", "genesis.json", "member.json", "signer-card.json", "*.card.json"];
const FOLDER_LIST = [HEADING, "*", ...PUBLIC_FILES.map((name) => `!/${name}`), ""].join("\n");

/** Makes git ignore all of a new folder with keys, except its public descriptions. */
export function ignoreFolder(folder: string): void {
  writeFileSync(join(folder, FILE), FOLDER_LIST);
}

/** Makes git ignore all of a cluster's folder that the user has not named, and so will not commit. */
export function ignoreWholeFolder(folder: string): void {
  writeFileSync(join(folder, FILE), `${HEADING}\n*\n`);
}

/** Deletes a list that this module has made if `rm -r FOLDER/*` has left it, so that the folder is empty. */
export function dropLeftIgnoreFile(folder: string): void {
  const path = join(folder, FILE);
  if (!existsSync(path) || readdirSync(folder).some((name) => name !== FILE && name !== "lost+found")) return;
  const text = readFileSync(path, "utf8");
  if (text.startsWith(HEADING) || ONLY_KEYS.test(text)) rmSync(path);
}

/**
 * Lists a key's file in the `.gitignore` beside it, or warns, unless git ignores the file already. A folder
 * outside any repository gets the entry too, because it may become part of one.
 */
export function ignoreFile(path: string): void {
  const cwd = dirname(path);
  const name = basename(path);
  // The status is 0 for an ignored file, 128 outside a repository, and null without git.
  if (spawnSync("git", ["check-ignore", "--quiet", "--no-index", `./${name}`], { cwd }).status === 0) return;
  const list = join(cwd, FILE);
  try {
    appendLine(list, `/${name.replaceAll(/[\\*?[ ]/g, "\\$&")}`);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const cause = code === "ELOOP" ? "is a link" : `cannot be changed (${code ?? "it is not UTF-8"})`;
    process.stderr.write(`warning: ${list} ${cause}: keep ${path} out of git yourself\n`);
  }
}

/** Follows no link: git does not read a linked list, and a cloned link can lead to any file. */
function appendLine(list: string, line: string): void {
  const file = openSync(list, constants.O_RDONLY | constants.O_CREAT | constants.O_NOFOLLOW);
  let text: string;
  try {
    text = new TextDecoder().decode(readFileSync(file)).replaceAll("\r\n", "\n");
  } finally {
    closeSync(file);
  }
  const lines = text.split("\n");
  const isListed = lines.lastIndexOf(line) > lines.findLastIndex((each) => each.startsWith("!"));
  if (isListed || text === FOLDER_LIST) return;
  appendLines(list, `${KEY_COMMENT}\n${line}\n`, { flags: constants.O_NOFOLLOW });
}
