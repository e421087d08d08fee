import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { afterAll, expect } from "vitest";
import { CURRENT } from "./released-builds.ts";
import { run } from "./shell.ts";

// What released versions wrote: tests/released/README.md.

/** The keys that a load has written into each sample of the key-value store. */
export const LOAD_KEYS: readonly string[] = Array.from({ length: 2_000 }, (_, i) => `load-${i}`);

const folder = mkdtempSync(join(tmpdir(), "destiny-released-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The folder with the samples of a version, in which `destiny` can be imported. */
export async function samplesOf(version: string): Promise<string> {
  const samples = join(folder, version);
  if (!existsSync(samples)) {
    mkdirSync(samples);
    await run(samples, "tar", "-xf", join(CURRENT, "tests/released", `${version}.tar.xz`));
  }
  return samples;
}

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
