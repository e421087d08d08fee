import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, type TestContext } from "vitest";
import { CURRENT } from "./released-builds.ts";
import { run } from "./shell.ts";

// Clusters that released versions wrote. The archives are too large for the repository. The clusters listen on the ports in their genesis
// files, from 21400 to 21811.

const SAMPLES = process.env["DESTINY_RELEASED_DATA"] ?? join(CURRENT, "../shared/released");

/** The keys that a load has written into each sample of the key-value store. */
export const LOAD_KEYS: readonly string[] = Array.from({ length: 2_000 }, (_, i) => `load-${i}`);

const folder = mkdtempSync(join(tmpdir(), "destiny-released-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The folder with the samples of a commit, in which `destiny` can be imported. Skips the test if the archive is absent. */
export async function samplesOf(commit: string, { skip }: TestContext): Promise<string> {
  const archive = join(SAMPLES, commit, "data.tar.xz");
  if (!existsSync(archive))
    skip(`${archive} is absent: set DESTINY_RELEASED_DATA to the folder of the samples`);
  const samples = join(folder, commit);
  if (!existsSync(samples)) {
    mkdirSync(samples);
    await run(samples, "tar", "-xf", archive);
  }
  return samples;
}
