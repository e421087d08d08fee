import { fakeResult } from "@destiny/testkit/experiments/fake-result";
import { expect, test } from "vitest";
import { keyOf } from "../records/record.ts";
import type { RunResult } from "../run/run-result.ts";
import { continues } from "../run/steps.ts";
import { latencyAt } from "../statistics/interpolation.ts";
import { linesOf } from "../statistics/line.ts";
import { type Course, usedBy } from "./course.ts";
import { nextTrial } from "./next-load.ts";
import { crashedAtStart, crashedReplicas, loadPointOf } from "./scenarios.ts";
import { SECOND, type SweepSpecification } from "./specification.ts";
import { sweepCourses } from "./sweep.ts";

const SPECIFICATION: SweepSpecification = {
  kind: "sweep",
  wan: "azure",
  profile: "paper-2022",
  protocols: ["destiny", "no-such-protocol", "single-pbft"],
  grids: [{ replicas: [7], batches: [200], payloadBytes: [512] }],
  measuredMin: 2 * SECOND,
  repeats: { replicasMax: 7, seeds: [2, 3] },
  crashed: "none",
};

/** All runs that a course makes, in their order. */
function follow(course: Course, capacity: number, changes: Partial<RunResult> = {}): RunResult[] {
  const outcomes = new Map<string, RunResult>();
  for (;;) {
    const wanted = course.next((scenario) => outcomes.get(keyOf(scenario)));
    if (wanted.length === 0) return [...outcomes.values()];
    for (const scenario of wanted)
      outcomes.set(
        keyOf(scenario),
        fakeResult(scenario, () => capacity, changes),
      );
  }
}

function only<T>(items: readonly T[]): T {
  const [item] = items;
  if (item === undefined) throw new Error("nothing");
  return item;
}

test("protocols that the catalogue lacks are skipped", () => {
  expect(sweepCourses(SPECIFICATION).map(({ protocol }) => protocol)).toEqual(["destiny", "single-pbft"]);
});

test.each([4_000, 50_000, 300_000])("a peak of %d is found and shown, with a curve below it", (capacity) => {
  const line = only(linesOf(follow(only(sweepCourses(SPECIFICATION)), capacity)));
  expect(line).toMatchObject({ search: "plateau", peak: { throughput: capacity } });
  expect(line.kneeThroughput.count).toBe(3);
  expect(latencyAt(line.points, capacity / 2)).toBeCloseTo(200);
  expect(linesOf([line.peak.outcome])).toMatchObject([{ search: "open" }]);
});

test("a rough search ends once latency has tripled, and calls its peak a lower bound", () => {
  const exact = follow(only(sweepCourses(SPECIFICATION)), 100_000);
  const rough = follow(only(sweepCourses({ ...SPECIFICATION, rough: true })), 100_000);
  const highestLoad = (runs: RunResult[]): number => Math.max(...runs.map((run) => loadPointOf(run).load));
  expect(highestLoad(rough)).toBeLessThan(highestLoad(exact));
  expect(only(linesOf(rough))).toMatchObject({ search: "open", peak: { throughput: 100_000 } });
});

test("after a long step that ends near the time-outs, a lower load is tried before a higher one", () => {
  const point = (load: number, throughput: number, latencyMs: number) =>
    ({ load, throughput, latencyMs, busy: 1, settled: true }) as const;
  const stepTo = (latencyMs: number) => [point(75, 83_000, 1_900), point(300, 94_000, latencyMs)];
  expect(nextTrial(stepTo(5_000), 10)?.load).toBe(450);
  expect(nextTrial(stepTo(6_400), 10)?.load).toBe(200);
  expect(nextTrial([...stepTo(6_400), point(200, 85_000, 4_700)], 10)?.load).toBe(450);
  const beyond = [
    point(10, 30_000, 900),
    point(30, 60_000, 1_000),
    point(60, 70_000, 1_700),
    point(400, 85_000, 6_500),
  ];
  expect(nextTrial([...beyond, point(600, 94_000, 9_100)], 10)).toBeUndefined();
});

test("a dip does not end the search of a protocol that is busy at every load", () => {
  const point = (load: number, throughput: number, latencyMs: number) =>
    ({ load, throughput, latencyMs, busy: 1, settled: true }) as const;
  const dip = [point(21, 35_000, 1_200), point(58, 51_000, 2_200), point(87, 46_000, 3_800)];
  expect(nextTrial(dip, 10)?.load).toBe(174);
});

test("a resource that is equally busy at every load does not shorten the steps", () => {
  const bottleneck = { role: "primary", resource: "latency", busy: 0.7 } as const;
  const points = follow(only(sweepCourses(SPECIFICATION)), 900_000, { bottleneck }).map(loadPointOf);
  expect(points.slice(0, 3).map(({ load }) => load)).toEqual([2, 8, 32]);
});

test("a run that disagrees with Little's law goes on once, if the next span gives the same throughput", () => {
  const latencyMs = { mean: 160, p50: 160, p90: 160, p99: 160, max: 160 };
  const points = follow(only(sweepCourses(SPECIFICATION)), 50_000, { latencyMs }).map(loadPointOf);
  expect(points.slice(0, 3).map(({ load }) => load)).toEqual([2, 2, 8]);
});

