import { Random } from "@destiny/core/kernel/random";
import type { Decision } from "./decisions.ts";
import { withChanges } from "./draw-changes.ts";
import { drawLiars } from "./draw-connections.ts";
import { oneOf, type Plan } from "./plan.ts";

/** Keeps this random stream apart from those of the rest of the plan. */
const STREAM = 6_000;
const OF_CLIENTS: readonly Decision["kind"][] = ["command", "rogue", "client-sleep"];

/**
 * The plan's faults without its clients, whose place a workload takes. Faulty replicas also lie to callers.
 * Half of the plans have changes, and a third begin at feature level 4 or 5.
 */
export function withCallers(drawn: Plan, maxFaulty: number): Plan {
  const random = new Random(drawn.seed).fork(STREAM);
  const { clientsMax: _, ...kept } = drawn.parameters;
  const level = random.chance(1 / 3) && { featureLevel: oneOf([4, 5], random) };
  const parameters = { ...kept, ...level, replies: "proven" } as const;
  // With little room for clients or replies, calls may fail in ways that the callers take for faults.
  const { keptBytesMax: __, ...plan } = withChanges({ ...drawn, parameters, callers: true }, maxFaulty);
  const omitted = random.chance(0.5) ? OF_CLIENTS : [...OF_CLIENTS, "change"];
  const faults = plan.decisions.filter(({ kind }) => !omitted.includes(kind));
  return { ...plan, homes: [], decisions: [...faults, ...drawLiars(random, plan, maxFaulty)] };
}
