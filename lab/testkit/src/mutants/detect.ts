import { runCampaign, type Seeds } from "@destiny/check/campaign/campaign";
import type { Finding as OracleFinding } from "@destiny/check/run/run";
import { SILENCE_MILLIS, withPatch } from "./patch.ts";
import { type Edit, editsOf, type PlantedBug } from "./planted-bug.ts";
import { simulationOf } from "./seeds.ts";
import type { TestRunner } from "./test-runner.ts";
import { assertHealthy, failureIn, type TestRun } from "./verdict.ts";

/** What came of looking for a bug. */
export interface Finding {
  readonly bug: PlantedBug;
  /** What noticed it, in a few words; null if nothing did. */
  readonly noticed: string | null;
  /** The seed that noticed it, or the last one tried; null if a unit test was to notice it. */
  readonly seed: number | null;
  readonly seconds: number;
}

export interface DetectOptions {
  readonly runner: TestRunner;
  /** All bugs of this run: the healthy sources run the tests of one file together. */
  readonly bugs: readonly PlantedBug[];
  /** The seeds from 1 to this one are searched if the recorded seed does not notice the bug. */
  readonly seedsMax: number;
  /** The seed that CI plays for the bug, which is tried first. */
  readonly recordedSeed: number | undefined;
  /** Told of every seed that was played with the bug. */
  readonly played: (seed: number) => void;
  /** Told of a seed that the healthy product does not pass either. */
  readonly sick: (seed: number) => void;
}

/** Runs of the healthy sources: a test file or a seed serves several bugs. */
const healthyFiles = new Map<string, Promise<TestRun>>();
const healthySeeds = new Map<string, Promise<Objection | null>>();

/**
 * Plants the bug in a process of its own, and looks whether what has to notice it does. The same run of the healthy sources
 * must notice nothing, or it says nothing of the bug: a seed that does is left out, a test that does throws.
 */
export async function detect(bug: PlantedBug, options: DetectOptions): Promise<Finding> {
  const begin = performance.now();
  const found = await (bug.test === undefined ? simulate(bug, options) : runTest(bug, bug.test, options));
  return { bug, ...found, seconds: (performance.now() - begin) / 1000 };
}

type Found = Pick<Finding, "noticed" | "seed">;

async function simulate(bug: PlantedBug, options: DetectOptions): Promise<Found> {
  const { seedsMax, recordedSeed } = options;
  const again = recordedSeed === undefined ? null : await search(bug, recordedSeed, recordedSeed, options);
  const last = seedsMax === 0 ? (recordedSeed ?? null) : seedsMax;
  return again ?? (await search(bug, 1, seedsMax, options)) ?? { noticed: null, seed: last };
}

/** The first seed of a range that fails with the bug and passes without it. */
async function search(
  bug: PlantedBug,
  from: number,
  last: number,
  options: DetectOptions,
): Promise<Found | null> {
  for (let first = from; first <= last;) {
    const objection = await firstObjection(editsOf(bug), bug, { first, last }, options.played);
    if (objection === null) break;
    const { seed } = objection;
    const key = JSON.stringify([simulationOf(bug), seed]);
    const byAnyOracle = { ...bug, oracle: undefined };
    const healthy = await shared(healthySeeds, key, () =>
      firstObjection([], byAnyOracle, { first: seed, last: seed }),
    );
    if (healthy === null) return objection;
    options.sick(seed);
    first = seed + 1;
  }
  return null;
}

async function runTest(
  bug: PlantedBug,
  [file, name]: NonNullable<PlantedBug["test"]>,
  { runner, bugs }: DetectOptions,
): Promise<Found> {
  const noticed = failureIn(await runner.run(editsOf(bug), file, [name]));
  if (noticed !== null) {
    const names = bugs.flatMap(({ test }) => (test?.[0] === file ? [test[1]] : []));
    assertHealthy(await shared(healthyFiles, file, () => runner.run([], file, names)), name);
  }
  return { noticed, seed: null };
}

function shared<T>(runs: Map<string, Promise<T>>, key: string, run: () => Promise<T>): Promise<T> {
  const known = runs.get(key) ?? run();
  runs.set(key, known);
  return known;
}

/** The seed at which an oracle objected, and what the oracle said. */
interface Objection {
  readonly seed: number;
  readonly noticed: string;
}

/**
 * Runs the checker's campaign on patched sources until the bug's oracle objects, or any oracle if the bug names none. Returns null
 * if no seed shows an objection. Throws if the process fails or hangs.
 */
function firstObjection(
  edits: readonly Edit[],
  bug: PlantedBug,
  seeds: Seeds,
  played: (seed: number) => void = () => undefined,
): Promise<Objection | null> {
  const { oracle = "" } = bug;
  const stopsAt = (finding: OracleFinding): boolean => finding.oracle.startsWith(oracle);
  return withPatch(edits, async (env) => {
    const hang = new AbortController();
    const watchdog = setTimeout(() => hang.abort(new Error("a seed did not end in time")), SILENCE_MILLIS);
    const onSeed = (done: number): void => {
      watchdog.refresh();
      played(seeds.first + done - 1);
    };
    const subject = simulationOf(bug);
    const campaign = runCampaign({ ...subject, seeds, jobs: 1, signal: hang.signal, onSeed, stopsAt, env });
    const { failures } = await campaign.finally(() => clearTimeout(watchdog));
    const last = failures.at(-1);
    if (!last?.finding || !stopsAt(last.finding)) return null;
    return { seed: last.seed, noticed: `${last.finding.oracle}: ${last.finding.message}` };
  });
}
