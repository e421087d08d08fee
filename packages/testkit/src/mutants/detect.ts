import { editsOf, type PlantedBug } from "./planted-bug.ts";
import type { PlayedSeed } from "./play-seeds.ts";
import { playSeeds, runUnitTest } from "./run-patched.ts";

/** What came of looking for a bug. */
export interface Finding {
  readonly bug: PlantedBug;
  /** What noticed it, in a few words; null if nothing did. */
  readonly noticed: string | null;
  /** Seeds that it took, the last one included; null if a unit test was to notice it. */
  readonly seeds: number | null;
  readonly seconds: number;
}

export interface DetectOptions {
  readonly seedsMax: number;
  /** Told of every seed that was played with the bug. */
  readonly played: (played: PlayedSeed) => void;
  /** Told of a seed that the healthy product does not pass either. */
  readonly sick: (seed: number) => void;
}

/** What noticed something in the healthy sources, by what was run: a test or a seed serves several bugs. */
const controls = new Map<string, Promise<string | null>>();

/**
 * Plants the bug in a process of its own, and looks whether what has to notice it does. The same run of the healthy sources
 * must notice nothing, or it says nothing of the bug: a seed that does is left out, a test that does throws.
 */
export async function detect(bug: PlantedBug, options: DetectOptions): Promise<Finding> {
  const begin = performance.now();
  const found = bug.test === undefined ? await simulate(bug, options) : await runTest(bug, bug.test);
  return { bug, ...found, seconds: (performance.now() - begin) / 1000 };
}

type Found = Pick<Finding, "noticed" | "seeds">;

async function simulate(bug: PlantedBug, { seedsMax, played, sick }: DetectOptions): Promise<Found> {
  for (let first = 1; first <= seedsMax; ) {
    const { seed, noticed } = await playSeeds(editsOf(bug), bug, { first, last: seedsMax }, played);
    if (noticed === null) break;
    const seeds = { first: seed, last: seed };
    const healthy = await control([bug.protocol, bug.replicas, seed], async () => {
      return (await playSeeds([], bug, seeds)).noticed;
    });
    if (healthy === null) return { noticed, seeds: seed };
    sick(seed);
    first = seed + 1;
  }
  return { noticed: null, seeds: seedsMax };
}

async function runTest(bug: PlantedBug, test: NonNullable<PlantedBug["test"]>): Promise<Found> {
  const noticed = await runUnitTest(editsOf(bug), test);
  const healthy = noticed === null ? null : await control(test, () => runUnitTest([], test));
  if (healthy !== null) throw new Error(`the healthy sources fail too: ${healthy}`);
  return { noticed, seeds: null };
}

function control(what: readonly unknown[], run: () => Promise<string | null>): Promise<string | null> {
  const key = JSON.stringify(what);
  const known = controls.get(key) ?? run();
  controls.set(key, known);
  return known;
}
