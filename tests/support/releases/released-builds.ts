import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { present } from "@destiny/core/kernel/invariant";
import { bridgesFrom } from "@destiny/operator/bridge/releases";
import { run, runNpm } from "../shell.ts";
import { until } from "../until.ts";

const BUILD_MILLIS_MAX = 900_000;

/** This checkout. */
export const CURRENT: string = fileURLToPath(new URL("../../..", import.meta.url));

/** The released versions and their commits. */
export const RELEASES = [
  { version: "0.1.0", commit: "8165f3d" },
  { version: "0.2.0", commit: "ae591cd" },
  { version: "0.3.0", commit: "b55b126" },
  { version: "0.4.0", commit: "140c7c1" },
  { version: "0.5.0", commit: "87bb41d" },
  { version: "0.6.0", commit: "f5a7fcf" },
  { version: "0.7.0", commit: "5094fa0" },
  { version: "0.8.0", commit: "168788f" },
  { version: "0.9.0", commit: "8fb6a43" },
] as const;

/** The newest released version. */
export const LAST_RELEASE = RELEASES.at(-1) ?? RELEASES[0];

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
  mkdirSync(dirname(checkout), { recursive: true });
  // The files of one run share their temporary folder, and wait for each other. Another run may build at the same time.
  const lock = join(tmpdir(), `building-${commit}`);
  await until(
    `another test has built ${commit}`,
    () => mkdirSync(lock, { recursive: true }) !== undefined,
    BUILD_MILLIS_MAX,
  );
  const draft = mkdtempSync(`${checkout}-`);
  try {
    if (!existsSync(complete)) await build(commit, draft);
    if (existsSync(complete)) return checkout;
    rmSync(checkout, { recursive: true, force: true });
    renameSync(draft, checkout);
    return checkout;
  } finally {
    for (const folder of [lock, draft]) rmSync(folder, { recursive: true, force: true });
  }
}

/** A built checkout of the newest bridge, which `--bridge` takes. */
export function bridgeBuild(): Promise<string> {
  return releasedBuild(present(bridgesFrom(0).at(-1), "a bridge").commit);
}

/** The tests need only the JavaScript of a release. From 0.6.0 on, `tsc` does not write that. */
function omitTypeCheck(manifest: string): void {
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/(?<="build": ")[^&"]*tsc -b && /, ""));
}

/** A release's installation keeps this addon if its stamp has the digest of the release's sources, and else compiles its own. */
function offerAddon(folder: string): void {
  const files = ["Release/destiny_bls.node", "stamp"].map((name) => `packages/crypto/native/build/${name}`);
  if (files.every((file) => existsSync(join(CURRENT, file))))
    for (const file of files) cpSync(join(CURRENT, file), join(folder, file));
}

async function build(commit: string, folder: string): Promise<void> {
  await run(CURRENT, "git", "cat-file", "-e", commit).catch((cause) => {
    const advice = "run git fetch --unshallow, or name a folder with its build in DESTINY_RELEASED_BUILDS";
    throw new Error(`the git history lacks the released commit ${commit}: ${advice}`, { cause });
  });
  await run(CURRENT, "git", "archive", "--output", join(folder, "sources.tar"), commit);
  await run(folder, "tar", "-xf", "sources.tar");
  offerAddon(folder);
  await runNpm(folder, "ci", "--include=dev");
  if (!RELEASES.some((each) => each.commit === commit && each.version < "0.6.0"))
    omitTypeCheck(join(folder, "package.json"));
  await run(folder, "npm", "run", "build");
  writeFileSync(join(folder, ".built"), "");
}
