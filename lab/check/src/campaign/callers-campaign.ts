import { runWithCallers } from "../callers/run-with-callers.ts";
import { majorities } from "../oracles/arithmetic.ts";
import { describeDecision } from "../plan/describe.ts";
import { withCallers } from "../plan/draw-callers.ts";
import { withBackground, withUsers } from "../plan/draw-timed-callers.ts";
import type { Plan } from "../plan/plan.ts";
import type { Replayed } from "./replay.ts";
import { compared, isPlayedTwice, planOf, type SeedResult, type Subject } from "./subject.ts";

/** Plays a seed with callers. They use promises, so `playSeed` cannot. */
export async function playCallers(subject: Subject, seed: number): Promise<SeedResult> {
  const options = { protocol: subject.protocol, plan: planWithCallers(subject, seed) };
  const outcome = await runWithCallers(options);
  return isPlayedTwice(seed, outcome)
    ? compared(seed, outcome, await runWithCallers(options))
    : { ...outcome, seed };
}

/** Plays a seed with callers, and leaves out each fault without which the same oracle objects. */
export async function replayCallers(subject: Subject, seed: number): Promise<Replayed> {
  const { protocol } = subject;
  let plan = planWithCallers(subject, seed);
  const drawn = plan.decisions;
  const { finding, traceHash } = await runWithCallers({ protocol, plan });
  let shrunkFinding = finding;
  for (const decision of finding === null ? [] : drawn) {
    const smaller = { ...plan, decisions: plan.decisions.filter((each) => each !== decision) };
    const found = (await runWithCallers({ protocol, plan: smaller })).finding;
    if (found?.oracle === finding?.oracle) {
      plan = smaller;
      shrunkFinding = found;
    }
  }
  const decisions = plan.decisions.map(describeDecision);
  return { seed, traceHash, finding, plan, decisions, decisionsDrawn: drawn.length, shrunkFinding };
}

/** The faults, lies and changes of a seed with callers. */
export function planWithCallers(subject: Subject, seed: number): Plan {
  const { kind, n, c } = subject.protocol.faults(subject.n, subject.slow ?? 0);
  return drawingOf(subject)(planOf(subject, seed), majorities(kind, n, c).faulty);
}

function drawingOf({ users, background }: Subject): typeof withCallers {
  if (background === true) return withBackground;
  return users === true ? withUsers : withCallers;
}
