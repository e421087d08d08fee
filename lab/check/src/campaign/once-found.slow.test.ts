import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { describeDecision } from "../plan/describe.ts";
import type { Plan } from "../plan/plan.ts";
import { playNamed } from "./play-named.ts";
import { type NamedSubject, playPlan, subjectOf } from "./subject.ts";

/**
 * Each file holds a bug that a campaign once found, and a plan. A stored plan stays the same when the way to
 * draw plans changes. After a change of timing, a plan may no longer reach the moment of its bug, so the bugs
 * of `testkit/src/mutants/bugs/once-found.ts` also have direct tests. `destiny check --replay SEED --json`
 * prints the shrunk plan of a seed with a violation.
 */
const FOLDER = new URL("once-found/", import.meta.url);

const STORED = readdirSync(FOLDER).map((file) => {
  const text = readFileSync(new URL(file, FOLDER), "utf8");
  const { bug, plan } = JSON.parse(text) as { bug: string; plan: Plan };
  return [file.replace(".json", ""), bug, plan] as const;
});

test.each(STORED)("%s: %s", (_name, _bug, plan) => {
  // The compiler does not check these files, and a run ignores a decision whose kind has been renamed.
  for (const decision of plan.decisions) expect(`${describeDecision(decision)}`).not.toMatch(/undefined|NaN/);
  const subject = subjectOf({ protocol: plan.protocol, n: plan.n, slow: 0 });
  expect(playPlan(subject, plan).finding).toBeNull();
});

/** Seeds that a campaign once failed. Each says what must hold. */
const SEEDS: readonly [string, Omit<NamedSubject, "slow"> & { readonly slow?: number }, number][] = [
  [
    "a former member's vote is ignored also if it was sent while its receiver was down",
    { protocol: "rcc", n: 4, changes: true },
    288_570_000,
  ],
  [
    "the model takes the readings of a round that trims after a raise for no client's requests",
    { protocol: "destiny", n: 4, changes: true, connections: true },
    560_399_071,
  ],
  [
    "what a Byzantine replica sends late to a guest reaches no client",
    { protocol: "dqpbft", n: 4, changes: true, connections: true },
    560_399_051,
  ],
  [
    "S14 counts records above the requested watermark, which may wait for the disk after a pause",
    { protocol: "mirbft", n: 5 },
    136,
  ],
];

test.each(SEEDS)("%s", async (_, subject, seed) => {
  expect((await playNamed({ slow: 0, ...subject }, seed)).finding).toBeNull();
});
