import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "./shell.ts";

/** This checkout. */
export const CURRENT: string = fileURLToPath(new URL("../..", import.meta.url));

/** The released versions and their commits. */
export const RELEASES = [
  { version: "0.1.0", commit: "8165f3d" },
  { version: "0.2.0", commit: "ae591cd" },
  { version: "0.3.0", commit: "b55b126" },
  { version: "0.4.0", commit: "140c7c1" },
  { version: "0.5.0", commit: "87bb41d" },
  { version: "0.6.0", commit: "f5a7fcf" },
] as const;

/**
 * A built checkout of a released commit. DESTINY_RELEASED_BUILDS may name a folder that has one under the name of each commit.
 * Otherwise the commit is built from the git history, once for each version of Node, into ~/.cache/destiny.
 */
export async function releasedBuild(commit: string): Promise<string> {
  const given = process.env["DESTINY_RELEASED_BUILDS"];
  if (given) return join(given, commit);

  const checkout = join(homedir(), ".cache/destiny/released", `${commit}-node-${process.versions.modules}`);
  const complete = join(checkout, ".built");
  if (existsSync(complete)) return checkout;
  rmSync(checkout, { recursive: true, force: true });
  mkdirSync(checkout, { recursive: true });
  await run(CURRENT, "git", "archive", "--output", join(checkout, "sources.tar"), commit);
  await run(checkout, "tar", "-xf", "sources.tar");
  await run(checkout, "npm", "ci", "--include=dev", "--no-audit", "--no-fund");
  await run(checkout, "npm", "run", "build");
  writeFileSync(complete, "");
  return checkout;
}
