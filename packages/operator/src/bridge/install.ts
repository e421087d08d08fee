import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { renameDurably } from "@destiny/system/files/replace-file";

/**
 * Installs a packed release into the user's cache, unless it is there, and returns the folder of its project.
 * Throws {@link ConfigurationError}.
 */
export async function installPacked(file: string, log: (line: string) => void): Promise<string> {
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const project = join(cache, "destiny", "bridges", hash("sha256", readFileSync(file)).slice(0, 32));
  if (existsSync(project)) return project;

  log(`installing ${file} into ${project}`);
  try {
    await installInto(project, resolve(file));
    return project;
  } catch (error) {
    // Another command may have installed the same file meanwhile.
    if (existsSync(project)) return project;
    throw new ConfigurationError(
      `${file} cannot be installed (${errorText(error).trim()}): install it with npm into a folder of its own, and give that folder to --bridge`,
    );
  }
}

async function installInto(project: string, file: string): Promise<void> {
  mkdirSync(dirname(project), { recursive: true });
  const draft = mkdtempSync(`${project}-`);
  try {
    writeFileSync(join(draft, "package.json"), '{ "private": true }\n');
    const flags = ["--prefix", draft, "--prefer-offline", "--no-audit", "--no-fund", "--loglevel=error"];
    await promisify(execFile)("npm", ["install", ...flags, file], { cwd: draft });
    renameDurably(draft, project);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}
