import { present } from "@destiny/core/kernel/invariant";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { isTested, seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { planOf, playPlan } from "../campaign/subject.ts";
import type { Decision } from "../plan/decisions.ts";
import { BEHAVIOUR_NAMES } from "./catalogue.ts";

/** Every protocol meets these behaviours in every run. The tested protocols meet all. */
const BASIC = ["silent", "forger", "equivocator"];

const CASES = ALL_PROTOCOLS.flatMap((protocol) =>
  (isTested(protocol.name) ? BEHAVIOUR_NAMES : BASIC).map((behaviour) => ({ protocol, behaviour })),
);
const SEEDS = seedsFrom(1, BEHAVIOUR_NAMES.length);

test.each(CASES)(
  "$protocol.name: a Byzantine replica breaks no promise: $behaviour",
  ({ protocol, behaviour }) => {
    const subject = { protocol, n: 4 };
    const seed = present(SEEDS[BEHAVIOUR_NAMES.indexOf(behaviour)], "a seed for the behaviour");
    const plan = planOf(subject, seed);
    const commands = plan.decisions.filter(({ kind }) => kind === "command");
    // Replica 0 leads first, where a replica leads.
    const faulty: Decision = { kind: "byzantine", replica: 0, behaviour, from: 0, seed: 1 };
    const { finding, tally } = playPlan(subject, { ...plan, decisions: [faulty, ...commands] });
    expect(finding, `seed ${seed}`).toBeNull();
    expect(tally.faults[`byzantine: ${behaviour}`]).toBeGreaterThan(0);
    expect(tally.get("answered requests")).toBeGreaterThan(0);
  },
);
