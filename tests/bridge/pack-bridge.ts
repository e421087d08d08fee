import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { BridgeRelease } from "@destiny/operator/bridge/releases";
import { create, extract } from "tar";
import { releasedBuild } from "../support/releases/released-builds.ts";
import { lockDependencies } from "./locked-dependencies.ts";

/** The module of a release with which its `destiny create` packs that release. */
const PACKER = "packages/cli/dist/create/pack-own-copy.js";

/** Builds a bridge from the git history, and packs it with the dependencies of its lock file. */
export async function packBridge({ commit, node }: BridgeRelease, file: string): Promise<void> {
  const checkout = await releasedBuild(commit);
  using stage = mkdtempDisposableSync(join(tmpdir(), "destiny-bridge-"));
  const unlocked = join(stage.path, "unlocked.tgz");
  const { packOwnCopy } = await import(pathToFileURL(join(checkout, PACKER)).href);
  await packOwnCopy(unlocked, new AbortController().signal);
  await extract({ file: unlocked, cwd: stage.path });

  const { bundledFolders, fields } = lockDependencies(readJson(join(checkout, "package-lock.json")).packages);
  for (const folder of bundledFolders)
    cpSync(join(checkout, folder), join(stage.path, "package", folder), {
      recursive: true,
      dereference: true,
    });
  const path = join(stage.path, "package/package.json");
  const manifest = { ...readJson(path), ...fields, gitHead: commit, testedWithNode: node };
  writeFileSync(path, `${JSON.stringify(manifest, undefined, 2)}\n`);
  await create({ file, cwd: stage.path, gzip: true, portable: true, mtime: new Date("2000-01-01") }, [
    "package",
  ]);
}

function readJson(path: string) {
  return JSON.parse(readFileSync(path, "utf8"));
}
