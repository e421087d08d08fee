import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect } from "destiny";
import { afterAll, expect, onTestFinished } from "vitest";
import { destiny } from "../command.ts";
import { run } from "../shell.ts";
import { CURRENT } from "./released-builds.ts";

// What released versions wrote: tests/released/README.md.

const HANG_MILLIS = 150_000;

/** The keys that a load has written into each sample of the key-value store. */
export const LOAD_KEYS: readonly string[] = Array.from({ length: 2_000 }, (_, i) => `load-${i}`);

const folder = mkdtempSync(join(tmpdir(), "destiny-released-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
// The digests of the samples' programs cover this version of Zod.
symlinkSync(join(CURRENT, "node_modules/zod-4.6"), join(folder, "node_modules/zod"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The folder with the samples of a version, in which `destiny` and `zod` can be imported. */
export async function samplesOf(version: string): Promise<string> {
  const samples = join(folder, version);
  if (!existsSync(samples)) {
    mkdirSync(samples);
    await run(samples, "tar", "-xf", join(CURRENT, "tests/released", `${version}.tar.xz`));
  }
  return samples;
}

/** The samples of a version that has a `contents.json`, and functions that take names in their folder. */
export async function releaseOf(version: string) {
  const folder = await samplesOf(version);
  const at = (name: string): string => join(folder, name);
  const read = (name: string) => JSON.parse(readFileSync(at(name), "utf8"));
  async function connectAs(directory: string, key: string): Promise<Connection> {
    const db = await connect(directory, { key: at(key), timeoutMillis: HANG_MILLIS });
    onTestFinished(() => db.close());
    return db;
  }
  return { version, folder, at, read, connectAs, contents: read("contents.json") };
}

/** Runs `destiny`, expects success, and returns its output. */
export async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

/** The options that name the service of a sample. */
export const programOf = (service?: string): string[] =>
  service === undefined ? [] : ["--program", service];

/** Starts all replicas of a sample, and stops them after `use`. No replica may end by itself. */
export async function withCluster(
  directory: string,
  service: string | undefined,
  use: () => Promise<void>,
): Promise<void> {
  const lost: number[] = [];
  const cluster = new LocalCluster(directory, { service, onLost: ({ id }) => lost.push(id) });
  try {
    await cluster.start();
    await use();
  } finally {
    await cluster.stop();
  }
  expect(lost).toEqual([]);
}
