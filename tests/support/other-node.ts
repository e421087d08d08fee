import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { downloadEnvironment } from "./download-environment.ts";

/** The program of a major version of Node. It is installed once into ~/.cache/destiny, by micromamba or else by npm. */
export async function installedNode(major: number): Promise<string> {
  const folder = join(homedir(), `.cache/destiny/node-${major}`);
  const name = `node-${process.platform}-${process.arch}`;
  const hasMicromamba = spawnSync("micromamba", ["--version"]).status === 0;
  const prefix = hasMicromamba ? join(folder, "conda") : join(folder, "node_modules", name);
  const node = join(prefix, "bin/node");
  if (existsSync(node)) return node;
  mkdirSync(folder, { recursive: true });
  const run = promisify(execFile);
  if (hasMicromamba)
    await run("micromamba", ["create", "-y", "-p", prefix, "-c", "conda-forge", `nodejs=${major}`]);
  else await run("npm", ["install", "--prefix", folder, `${name}@${major}`], { env: downloadEnvironment() });
  return node;
}
