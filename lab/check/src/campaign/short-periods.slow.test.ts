import { TESTED_PROTOCOLS, testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { planOf, playPlan } from "./subject.ts";

// With the periods that plans draw, a window seldom holds more than five checkpoints (dqbft.md 5).
test.each(TESTED_PROTOCOLS.flatMap((protocol) => testSeeds([3]).map((seed) => ({ protocol, seed }))))(
  "$protocol.name, seed $seed: with a checkpoint after each slot, execution waits for proofs and no oracle finds a violation",
  ({ protocol, seed }) => {
    const subject = { protocol, n: protocol.faults(3).kind === "hybrid" ? 3 : 4 };
    const plan = planOf(subject, seed);
    const parameters = { ...plan.parameters, checkpointPeriod: 1 };
    expect(playPlan(subject, { ...plan, parameters }).finding).toBeNull();
  },
);
