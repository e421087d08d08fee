import { Random } from "@destiny/core/kernel/random";
import { CLOCK_LIES, type Decision, faultyIn } from "./decisions.ts";
import { drawClocks } from "./draw-applications.ts";
import { isolation, OF_CLIENTS } from "./draw-callers.ts";
import { withChanges } from "./draw-changes.ts";
import { drawLiars } from "./draw-connections.ts";
import { oneOf, type Plan } from "./plan.ts";

/** Keeps this random stream apart from those of the rest of the plan. */
const STREAM = 8_000;
/** Bursts need a client that the cluster does not list. */
const LIES = CLOCK_LIES.filter((lie) => lie !== "bursting");
/** The callers go on for this time after the drawn faults, which may allow few calls. */
const LONGER_MICROS = 4_000_000;

/** The plan's faults for a workload with certified users. */
export function withUsers(drawn: Plan, maxFaulty: number): Plan {
  return { ...withTimedCallers(drawn, maxFaulty), users: true };
}

/** The same faults for a workload with jobs, recurring commands and messages. In every third, the first change is an upgrade. */
export function withBackground(drawn: Plan, maxFaulty: number): Plan {
  const plan = withTimedCallers(drawn, maxFaulty);
  const first = plan.seed % 3 === 0 ? plan.decisions.find((each) => each.kind === "change") : undefined;
  const decisions = plan.decisions.map(
    (each): Decision => (each === first ? { ...first, type: "upgrade" } : each),
  );
  return { ...plan, decisions, background: true };
}

/**
 * The plan's faults for callers that depend on the time, with wrong and lying clocks. One replica is cut off
 * for a while, and the history is short, so that replicas fetch the state. Two plans of three have changes.
 */
function withTimedCallers(drawn: Plan, maxFaulty: number): Plan {
  const random = new Random(drawn.seed).fork(STREAM);
  const { clientsMax: _, ...kept } = drawn.parameters;
  const parameters = { ...kept, replies: "proven" } as const;
  const { keptBytesMax: __, ...plan } = withChanges({ ...drawn, parameters, callers: true }, maxFaulty);
  const omitted = random.chance(2 / 3) ? OF_CLIENTS : [...OF_CLIENTS, "change"];
  const faults = [
    ...plan.decisions.filter(({ kind }) => !omitted.includes(kind)),
    ...drawLiars(random, plan, maxFaulty),
  ];
  const lies = [...faultyIn(faults)].map(
    (replica): Decision => ({ kind: "lying-clock", replica, lie: oneOf(LIES, random), seed: random.next() }),
  );
  const from = random.below(plan.troubleMicros);
  const absence = isolation(plan, random.below(plan.n), from, from + LONGER_MICROS / 2);
  const clocks = drawClocks(random, plan);
  return {
    ...plan,
    homes: [],
    decisions: [...faults, ...lies, ...clocks, absence],
    historySlots: Math.min(plan.historySlots, 4),
    troubleMicros: plan.troubleMicros + LONGER_MICROS,
  };
}
