import { present } from "@destiny/core/kernel/invariant";
import { expect, test } from "vitest";
import { type Decision, faultyIn } from "../plan/decisions.ts";
import { describeDecision } from "../plan/describe.ts";
import type { Plan } from "../plan/plan.ts";
import type { StoreAction } from "../plan/store-operations.ts";
import { Tally } from "../run/tally.ts";
import { playSeeds } from "./campaign.ts";
import { isPromised } from "./replay.ts";
import { shrink } from "./shrink.ts";
import { planOf, playPlan, subjectOf } from "./subject.ts";
import { missingInApplications } from "./vacuity.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0, applications: true });
const DQPBFT = subjectOf({ protocol: "dqpbft", n: 4, slow: 0, applications: true });

test("a small campaign with applications shows no violation, and has seen all that it is meant for", () => {
  const tally = new Tally();
  expect(missingInApplications(tally)).toContain("time rounds");
  for (const result of [
    ...[1, 4, 5, 16, 24].map((seed) => playSeeds(DESTINY, { first: seed, last: seed })),
    playSeeds(DQPBFT, { first: 2, last: 2 }),
  ]) {
    expect(result.failures).toEqual([]);
    tally.merge(result.tally);
  }
  expect(missingInApplications(tally)).toEqual([]);
});

test("the model follows a request of 4,096 commands through its turns", () => {
  const subject = subjectOf({ protocol: "destiny", n: 4, slow: 0, applications: true });
  const plan = planOf(subject, 195);
  const decisions = plan.decisions.filter((each) => each.kind === "rogue" && each.behaviour === "glutton");
  const { finding, tally } = playPlan(subject, { ...plan, decisions });
  expect(finding).toBeNull();
  expect(tally.counts["work turns"]).toBeGreaterThan(0);
});

test("replicas and model run no check of a revoked lease", () => {
  const plan = planOf(DESTINY, 1);
  const command = (at: number, action: StoreAction): Decision => {
    return { kind: "command", at, client: 0, operations: [{ type: "store", action, withReceipt: false }] };
  };
  const decisions = [command(0, { type: "grant", ttlMillis: 4_000 }), command(2_000_000, { type: "revoke" })];
  const { finding, tally } = playPlan(DESTINY, { ...plan, decisions });
  expect(finding).toBeNull();
  expect(tally.counts["scheduled commands run"] ?? 0).toBe(0);
});

test("applications keep a seed's own faults, stay within f, and have a line for each decision", () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const { decisions } = planOf({ ...DQPBFT, applications: false }, seed);
    const plan = planOf(DQPBFT, seed);
    expect(plan.decisions.slice(0, decisions.length)).toEqual(decisions);
    expect(plan.parameters.replies).toBe("proven");
    expect(faultyIn(plan.decisions).size).toBeLessThanOrEqual(1);
    expect(plan.decisions.map(describeDecision).join("\n")).not.toMatch(/undefined|NaN|\[object/);
  }
});

test("a plan with applications shrinks, and the small plan gives the same run twice", () => {
  const isMeant = (plan: Plan): boolean => {
    const lines = plan.decisions.map(describeDecision).join("\n");
    return isPromised(DESTINY, plan) && lines.includes("grant a lease") && lines.includes('the prefix ""');
  };
  const drawn = Array.from({ length: 20 }, (_, seed) => planOf(DESTINY, seed)).find(isMeant);
  const large = present(drawn, "a plan with a lease and a reader of all events");
  const small = shrink(large, (plan) => isMeant(plan) && plan.troubleMicros === large.troubleMicros);
  expect(small.decisions.map(({ kind }) => kind)).toEqual(["reader", "command"]);
  const first = playPlan(DESTINY, small);
  const second = playPlan(DESTINY, small);
  expect(first.finding).toBeNull();
  expect(first.tally.counts).toMatchObject({ "expired leases": 1, "event pages": 1 });
  expect(second.traceHash).toBe(first.traceHash);
});
