import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { faultyIn } from "../plan/decisions.ts";
import { describeDecision } from "../plan/describe.ts";
import { Tally } from "../run/tally.ts";
import { planOf, playSeed, subjectOf } from "./subject.ts";
import { missingInConnections } from "./vacuity.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0, connections: true });
/**
 * Seed 1 fails if proofs omit the digest, and 3 if sessions are not random. Seed 6 evicts sessions. In seed
 * 108, a connection gets the refusals of its clone, and must not sign its call again.
 */
const SEEDS = [1, 3, 4, 6, 17, 108];

test("a small campaign with connections, at both feature levels, shows no violation and has seen each kind of lie", () => {
  const tally = new Tally();
  expect(missingInConnections(tally)).toContain("shared key");
  for (const seed of SEEDS) {
    const result = playSeed(DESTINY, seed);
    expect(result.finding, `seed ${seed}`).toBeNull();
    tally.merge(result.tally);
  }
  expect(missingInConnections(tally)).toEqual([]);
  const levels = SEEDS.map((seed) => planOf(DESTINY, seed).parameters.featureLevel);
  expect(new Set(levels)).toEqual(new Set([OLDEST_FEATURE_LEVEL, undefined]));
});

test("plans with connections stay within f, and have a line for each decision", () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const { decisions } = planOf({ ...DESTINY, changes: seed % 2 === 0 }, seed);
    expect(faultyIn(decisions).size).toBeLessThanOrEqual(1);
    expect(decisions.map(describeDecision).join("\n")).not.toMatch(/undefined|NaN|\[object/);
  }
});

test("plans with applications also begin at the oldest feature level", () => {
  const seeds = Array.from({ length: 50 }, (_, index) => index + 1);
  const plans = seeds.map((seed) => planOf({ ...DESTINY, changes: true }, seed));
  const levels = plans
    .filter((plan) => plan.applications === true)
    .map((plan) => plan.parameters.featureLevel);
  expect(new Set(levels)).toEqual(new Set([OLDEST_FEATURE_LEVEL, undefined]));
});
