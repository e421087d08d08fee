import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import type { LinksResult } from "../links/links-meter.ts";
import { BYTES_PER_MEGABIT, simulateLinks } from "../links/simulate-links.ts";
import { Crowd } from "./crowd.ts";
import { type CrowdPlan, faultyOf } from "./crowd-plan.ts";
import { beginFault } from "./faulty-replicas.ts";
import type { Call } from "./ledger.ts";
import { Recovery } from "./recovery.ts";

/** The seconds of a run's phases. */
const SECONDS = { gather: 10, before: 4, overtime: 10, last: 3 };
/** An answer is prompt within `usual` seconds. Each faulty replica may cost a user one move more. */
export const PROMPT_SECONDS = { usual: 2, move: 4 } as const;
const BUSY_CONNECTIONS = 8;

/** Numbers of calls. */
export type Outcomes = Record<Call["outcome"], number>;

/** What the users got in one run. */
export interface CrowdResult {
  readonly capacity: number;
  /** The answers per second while the trigger lasted, over the capacity. */
  readonly during: number;
  /** The seconds from the trigger's end to normal service; null if the run has not reached it. */
  readonly normalAfter: number | null;
  readonly allowed: number;
  readonly outcomes: Outcomes;
  readonly viewChanges: number;
  /** Empty if the run has passed. */
  readonly violations: readonly string[];
}

/** The calls that have ended in one second, those still open, and the traffic. The trigger begins at 0. */
export interface CrowdSecond
  extends Outcomes,
    Pick<LinksResult, "viewChanges" | "clientsAt" | "uplinks" | "messages"> {
  readonly second: number;
}

/** Runs a light load, the trigger, and the light load again. */
export async function runCrowd(
  plan: CrowdPlan,
  onSecond?: (second: CrowdSecond) => void,
): Promise<CrowdResult> {
  const { trigger, base, seconds, fault } = plan;
  const capacity = await capacityOf(plan);
  const crowd = new Crowd(plan);
  const { cluster, ledger } = crowd;
  const run = async (span: number, load: number): Promise<void> => {
    for (let second = 0; second < span; second += 1) {
      const read = crowd.meter.begin();
      await crowd.offer(load * capacity);
      onSecond?.(lastSecondOf(crowd, read()));
    }
  };

  await crowd.gather(SECONDS.gather);
  await run(SECONDS.before, base);
  const faulty = fault === "none" ? [] : faultyOf(plan);
  if (trigger === "restart") {
    crowd.change("crash", cluster.replicas);
    await run(seconds, base);
    crowd.change("restart", cluster.replicas);
  }
  const kept = beginFault(cluster, fault, faulty);
  if (trigger === "kill") crowd.change("crash", [0]);
  if (trigger === "pause") cluster.hold(() => true);
  if (trigger !== "restart") await run(seconds, trigger === "spike" ? plan.spike : base);
  cluster.release();

  const calmed = crowd.now;
  const prompt = PROMPT_SECONDS.usual + PROMPT_SECONDS.move * faulty.length;
  const during =
    countOutcomes(ledger.calls, ({ ended }) => ended > calmed - seconds).answered / seconds / capacity;
  const recovery = new Recovery(ledger.calls, { calmed, prompt, spare: (1 - base) * capacity });
  const hasTime = (): boolean =>
    crowd.now < calmed + recovery.allowed + prompt + (plan.overtime ?? SECONDS.overtime);
  while (recovery.took(crowd.now) === null && hasTime()) await run(1, base);
  const normalAfter = recovery.took(crowd.now);
  const { allowed } = recovery;
  const { viewChanges } = crowd.meter.begin()();
  kept.lift();
  await run(SECONDS.last, 0);
  return {
    capacity,
    during,
    normalAfter,
    allowed,
    viewChanges,
    outcomes: countOutcomes(ledger.calls, () => true),
    violations: [
      ...ledger.violations(),
      ...((normalAfter ?? Infinity) > allowed ? ["no recovery in time"] : []),
    ],
  };
}

/** The puts per second that a few busy connections get from correct replicas, unless the plan states them. */
async function capacityOf({
  capacity,
  protocol,
  replicas,
  seed,
  mbit,
  rtt,
  bytes,
}: CrowdPlan): Promise<number> {
  if (capacity !== undefined) return capacity;
  const { perS } = await simulateLinks({
    replicas,
    seed,
    mbit,
    rtt,
    bytes,
    protocol: present(loadedProtocol(protocol), "a known protocol"),
    // Together they keep under way what one link carries in a second.
    clients: BUSY_CONNECTIONS,
    calls: Math.ceil((mbit * BYTES_PER_MEGABIT) / bytes / BUSY_CONNECTIONS),
    warmup: 4,
    seconds: 6,
    flowControl: true,
    spread: true,
  });
  return Math.max(1, perS);
}

function lastSecondOf(
  { now, ledger }: Crowd,
  { viewChanges, clientsAt, uplinks, messages }: LinksResult,
): CrowdSecond {
  const outcomes = countOutcomes(ledger.calls, ({ ended }) => ended > now - 1);
  return {
    second: now - SECONDS.gather - SECONDS.before,
    ...outcomes,
    viewChanges,
    clientsAt,
    uplinks,
    messages,
  };
}

function countOutcomes(calls: readonly Call[], counts: (call: Call) => boolean): Outcomes {
  const outcomes = { answered: 0, refused: 0, unknown: 0, open: 0 };
  for (const call of calls) if (counts(call)) outcomes[call.outcome] += 1;
  return outcomes;
}
