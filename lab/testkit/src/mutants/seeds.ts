import { readFileSync } from "node:fs";
import { type NamedSubject, variantOf } from "@destiny/check/campaign/subject";
import { replaceFile } from "@destiny/system/files/replace-file";
import { ROOT } from "./patch.ts";
import type { PlantedBug } from "./planted-bug.ts";

const FILE = `${ROOT}lab/testkit/src/mutants/seeds.json`;

/** The seed that notices each bug without a test, by the bug's id. CI plays these seeds on the healthy sources. */
export function recordedSeeds(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(FILE, "utf8"));
}

/** Records the seed that notices a bug. */
export function recordSeed(id: string, seed: number): void {
  replaceFile(FILE, `${JSON.stringify({ ...recordedSeeds(), [id]: seed }, null, 2)}\n`);
}

/** What the random simulation runs to notice a bug. */
export function simulationOf(bug: PlantedBug): NamedSubject {
  return { protocol: bug.protocol, n: bug.replicas, slow: 0, ...variantOf(bug) };
}
