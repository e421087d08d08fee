import { Random } from "@destiny/core/kernel/random";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Decision } from "./decisions.ts";
import { withChanges } from "./draw-changes.ts";
import { drawLiars } from "./draw-connections.ts";
import { oneOf, type Plan } from "./plan.ts";

/** Keeps this random stream apart from those of the rest of the plan. */
const STREAM = 6_000;
/** The seeds whose faults are all aimed at reads without a slot. */
const FORGING_SEEDS = { period: 7, first: 2, troubleMicros: 12_000_000 };
/** The seeds with directed faults, and the times at which their clusters grow, are replaced and are healed. */
export const DIRECTED_SEEDS = {
  period: 14,
  first: 5,
  growthMicros: 10_000_000,
  replacementMicros: 24_000_000,
  troubleMicros: 30_000_000,
} as const;
/** The seeds with tables. In every third of them, the cluster is founded with the second version. */
const TABLE_SEEDS = { period: 7, first: 4 };
const LEVELS = [OLDEST_FEATURE_LEVEL, NEWEST_FEATURE_LEVEL];
const SHORT_LATENCY = { min: 500, max: 3_000 };
/** The decisions that a workload replaces. */
export const OF_CLIENTS: readonly Decision["kind"][] = ["command", "rogue", "client-sleep"];

/**
 * The plan's faults without its clients, whose place a workload takes. Faulty replicas also lie to callers.
 * Half of the plans have changes, and a sixth begin at the oldest feature level.
 */
export function withCallers(drawn: Plan, maxFaulty: number): Plan {
  const random = new Random(drawn.seed).fork(STREAM);
  const { clientsMax: _, ...kept } = drawn.parameters;
  const level = random.chance(1 / 3) && { featureLevel: oneOf(LEVELS, random) };
  const parameters = { ...kept, ...level, replies: "proven" } as const;
  // With little room for clients or replies, calls may fail in ways that the callers take for faults.
  const { keptBytesMax: __, ...plan } = withChanges({ ...drawn, parameters, callers: true }, maxFaulty);
  if (drawn.seed % FORGING_SEEDS.period === FORGING_SEEDS.first && maxFaulty > 0)
    return withForger({ ...plan, parameters: { ...kept, replies: "proven" } }, maxFaulty, random);
  if (drawn.seed % DIRECTED_SEEDS.period === DIRECTED_SEEDS.first && maxFaulty > 0)
    return withDirectedFaults({ ...plan, parameters: { ...kept, replies: "proven" } });
  if (drawn.seed % TABLE_SEEDS.period === TABLE_SEEDS.first)
    return withTables({ ...plan, parameters: { ...kept, replies: "proven" } }, maxFaulty, random);
  const omitted = random.chance(0.5) ? OF_CLIENTS : [...OF_CLIENTS, "change"];
  const faults = plan.decisions.filter(({ kind }) => !omitted.includes(kind));
  return { ...plan, homes: [], decisions: [...faults, ...drawLiars(random, plan, maxFaulty)] };
}

/** The drawn faults and lies, with an upgrade as the first change. One replica is cut off around that change. */
function withTables(plan: Plan, maxFaulty: number, random: Random): Plan {
  const at = Math.floor(plan.troubleMicros / 4);
  const first = plan.decisions.find((each) => each.kind === "change");
  const faults = plan.decisions
    .filter(({ kind }) => !OF_CLIENTS.includes(kind))
    .map((each): Decision => (each === first ? { ...first, type: "upgrade", at } : each));
  const absence = isolation(plan, random.below(plan.n), at + random.below(at), 3 * at);
  const decisions = [...faults, absence, ...drawLiars(random, plan, maxFaulty)];
  // With a short history, the absent replica needs a state transfer.
  const common = { ...plan, homes: [], decisions, historySlots: Math.min(plan.historySlots, 4) };
  if (plan.seed % 3 === 0) return { ...common, tables: "founded" };
  const parameters = {
    ...plan.parameters,
    ...(random.chance(0.5) && { featureLevel: OLDEST_FEATURE_LEVEL }),
  };
  return { ...common, parameters, tables: "upgraded" };
}

/** Cuts one replica off from all others. */
export function isolation({ n }: Plan, replica: number, from: number, until: number): Decision {
  const others = Array.from({ length: n }, (_, other) => other).filter((other) => other !== replica);
  const blocked = others.flatMap((other) => [[replica, other] as const, [other, replica] as const]);
  return { kind: "partition", shape: "isolated", blocked, flapMicros: 0, from, until };
}

/** The last replicas lie, and a correct one is cut off for a while, so that it has an old state to vouch for. */
function withForger(plan: Plan, maxFaulty: number, random: Random): Plan {
  const { troubleMicros } = FORGING_SEEDS;
  const replicas = Array.from({ length: plan.n }, (_, replica) => replica);
  const lagging = plan.n - maxFaulty - 1;
  const decisions = [isolation(plan, lagging, troubleMicros / 2, (2 * troubleMicros) / 3)];
  for (const replica of replicas.slice(-maxFaulty))
    decisions.push({ kind: "lying-server", replica, seed: random.next() });
  return { ...plan, homes: [], decisions, troubleMicros, latency: SHORT_LATENCY, forgesVouches: true };
}

/** The last replica is faulty. Two members join, and later all members are replaced at once. */
function withDirectedFaults(plan: Plan): Plan {
  const { growthMicros, replacementMicros, troubleMicros } = DIRECTED_SEEDS;
  const plain = { position: 0, prelude: null, isLoaded: false, requiresAll: true, traitor: null };
  const decisions: Decision[] = [
    { kind: "lying-server", replica: plan.n - 1, seed: plan.seed },
    { kind: "change", type: "add", at: growthMicros, ...plain },
    { kind: "change", type: "add", at: growthMicros, ...plain },
    { kind: "change", type: "disjoint", at: replacementMicros, ...plain },
  ];
  return { ...plan, homes: [], decisions, troubleMicros, latency: SHORT_LATENCY, isDirected: true };
}
