import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { downloadEnvironment } from "./download-environment.ts";

/** An early release of the oldest supported Node. Its built-ins differ from those of later releases. */
export const EARLY_NODE = "26.1.0";

/** The program of a version of Node. It is installed once into ~/.cache/destiny, by micromamba or else by npm. */
export async function installedNode(version: string): Promise<string> {
  const folder = join(homedir(), `.cache/destiny/node-${version}`);
  const name = `node-${process.platform}-${process.arch}`;
  const hasMicromamba = spawnSync("micromamba", ["--version"]).status === 0;
  const prefix = hasMicromamba ? join(folder, "conda") : join(folder, "node_modules", name);
  const node = join(prefix, "bin/node");
  if (existsSync(node)) return node;
  mkdirSync(folder, { recursive: true });
  const run = promisify(execFile);
  if (hasMicromamba)
    await run("micromamba", ["create", "-y", "-p", prefix, "-c", "conda-forge", `nodejs=${version}`]);
  else
    await run("npm", ["install", "--prefix", folder, `${name}@${version}`], { env: downloadEnvironment() });
  return node;
}
