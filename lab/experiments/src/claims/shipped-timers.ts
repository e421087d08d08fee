import { present } from "@destiny/core/kernel/invariant";
import { type Course, type Lookup, usedBy } from "../experiments/course.ts";
import { type Plan, plannedCourse } from "../experiments/plan.ts";
import { loadPointOf } from "../experiments/scenarios.ts";
import { shippedTimers } from "../run/evaluation-parameters.ts";
import type { RunResult } from "../run/run-result.ts";
import type { Scenario } from "../run/scenario.ts";
import { COMPARED_FRACTION } from "../statistics/equal-throughput.ts";
import { type HeadlineRuns, headlineRunsOf } from "../statistics/headlines.ts";
import type { LoadPoint } from "../statistics/knee.ts";
import type { Line, Point } from "../statistics/line.ts";
import type { Reading } from "./headlines.ts";
import { DQSBFT, MIRBFT } from "./metrics/names.ts";

/** The folder of the runs that are repeated with the timers of a new cluster, beside those of the figures. */
export const SHIPPED_TIMERS = "shipped-timers";

/**
 * A load is not repeated if another repeated load has already given this share of its recorded throughput.
 */
const ENOUGH_FRACTION = 0.95;

/** The largest cluster of DQSBFT that is also repeated under overload. */
const OVERLOADED_REPLICAS_MAX = 100;

/** Less than the shipped suspicion delay. */
const AFTER_CRASH_MICROS = 1_500_000;

/**
 * Repeats the runs on which a ratio rests, with the timers of a new cluster. The weight is the recorded time
 * of a run.
 */
export function shippedCourse(label: string, reading: Reading): Course {
  const { lines, runs = [] } = reading;
  const first = [...runs, ...lines.map(({ peak }) => peak.outcome)];
  const seconds = first.reduce((sum, { wall }) => sum + (wall.processorSeconds ?? wall.seconds), 0);
  const { protocol } = present(first[0], "a run of a ratio").scenario;
  const about = { protocol, label, weight: seconds / first.length, expectedRuns: first.length };
  return plannedCourse(about, () => repeatReading(reading));
}

/** The repeated runs of a ratio; undefined until all of them are made. */
export function shippedRuns(reading: Reading, lookup: Lookup): HeadlineRuns | undefined {
  const course = shippedCourse("", reading);
  if (course.next(lookup).length > 0) return undefined;
  return headlineRunsOf(usedBy([course], lookup).flatMap((scenario) => lookup(scenario) ?? []))[0];
}

function* repeatReading({ lines, runs = [], comparesLatency }: Reading): Plan {
  yield runs.map(withShippedTimers).map(withoutEpochChange);
  const peaks: number[] = [];
  for (const line of lines) peaks.push(yield* repeatPeak(line));
  if (!comparesLatency) return;
  for (const line of lines) yield* repeatAround(line, COMPARED_FRACTION * Math.min(...peaks));
}

/**
 * Shorter timers may move a peak to another load, so the next best loads are tried if the recorded peak is
 * not reached.
 */
function* repeatPeak(line: Line): Plan<number> {
  let peak = 0;
  for (const point of peakCandidates(line).sort((a, b) => b.throughput - a.throughput)) {
    if (peak >= ENOUGH_FRACTION * point.throughput) break;
    const { settled, throughput } = yield* repeat(point);
    if (settled) peak = Math.max(peak, throughput);
  }
  return peak;
}

/**
 * The settled points, for DQSBFT without those at which queues have doubled the latency. Its replicas send
 * their retries of a delayed slot to all others, which takes too long to simulate in a large cluster.
 */
function peakCandidates({ protocol, replicas, points }: Line): Point[] {
  const settled = points.filter((point) => point.settled);
  if (protocol !== DQSBFT || replicas <= OVERLOADED_REPLICAS_MAX) return settled;
  const least = Math.min(...settled.map(({ latencyMs }) => latencyMs));
  return settled.filter(({ latencyMs }) => latencyMs < 2 * least);
}

/** Repeats loads until one gives less than this throughput and one gives at least as much. */
function* repeatAround({ points }: Line, target: number): Plan {
  const first = points.findIndex(({ throughput }) => throughput >= target);
  for (const point of points.slice(0, first).reverse()) {
    const { settled, throughput } = yield* repeat(point);
    if (settled && throughput < target) break;
  }
  for (const point of points.slice(first)) {
    const { settled, throughput } = yield* repeat(point);
    if (settled && throughput >= target) break;
  }
}

function* repeat({ outcome }: Point): Plan<LoadPoint> {
  return loadPointOf(present((yield [withShippedTimers(outcome)])[0], "an outcome"));
}

/**
 * Ends a run of MirBFT before a crashed leader is suspected. No ratio reads the time after a crash, and the
 * epoch change of a large cluster takes longer to simulate than all that comes before it.
 */
function withoutEpochChange(scenario: Scenario): Scenario {
  const crash = scenario.events.find(({ type }) => type === "crash");
  if (scenario.protocol !== MIRBFT || crash === undefined) return scenario;
  return { ...scenario, duration: Math.min(scenario.duration, crash.at + AFTER_CRASH_MICROS) };
}

function withShippedTimers({ scenario }: RunResult): Scenario {
  return { ...scenario, parameters: { ...scenario.parameters, ...shippedTimers(scenario.replicas) } };
}
