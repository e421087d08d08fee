// A planted bug makes its seed fail. So CI notices that bug, or a real one like it, by playing the seed.
import { playNamed } from "@destiny/check/campaign/play-named";
import { expect, test } from "vitest";
import { argumentsOf } from "../campaigns.ts";
import { PLANTED_BUGS } from "./catalogue.ts";
import { recordedSeeds, simulationOf } from "./seeds.ts";

const SEEDS = recordedSeeds();

/** Bugs that share a seed share its run. */
const RUNS = new Map(
  PLANTED_BUGS.flatMap((bug) => {
    const seed = SEEDS[bug.id];
    if (seed === undefined) return [];
    const subject = simulationOf(bug);
    return [[`${argumentsOf(subject).join(" ")} --replay ${seed}`, { subject, seed }] as const];
  }),
);

test.each([...RUNS])("destiny check %s shows no violation", async (_, { subject, seed }) => {
  expect((await playNamed(subject, seed)).finding).toBeNull();
});
