import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { isTested } from "@destiny/testkit/test-scope";
import { describe, expect, test } from "vitest";
import { planOf, playPlan, type Subject } from "../campaign/subject.ts";
import type { Decision } from "../plan/decisions.ts";
import type { RunResult } from "../run/run.ts";

const HYBRID = ALL_PROTOCOLS.filter((protocol) => protocol.faults(3, 0).kind === "hybrid");
const PROTOCOLS = HYBRID.filter(({ name }) => name === "destiny" || isTested(name));
const SEED = 5;

/**
 * Plays the seed's commands and its intruder, without its other faults. The intruder has the first primary,
 * which can propose.
 */
function play(subject: Subject, more: readonly Decision[] = [], seed = SEED): RunResult {
  const plan = planOf(subject, seed);
  const kept = plan.decisions.flatMap((decision): Decision[] => {
    if (decision.kind === "intruder") return [{ ...decision, replica: 0 }];
    return decision.kind === "command" ? [decision] : [];
  });
  return playPlan(subject, { ...plan, decisions: [...kept, ...more] });
}

/** The first of eight seeds that shows a violation. Whether the attack succeeds depends on timing. */
function firstViolation(subject: Subject, seed = SEED): RunResult {
  const result = play(subject, [], seed);
  return result.finding === null && seed < SEED + 7 ? firstViolation(subject, seed + 1) : result;
}

describe.each(PROTOCOLS)("$name", (protocol) => {
  test("without approvals, a host that admits its own signer makes correct replicas disagree", () => {
    const { finding, tally } = firstViolation({ protocol, n: 3, intruder: true });
    expect(finding?.oracle).toBe("S1 agreement");
    expect(tally.get("re-admissions")).toBe(1);
  });

  test("with approvals, the intruder's signer is refused, and every command is answered", () => {
    const { finding, sighting, tally } = play({ protocol, n: 3, intruder: true, signers: "external" });
    expect([finding, sighting, tally.get("re-admissions")]).toEqual([null, null, 0]);
    expect(tally.get("ordered admissions without approval")).toBeGreaterThan(0);
    const attempts = ["no", "too few", "forged", "replayed", "borrowed"];
    for (const name of attempts) expect(tally.faults[`intruder: ${name} approvals`], name).toBeGreaterThan(0);
  });

  test("a lost external signer is replaced with approvals, and its replica votes again", () => {
    const loss = { replica: 1, at: 500_000, downMicros: 100_000, wiped: true, kept: false, seed: 1 };
    const { finding, tally } = play({ protocol, n: 3, signers: "external" }, [
      { kind: "subsystem-lost", ...loss },
    ]);
    expect([finding, tally.get("re-admissions")]).toEqual([null, 1]);
  });
});
