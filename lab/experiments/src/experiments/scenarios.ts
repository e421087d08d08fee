import { present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import { findSimulated } from "../run/protocols.ts";
import type { RunResult } from "../run/run-result.ts";
import type { Scenario, ScenarioEvent } from "../run/scenario.ts";
import { stepsOf } from "../run/steps.ts";
import type { LoadPoint } from "../statistics/knee.ts";
import { SECOND, type Surroundings } from "./specification.ts";

const MICROS_PER_MILLI = 1_000;
const MILLIS_PER_SECOND = 1_000;

/** What a scenario leaves to choose where the rest is as in the paper. */
export interface Choice {
  readonly protocol: string;
  readonly replicas: number;
  readonly seed: number;
  readonly batch: number;
  readonly payloadBytes: number;
  /** Requests under way per region. */
  readonly load: number;
  readonly warmUp: number;
  readonly duration: number;
  readonly events?: readonly ScenarioEvent[];
}

/**
 * A run as the paper makes them: closed loop, a client's request is a batch, nothing left out of the model.
 */
export function paperScenario({ wan, profile, scale }: Surroundings, choice: Choice): Scenario {
  const { protocol, replicas, seed, batch, payloadBytes, load, warmUp, duration, events = [] } = choice;
  return {
    protocol,
    replicas,
    seed,
    duration,
    warmUp,
    wan,
    profile,
    without: [],
    batch,
    bundle: batch,
    payloadBytes,
    load: { type: "closed", clientsPerRegion: load, inFlight: 1 },
    events,
    exact: false,
    ...(scale !== undefined && { scale }),
  };
}

/**
 * The scenario with these parameters, as every figure with processors runs it. MirBFT does not wait behind five
 * unstable checkpoints: the authors' program has no such limit, and one round at 301 replicas spans five.
 */
export function withParameters(scenario: Scenario, parameters?: Partial<Parameters>): Scenario {
  return {
    ...scenario,
    ...(parameters && { parameters }),
    ...(scenario.protocol === "mirbft-static" && { unboundedCheckpoints: true }),
  };
}

/** Replicas go round the paper's ten regions, so ten neighbours are one in each. */
const BLOCK = 10;

/**
 * The replicas that stop when f are to: every second or third block of ten, from the last. Every region loses
 * its share, no replica is the substitute for all of them, and the first primary is not among them.
 */
export function crashedReplicas(protocol: string, replicas: number): number[] {
  const { f } = present(findSimulated(protocol), `a protocol called ${protocol}`).faults(replicas);
  const period = BLOCK * Math.floor(replicas / f);
  const fromLast = (index: number): number => Math.floor(index / BLOCK) * period + (index % BLOCK);
  return Array.from({ length: f }, (_, index) => replicas - 1 - fromLast(index)).reverse();
}

/** How far a second may be from the mean before answers are said to come in waves, as a share. */
const WAVE_FRACTION = 0.5;

/** What a run showed of its load. */
export function loadPointOf(outcome: RunResult): LoadPoint {
  const { scenario, latencyMs } = outcome;
  const throughput = Math.min(outcome.throughput * (1 + countErrorOf(outcome)), sustained(outcome));
  const settled =
    outcome.executed > 0 &&
    latencyMs.mean * MICROS_PER_MILLI <= scenario.warmUp - (stepsOf(scenario).at(-1)?.at ?? 0) &&
    !inWaves(outcome);
  return {
    load: loadOf(scenario),
    throughput,
    latencyMs: latencyMs.mean,
    settled,
    busy: outcome.bottleneck.busy,
  };
}

/**
 * The share by which a count of answers can be wrong, because the measured span ends between two waves. Runs
 * without steps have measured a whole number of latencies.
 */
export function countErrorOf({ scenario: { steps, warmUp, duration }, pauseMs }: RunResult): number {
  return steps ? Math.min(1 / 3, (pauseMs * MICROS_PER_MILLI) / (duration - warmUp)) : 0;
}

/**
 * Commands per second that clients can be given for long, if each waits for its answer before it asks again:
 * those under way, divided by the mean latency (Little's law). A short run that ends with a wave of answers
 * shows more than that.
 */
function sustained({ scenario, regions, latencyMs }: RunResult): number {
  const underWay = loadOf(scenario) * Object.keys(regions).length * scenario.bundle;
  return underWay > 0 && latencyMs.mean > 0
    ? (underWay * MILLIS_PER_SECOND) / latencyMs.mean
    : Number.POSITIVE_INFINITY;
}

/** Whether the mean depends on where between two waves the measured span begins and ends. */
function inWaves({ scenario, throughput, timeline, latencyMs }: RunResult): boolean {
  // Where a request takes seconds, single seconds differ anyway. The measured span then holds a whole period.
  const latency = latencyMs.mean * MICROS_PER_MILLI;
  if (latency > SECOND && scenario.duration - scenario.warmUp >= latency) return false;
  const seconds = timeline.slice(Math.ceil(scenario.warmUp / SECOND), Math.floor(scenario.duration / SECOND));
  return seconds.some((second) => Math.abs(second - throughput) > WAVE_FRACTION * throughput);
}

/** Requests under way per region; those of an open loop have no such number. */
export function loadOf({ load }: Scenario): number {
  return load.type === "closed" ? load.clientsPerRegion * load.inFlight : Number.NaN;
}

/** Replicas that are stopped from the start. */
export function crashedAtStart({ events }: Scenario): number {
  return events.reduce(
    (count, event) => count + (event.type === "crash" && event.at === 0 ? event.replicas.length : 0),
    0,
  );
}
