import { present } from "@destiny/core/kernel/invariant";
import type { RunResult } from "../run/run-result.ts";
import type { ScenarioEvent } from "../run/scenario.ts";
import { meanOf } from "./numbers.ts";

const SECOND = 1_000_000;

/** One run over time, with what happened in it. Times in virtual seconds, as run. */
export interface Timeline {
  readonly protocol: string;
  readonly replicas: number;
  /** Commands per second, in each second. */
  readonly throughput: readonly number[];
  /** When the load was raised. */
  readonly raisedAt: number;
  /** When a replica was killed. */
  readonly killedAt: number;
  readonly outcome: RunResult;
}

/** How a run took what happened to it, in commands per second. */
export interface Reaction {
  /** Mean before the load was raised, without the start. */
  readonly before: number;
  /** The lowest second soon after it was raised. */
  readonly dip: number;
  /** Mean from when it had settled until the kill. */
  readonly after: number;
  /** The lowest second soon after the kill. */
  readonly stopped: number;
  /** Mean of the last seconds. */
  readonly atEnd: number;
}

/** Shares of the time between two events: what comes at first, what has settled, what counts as soon. */
const START_FRACTION = 0.2;
const SETTLED_FRACTION = 0.4;
const SOON_FRACTION = 0.28;
const END_FRACTION = 0.25;

/** The runs in which the load is raised, as timelines. */
export function timelinesOf(outcomes: readonly RunResult[]): Timeline[] {
  return outcomes
    .filter(({ scenario }) => scenario.events.some(({ type }) => type === "scale-load"))
    .map(timelineOf);
}

/** The run as a timeline. */
export function timelineOf(outcome: RunResult): Timeline {
  const { scenario, timeline } = outcome;
  const at = (type: ScenarioEvent["type"]): number =>
    present(
      scenario.events.find((event) => event.type === type),
      `an event ${type}`,
    ).at / SECOND;
  return {
    protocol: scenario.protocol,
    replicas: scenario.replicas,
    throughput: timeline.slice(0, Math.floor(scenario.duration / SECOND)),
    raisedAt: at("scale-load"),
    killedAt: at("crash"),
    outcome,
  };
}

/** What the claims on Figure 10 compare. */
export function reactionOf({ throughput, raisedAt, killedAt }: Omit<Timeline, "outcome">): Reaction {
  const between = killedAt - raisedAt;
  const end = throughput.length;
  const seconds = (from: number, to: number): readonly number[] =>
    throughput.slice(Math.ceil(from), Math.max(Math.ceil(from) + 1, Math.floor(to)));
  // The second in which an event falls may be the only one that shows its effect.
  const lowestAfter = (at: number): number =>
    Math.min(...seconds(Math.floor(at), at), ...seconds(at, at + between * SOON_FRACTION));
  return {
    before: meanOf(seconds(raisedAt * START_FRACTION, raisedAt)),
    dip: lowestAfter(raisedAt),
    after: meanOf(seconds(raisedAt + between * SETTLED_FRACTION, killedAt)),
    stopped: lowestAfter(killedAt),
    atEnd: meanOf(seconds(end - Math.max(1, (end - killedAt) * END_FRACTION), end)),
  };
}
