import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { type Decision, faultyIn } from "./decisions.ts";
import { withApplications } from "./draw-applications.ts";
import { CHANGE_TYPES, type ChangeDecision, PRELUDES, SABOTAGES, STEPS } from "./epoch-decisions.ts";
import { oneOf, type Plan, shuffled } from "./plan.ts";

/**
 * Keeps this random stream apart from those of the rest of the plan, of the clients and of the applications.
 */
const STREAM = 3_000;
const CHANGES_MAX = 3;
/** About so many commands of a plan are kept. A change under load adds commands where they matter. */
const COMMANDS = 20;
const SECOND: Micros = 1_000_000;
/** Room for about three replies, and for about twelve. */
const LOW_KEPT_BYTES = [1_000, 4_000];

/**
 * The plan with up to three changes, and with the faults that concern changes. Four plans of ten begin at
 * the oldest feature level. Three of ten get applications, so that requests wait for the agreed time.
 */
export function withChanges(drawn: Plan, maxFaulty: number): Plan {
  const random = new Random(drawn.seed).fork(STREAM);
  const count = 1 + random.below(CHANGES_MAX);
  const plan = withSetup(random.fork(1), drawn, maxFaulty);
  const faults = withinBounds(lightened(random.fork(6), plan.decisions), maxFaulty);
  const decisions = [
    ...faults,
    ...drawSuspects(random.fork(2), { ...plan, decisions: faults }, { maxFaulty, count }),
    ...drawChanges(random.fork(3), plan, count),
    ...drawStepCrashes(random.fork(4), count),
    ...drawOutsiders(random.fork(5), plan),
  ];
  const limit = random.chance(0.2) && { keptBytesMax: oneOf(LOW_KEPT_BYTES, random) };
  return { ...plan, changes: true, decisions, ...limit };
}

/** The machines that count among the f in every epoch to which they belong. */
export function suspectsIn(decisions: readonly Decision[]): ReadonlySet<ReplicaId> {
  const away = decisions.flatMap((each) =>
    each.kind === "subsystem-lost" || each.kind === "sleep" ? [each.replica] : [],
  );
  return new Set([...faultyIn(decisions), ...away]);
}

function withSetup(random: Random, plan: Plan, maxFaulty: number): Plan {
  const choice = random.below(10);
  if (plan.applications === true || plan.callers === true) return plan;
  if (choice >= 5) return random.chance(0.8) && !random.chance(0.25) ? plan : atOldestLevel(plan);
  // The room among the f is left to the faults that concern changes.
  if (choice >= 2) return withApplications(plan, random.chance(0.3) ? maxFaulty : 0);
  return atOldestLevel(plan);
}

function atOldestLevel(plan: Plan): Plan {
  return { ...plan, parameters: { ...plan.parameters, featureLevel: OLDEST_FEATURE_LEVEL } };
}

/**
 * Leaves out many commands, gluttons, and most other Byzantine clients. They would take most of a run's time.
 */
export function lightened(random: Random, decisions: readonly Decision[]): Decision[] {
  const share = Math.min(1, COMMANDS / decisions.filter(({ kind }) => kind === "command").length);
  return decisions.filter((each) => {
    if (each.kind === "rogue") return each.behaviour !== "glutton" && random.chance(0.3);
    return each.kind !== "command" || random.chance(share);
  });
}

/** Leaves out trusted subsystems that break their rules, and losses of subsystems beyond the f. */
function withinBounds(decisions: readonly Decision[], maxFaulty: number): Decision[] {
  const suspects = new Set(faultyIn(decisions));
  return decisions.flatMap((decision): Decision[] => {
    if (decision.kind === "clone") return [];
    if (decision.kind === "rollback") return [{ ...decision, what: "disk" }];
    if (decision.kind !== "subsystem-lost") return [decision];
    if (suspects.size < maxFaulty) suspects.add(decision.replica);
    return suspects.has(decision.replica) ? [decision] : [];
  });
}

/**
 * Sabotage by faulty machines. If there is room among the f: one more saboteur, a restored folder, or a
 * sleeper.
 */
function drawSuspects(random: Random, plan: Plan, bounds: { maxFaulty: number; count: number }): Decision[] {
  const sabotage = (replica: ReplicaId): Decision => ({
    kind: "sabotage",
    replica,
    sabotage: oneOf(SABOTAGES, random),
  });
  const decisions = [...faultyIn(plan.decisions)].filter(() => random.chance(0.5)).map(sabotage);
  const suspects = suspectsIn(plan.decisions);
  const replica = shuffled(plan.n, random).find((each) => !suspects.has(each));
  if (replica === undefined || suspects.size >= bounds.maxFaulty) return decisions;
  const choice = random.below(10);
  const from = random.below(plan.troubleMicros >> 2);
  if (choice < 2) decisions.push(sabotage(replica));
  else if (choice < 3)
    decisions.push({ kind: "rollback", replica, what: "disk", from, at: plan.troubleMicros - 1 });
  else if (choice < 8 && bounds.count > 1) decisions.push({ kind: "sleep", replica, at: from });
  return decisions;
}

function drawChanges(random: Random, { troubleMicros, n }: Plan, count: number): ChangeDecision[] {
  // A change after the last command finds an idle cluster.
  const times = Array.from({ length: count }, () =>
    random.chance(0.15) ? troubleMicros + SECOND : random.below(Math.floor(0.7 * troubleMicros)),
  );
  return times
    .sort((a, b) => a - b)
    .map((at) => ({
      kind: "change",
      at,
      type: oneOf([...CHANGE_TYPES, "replace", "disjoint"], random),
      position: random.below(n + 1),
      prelude: random.chance(0.5) ? oneOf(PRELUDES, random) : null,
      isLoaded: at < troubleMicros && random.chance(0.7),
      requiresAll: random.chance(0.5),
      traitor: random.chance(0.3) ? oneOf(SABOTAGES, random) : null,
    }));
}

function drawStepCrashes(random: Random, epochs: number): Decision[] {
  return Array.from({ length: random.chance(0.6) ? 1 + random.below(2 * epochs) : 0 }, () => ({
    kind: "step-crash",
    epoch: 1 + random.below(epochs),
    step: oneOf(STEPS, random),
    victims: oneOf(["first", "each", "all"], random),
    downMicros: 1 + random.below(oneOf([SECOND / 10, 2 * SECOND], random)),
    kept: random.below(4),
  }));
}

/** A client that sleeps, forged handovers, and retired keys that ask for the state. */
function drawOutsiders(random: Random, { homes, troubleMicros }: Plan): Decision[] {
  const decisions: Decision[] = [
    { kind: "client-sleep", client: random.below(homes.length), at: random.below(troubleMicros >> 2) },
    { kind: "forged-handovers", seed: random.next() },
    { kind: "retired-keys" },
  ];
  return decisions.filter(() => random.chance(0.4));
}
