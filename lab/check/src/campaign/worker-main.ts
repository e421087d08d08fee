import type { Finding } from "../run/run.ts";
import type { Tally } from "../run/tally.ts";
import { playNamed } from "./play-named.ts";
import type { NamedSubject } from "./subject.ts";

// A process of a campaign: plays one seed after the other.
process.on("message", (work: ToWorker) => void play(work));
process.on("disconnect", () => process.exit());

async function play({ seed, ...named }: ToWorker): Promise<void> {
  const { finding, tally } = await playNamed(named, seed);
  const result: PlayedSeed = { seed, finding, tally: { counts: tally.counts, faults: tally.faults } };
  process.send?.(result);
}

/** The parent's request that a worker run one seed. */
export interface ToWorker extends NamedSubject {
  readonly seed: number;
}

/** A seed that was played. */
export interface PlayedSeed {
  readonly seed: number;
  readonly finding: Finding | null;
  readonly tally: Pick<Tally, "counts" | "faults">;
}
