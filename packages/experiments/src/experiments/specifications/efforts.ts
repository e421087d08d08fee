import { type Effort, PAPER_SIZES, SECOND } from "../specification.ts";

// Loads and virtual time for each protocol and setting; the first entry that fits counts. A sweep begins near the load at which
// machines become busy, and a warm-up is longer than a request takes there.

/** Requests under way for each region, where all replicas take commands: steps of about √2. */
const LOADS = [7, 10, 14, 20, 30, 42, 60, 84];
/** The same with one primary. */
const SINGLE_LOADS = [1, 2, 4, 8, 16, 32, 64];
/** A resource that is so busy takes no more. */
const SATURATION = 0.97;

/** Their votes go from all to all, so throughput falls with the number of replicas. */
const VOTING = ["dqpbft", "dqhybster"];
/** Their requests take longer, so more have to be under way. */
const SLOWER = ["dqsbft", "prime"];
/** They agree on empty batches where a replica has no commands: their machines are busy at any load. */
const FILLING = ["rcc", "rcc-sbft", "mirbft-static", "dispel"];
const SINGLE = { families: ["single-primary"] } as const;

type Runs = Pick<Effort, "warmUp" | "measured" | "seeds" | "steps">;

/** Exactly these loads. Seconds of virtual time. */
function at(loads: readonly number[], warmUp: number, measured: number): Runs {
  const steps = { loads, gain: 0.02 };
  return { warmUp: warmUp * SECOND, measured: measured * SECOND, seeds: [1], steps };
}

/** From this load on, until a resource is saturated. */
function from(first: number, warmUp: number, measured: number, loads = LOADS): Runs {
  const runs = at(
    loads.filter((load) => load >= first),
    warmUp,
    measured,
  );
  return { ...runs, steps: { ...runs.steps, saturation: SATURATION } };
}

/**
 * A replica of Chained HotStuff proposes in one block of N, and there are nine blocks a second. With fewer requests under way than
 * replicas, most blocks are empty; with more, they wait for another round.
 */
function chained(shareUp: number, secondsPerLeader: number): readonly Effort[] {
  return PAPER_SIZES.map((replicasMax) => {
    const runs = at(
      [Math.ceil((replicasMax * shareUp) / 10)],
      10 + Math.ceil(replicasMax * secondsPerLeader),
      30,
    );
    return { protocols: ["chained-hotstuff"], replicasMax, ...runs };
  });
}
const CHAINED = chained(1, 0.2);

/** Figure 7 beside batches of 200: smaller ones first, then larger ones. */
const SMALL_BATCHES: readonly Effort[] = [
  { ...SINGLE, batchMax: 10, replicasMax: 97, ...from(8, 1, 1, SINGLE_LOADS) },
  { ...SINGLE, batchMax: 100, replicasMax: 97, ...from(4, 1.5, 3, SINGLE_LOADS) },
  { protocols: VOTING, batchMax: 100, replicasMax: 97, ...from(30, 0.8, 1) },
  { protocols: ["destiny"], batchMax: 100, replicasMax: 97, ...from(42, 1, 1) },
  { batchMax: 100, replicasMax: 97, ...at([60], 1.5, 1) },
];
const LARGE_BATCHES: readonly Effort[] = [
  { protocols: FILLING, batchMax: 400, replicasMax: 97, ...at([60], 2, 2) },
  { protocols: FILLING, replicasMax: 97, ...at([40], 3, 3) },
  { protocols: VOTING, replicasMax: 97, ...from(14, 1.5, 2) },
  { batchMax: 400, protocols: SLOWER, replicasMax: 97, ...from(42, 2, 2) },
  { replicasMax: 97, ...from(20, 2, 2) },
];

/** Where all replicas take commands, in batches of 200. */
const USUAL_BATCHES: readonly Effort[] = [
  { protocols: FILLING, replicasMax: 49, ...at([30, 60], 1.5, 1.5) },
  { protocols: ["dispel"], replicasMax: 301, ...at([60], 1.2, 1) },
  { protocols: ["rcc-sbft"], replicasMax: 97, ...at([60], 4, 2) },
  { protocols: FILLING, replicasMax: 97, ...at([60], 1.5, 1.5) },
  { protocols: FILLING, replicasMax: 193, ...at([60], 4, 2) },
  { protocols: FILLING, replicasMax: 301, ...at([60], 5.5, 2.5) },
  { protocols: VOTING, replicasMax: 19, ...from(20, 1, 2), seeds: [1, 2, 3] },
  { protocols: VOTING, replicasMax: 97, ...from(14, 1, 1.5) },
  { protocols: VOTING, replicasMax: 301, ...from(14, 0.8, 1) },
  { protocols: SLOWER, replicasMax: 97, ...from(42, 1.5, 1.5) },
  { protocols: SLOWER, replicasMax: 301, ...at([60], 1.5, 1) },
  { replicasMax: 19, ...from(30, 1, 2), seeds: [1, 2, 3] },
  { replicasMax: 97, ...from(30, 1, 1.5) },
  { replicasMax: 301, ...from(42, 1, 1) },
];

/** Figures 7 and 8. */
export const EFFORTS: readonly Effort[] = [
  ...CHAINED,
  ...SMALL_BATCHES,
  { ...SINGLE, replicasMax: 301, ...from(1, 2, 4, SINGLE_LOADS) },
  ...USUAL_BATCHES.map((effort) => ({ ...effort, batchMax: 200 })),
  ...LARGE_BATCHES,
];

/** Clients begin when a time-out of 10 s has replaced the replicas that are down, and all others know that they are silent. */
export function afterTimeOut(efforts: readonly Effort[]): readonly Effort[] {
  return efforts.map((effort) => ({ ...effort, loadFrom: 18 * SECOND }));
}

/** Figure 9. A quorum is everybody who is left, so requests take longer. */
export const EFFORTS_WITH_FAILURES: readonly Effort[] = afterTimeOut([
  ...chained(0.66, 0.25),
  { ...SINGLE, replicasMax: 301, ...from(2, 2, 4, SINGLE_LOADS) },
  { protocols: FILLING, replicasMax: 49, ...at([60, 120], 2.5, 3) },
  { protocols: FILLING, replicasMax: 301, ...at([60], 2.4, 1.6) },
  { protocols: VOTING, replicasMax: 97, ...from(30, 1.2, 1.5) },
  { protocols: VOTING, replicasMax: 301, ...from(20, 1, 1) },
  { replicasMax: 97, ...from(60, 2, 2, [60, 84, 120]) },
  { replicasMax: 301, ...at([84], 2, 1.5) },
]);

/** One or two loads, and short runs. */
export const QUICK_EFFORTS: readonly Effort[] = [
  ...CHAINED,
  { ...SINGLE, replicasMax: 301, ...from(4, 1.5, 2, [4, 16]) },
  { protocols: [...FILLING, ...SLOWER], replicasMax: 301, ...at([60], 1.5, 1) },
  { replicasMax: 301, ...at([42], 1, 1) },
];