test("a run goes on until it has settled, and then with a higher load", () => {
  const runs = follow(only(sweepCourses(SPECIFICATION)), 4_000).slice(0, 3);
  expect(runs.map(loadPointOf)).toMatchObject([
    { load: 2, settled: false },
    { load: 2, settled: true },
    { load: 8 },
  ]);
  runs.reduce((before, next) => {
    expect(continues(next.scenario, before.scenario)).toBe(true);
    return next;
  });
});

test("a load whose answers come in waves has not settled", () => {
  const [run] = follow(only(sweepCourses(SPECIFICATION)), 50_000);
  if (run === undefined) throw new Error("no run");
  const { throughput } = run;
  const seconds = (...shares: number[]): number[] => shares.map((share) => share * throughput);
  expect(loadPointOf({ ...run, timeline: seconds(0, 0.6, 1.4) }).settled).toBe(true);
  expect(loadPointOf({ ...run, timeline: seconds(1, 0.4, 1.6) }).settled).toBe(false);
  // More than the clients' requests under way allow for long was a wave.
  const regions = Object.fromEntries(Array.from({ length: 10 }, (_, each) => [each, run]));
  expect(loadPointOf({ ...run, regions, throughput: 2 * throughput }).throughput).toBeCloseTo(throughput);
  // A count that is too low by less than a pause between two waves says nothing against Little's law.
  const low = { ...run, regions, throughput: 0.9 * throughput };
  expect(loadPointOf({ ...low, pauseMs: 400 }).throughput).toBeCloseTo(throughput);
  expect(loadPointOf(low).throughput).toBeCloseTo(low.throughput);
});

test("only large clusters of Dispel and RCC have a longer pull delay", () => {
  const grids = [{ replicas: [49, 97, 301], batches: [200], payloadBytes: [512] }];
  const delaysOf = (protocol: string): (number | undefined)[] =>
    sweepCourses({ ...SPECIFICATION, protocols: [protocol], grids }).map(
      (course) => only(course.next(() => undefined)).parameters?.pullDelay,
    );
  expect(delaysOf("dispel")).toEqual([undefined, 1.94 * SECOND, 6.02 * SECOND]);
  expect(delaysOf("rcc")).toEqual([undefined, undefined, 6.02 * SECOND]);
  expect(delaysOf("destiny")).toEqual([undefined, undefined, undefined]);
});

test("MirBFT alone executes on behind unstable checkpoints, as the authors' program does", () => {
  const grids = [{ replicas: [301], batches: [200], payloadBytes: [512] }];
  const waits = sweepCourses({ ...SPECIFICATION, protocols: ["mirbft-static", "rcc", "destiny"], grids })
    .map((course) => only(course.next(() => undefined)))
    .map(({ protocol, unboundedCheckpoints }) => [protocol, unboundedCheckpoints !== true]);
  expect(Object.fromEntries(waits)).toEqual({ "mirbft-static": false, rcc: true, destiny: true });
});

test("only large clusters of Chained HotStuff have time-outs that outlast a turn of all leaders", () => {
  const grids = [{ replicas: [19, 301], batches: [200], payloadBytes: [512] }];
  const failed = { protocols: ["chained-hotstuff", "rcc"], crashed: "f", loadFrom: 18 * SECOND } as const;
  const runs = sweepCourses({ ...SPECIFICATION, ...failed, grids }).map((course) =>
    only(course.next(() => undefined)),
  );
  const delays = runs.map(({ parameters }) => parameters?.suspicionDelay);
  expect(delays).toEqual([undefined, 90.3 * SECOND, undefined, undefined]);
  expect(runs.map(({ loadFrom = 0 }) => loadFrom / SECOND)).toEqual([18, 98.3, 18, 18]);
});

test("a sweep uses exactly the runs that it has asked for", () => {
  const course = only(sweepCourses(SPECIFICATION));
  const runs = follow(course, 50_000);
  const outcomes = new Map(runs.map((outcome) => [keyOf(outcome.scenario), outcome]));
  const used = new Set(usedBy([course], (scenario) => outcomes.get(keyOf(scenario))).map(keyOf));
  expect(used).toEqual(new Set(outcomes.keys()));
});

test("with failures, f replicas are down from the start, never the first, spread over the regions", () => {
  const [destiny, pbft] = sweepCourses({
    ...SPECIFICATION,
    grids: [{ replicas: [97], batches: [200], payloadBytes: [512] }],
    crashed: "f",
  });
  const scenarios = [destiny, pbft].map((course) => only(course?.next(() => undefined) ?? []));
  expect(scenarios.map(crashedAtStart)).toEqual([48, 32]);
  const [event] = scenarios[0]?.events ?? [];
  if (event?.type !== "crash") throw new Error("no crash");
  expect(event.replicas).not.toContain(0);
  const perRegion = Array.from({ length: 10 }, (_, region) => {
    return event.replicas.filter((replica) => replica % 10 === region).length;
  });
  expect(Math.max(...perRegion) - Math.min(...perRegion)).toBeLessThanOrEqual(1);
});

test.each(["destiny", "dqpbft"])(
  "%s: at any size, different replicas are down, and never the first",
  (protocol) => {
    for (let n = 4; n <= 301; n += 1) {
      const down = crashedReplicas(protocol, n);
      expect(new Set(down.filter((replica) => replica > 0 && replica < n)).size).toBe(down.length);
    }
  },
);
