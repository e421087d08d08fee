import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { planOf, playPlan, playSeed, subjectOf } from "./subject.ts";

test("a cluster that begins at the oldest feature level and is raised shows no violation", () => {
  const subject = subjectOf({ protocol: "destiny", n: 3, slow: 0, changes: true });
  expect(planOf(subject, 71).parameters.featureLevel).toBe(OLDEST_FEATURE_LEVEL);
  expect(playSeed(subject, 71).finding).toBeNull();
});

test("plans with changes begin at the newest level, and at the oldest", () => {
  const subject = subjectOf({ protocol: "destiny", n: 3, slow: 0, changes: true });
  const plans = Array.from({ length: 50 }, (_, index) => planOf(subject, index + 1));
  const levels = plans.map(({ parameters }) => parameters.featureLevel ?? NEWEST_FEATURE_LEVEL);
  expect(levels).toEqual(expect.arrayContaining([OLDEST_FEATURE_LEVEL, NEWEST_FEATURE_LEVEL]));
});

test("the model follows leases through a raise", () => {
  const subject = subjectOf({ protocol: "dqpbft", n: 4, slow: 0, changes: true, connections: true });
  const plan = planOf(subject, 18);
  expect([plan.applications, plan.parameters.featureLevel]).toEqual([true, OLDEST_FEATURE_LEVEL]);
  const decisions = plan.decisions.filter(({ kind }) => kind === "command" || kind === "change");
  expect(playPlan(subject, { ...plan, decisions }).finding).toBeNull();
});
