import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { SHARE_MIN, SlowCampaign } from "./slow-campaign.ts";
import { drawSlowPlan, type SlowPlan } from "./slow-plan.ts";

const campaign = new SlowCampaign();

/** Distant replicas take the least time to simulate. */
function planOf(name: string, changed: Partial<SlowPlan>): SlowPlan {
  const protocol = present(loadedProtocol(name), "a protocol");
  const replicas = name === "destiny" ? 3 : 4;
  return {
    protocol,
    replicas,
    seed: 1,
    setting: "far",
    faulty: 0,
    coordinator: null,
    strategy: "trickle",
    victims: [1, 2, 3].slice(0, replicas - 1),
    sparesClients: false,
    isFromStart: false,
    delayMillis: 1_800,
    every: 3,
    bytesPerSecond: 8_000,
    ...changed,
  };
}

test.each<[string, string, Partial<SlowPlan>]>([
  ["destiny", "the O-primary trickles its batches", {}],
  [
    "destiny",
    "the O-primary serves one peer late",
    { strategy: "false-rates", victims: [2], delayMillis: 900 },
  ],
  ["destiny", "a coordinator holds every third request", { strategy: "hold-requests", delayMillis: 7_500 }],
  [
    "dqpbft",
    "a backup sends its batches only to the O-primary in time",
    { faulty: 3, victims: [1, 2], every: 1 },
  ],
])("%s keeps its throughput and its locks when %s", async (name, _, changed) => {
  const { share, lostLocks } = await campaign.judge(planOf(name, changed));
  expect(share).toBeGreaterThanOrEqual(SHARE_MIN);
  expect(lostLocks).toBe(0);
});

test("locks survive a trickling backup and a view change on full links", async () => {
  const { lostLocks } = await campaign.judge(drawSlowPlan(planOf("destiny", {}).protocol, 3, 7));
  expect(lostLocks).toBe(0);
});

test("the campaign fails a single primary that stays just inside its time-outs", async () => {
  const result = await campaign.judge(planOf("single-pbft", { strategy: "delay-batches", delayMillis: 900 }));
  expect([result.hasPassed, result.share < 0.5]).toEqual([false, true]);
});

test("56 seeds have each strategy for the primary and a backup in each setting", () => {
  const plans = Array.from({ length: 56 }, (_, seed) =>
    drawSlowPlan(planOf("destiny", {}).protocol, 3, seed + 1),
  );
  expect(
    new Set(plans.map(({ strategy, faulty, setting }) => [strategy, faulty === 0, setting].join())).size,
  ).toBe(56);
});
