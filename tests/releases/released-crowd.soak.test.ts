import { type Build, loadBuild } from "@destiny/check/crowd/build";
import type { CrowdPlan } from "@destiny/check/crowd/crowd-plan";
import { type CrowdResult, runCrowd } from "@destiny/check/crowd/run-crowd";
import { beforeAll, expect, test } from "vitest";
import { smallCrowd } from "../support/load/small-crowd.ts";
import { releasedBuild } from "../support/releases/released-builds.ts";

/** Version 0.7.0, the last one without gates. */
const WITHOUT_GATES = "5094fa0";

let release: Build;
beforeAll(async () => {
  release = await loadBuild(await releasedBuild(WITHOUT_GATES));
});
const run = (changed: Partial<CrowdPlan>): Promise<CrowdResult> => runCrowd(smallCrowd(changed), release);

test("version 0.7.0 does not recover from a short spike", async () => {
  expect((await run({ old: 1, oldReplicas: true })).violations).toEqual(["no recovery in time"]);
});

test("this version recovers from that spike, although some users run the old library", async () => {
  const { violations, outcomes, oldOutcomes } = await run({ old: 0.3 });
  expect(violations).toEqual([]);
  expect(outcomes.unknown).toBeLessThan(0.01 * outcomes.answered);
  expect(oldOutcomes.answered).toBeGreaterThan(0);
});
