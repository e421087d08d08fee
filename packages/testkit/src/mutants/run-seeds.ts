import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { ROOT, SILENCE_MILLIS, withPatch } from "./patch.ts";
import type { Edit, PlantedBug } from "./planted-bug.ts";
import type { PlayedSeed } from "./play-seeds.ts";

const PLAYER = [
  ...["--conditions=source", "--import", `${ROOT}tools/typescript-sources.mjs`],
  `${ROOT}packages/testkit/src/mutants/play-seeds.ts`,
];

/**
 * Plays seeds of the random simulation on patched sources, in a process of its own, and tells of each. Gives the last one: it is
 * where something was noticed, if anything was. Throws if the process fails or hangs.
 */
export function runSeeds(
  edits: readonly Edit[],
  bug: Pick<PlantedBug, "protocol" | "replicas" | "applications" | "changes" | "oracle">,
  seeds: { readonly first: number; readonly last: number },
  tell: (played: PlayedSeed) => void = () => undefined,
): Promise<PlayedSeed> {
  const { protocol, replicas, applications = false, changes = false, oracle = "" } = bug;
  return withPatch(edits, async (env) => {
    const args = [
      ...PLAYER,
      protocol,
      `${applications}`,
      `${changes}`,
      oracle,
      `${replicas}`,
      `${seeds.first}`,
      `${seeds.last}`,
    ];
    const child = spawn(process.execPath, args, { cwd: ROOT, env: { ...process.env, ...env } });
    const errors = text(child.stderr);
    let last: PlayedSeed = { seed: seeds.first - 1, noticed: null };
    const watchdog = setTimeout(() => child.kill("SIGKILL"), SILENCE_MILLIS);
    createInterface({ input: child.stdout }).on("line", (line) => {
      watchdog.refresh();
      last = JSON.parse(line) as PlayedSeed;
      tell(last);
    });
    const [code, signal] = await once(child, "close");
    clearTimeout(watchdog);
    if (last.noticed !== null || last.seed === seeds.last) return last;
    const end = child.killed ? "did not end in time" : `ended with ${signal ?? code}`;
    throw new Error(`seed ${last.seed + 1} ${end}: ${(await errors).slice(-2_000)}`);
  });
}
