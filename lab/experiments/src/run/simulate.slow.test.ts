import { expect, test } from "vitest";
import type { Scenario } from "./scenario.ts";
import { Simulation, simulate } from "./simulate.ts";

const SECOND = 1_000_000;

function scenario(changes: Partial<Scenario> = {}): Scenario {
  return {
    protocol: "destiny",
    replicas: 4,
    seed: 1,
    duration: 3 * SECOND,
    warmUp: SECOND,
    wan: "azure",
    profile: "paper-2022",
    without: [],
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: { type: "closed", clientsPerRegion: 1, inFlight: 2 },
    events: [],
    exact: false,
    ...changes,
  };
}

/** Everything that follows from the scenario. */
function facts(changes: Partial<Scenario> = {}): object {
  const { wall, ...outcome } = simulate(scenario(changes));
  expect(wall.delivered).toBeGreaterThan(0);
  return outcome;
}

test("the same scenario gives the same outcome, and another seed another trace", () => {
  expect(facts()).toEqual(facts());
  expect(simulate(scenario({ seed: 2 })).traceHash).not.toBe(simulate(scenario()).traceHash);
});

test.each([4, 19])(
  "a run of %d replicas that continues another has the outcome that it has alone",
  (replicas) => {
    const light = { at: 0, spread: SECOND / 5, clients: 1 };
    const common = { protocol: "single-pbft", replicas };
    const first = scenario({ ...common, steps: [light], warmUp: 0.4 * SECOND, duration: SECOND });
    const load = { type: "closed", clientsPerRegion: 3, inFlight: 2 } as const;
    const steps = [light, { ...light, at: SECOND, clients: 3 }];
    const higher = scenario({ ...common, steps, load, warmUp: 1.4 * SECOND, duration: 2 * SECOND });
    const simulation = new Simulation(first);
    const { latencyMs } = simulation.run(first);
    for (const next of [higher, { ...higher, warmUp: 2 * SECOND, duration: 3 * SECOND }]) {
      expect([next, { ...next, seed: 2 }, first].map((each) => simulation.leadsTo(each))).toEqual([
        true,
        false,
        false,
      ]);
      const { wall, ...outcome } = simulation.run(next);
      expect(outcome).toEqual(facts(next));
      expect(outcome.latencyMs.mean).toBeGreaterThan(latencyMs.mean);
    }
  },
);

test.each(["destiny", "dqpbft", "single-pbft", "single-linear-hybster"])(
  "%s answers all regions, and nothing is violated",
  (protocol) => {
    const { violations, errors, regions, executed, timeline } = simulate(scenario({ protocol }));
    expect([violations, errors]).toEqual([[], 0]);
    expect(Object.values(regions).every(({ throughput }) => throughput > 0)).toBe(true);
    expect((timeline[1] ?? 0) + (timeline[2] ?? 0)).toBe(executed);
  },
);

test("a primary keeps a quarter of its window free: under overload no second passes without answers", () => {
  // Its backups learn of a stable checkpoint later than it does, and refuse what is beyond their windows.
  const load = { type: "closed", clientsPerRegion: 40, inFlight: 1 } as const;
  const { timeline, throughput } = simulate(
    scenario({ protocol: "single-sbft", replicas: 7, load, duration: 4 * SECOND }),
  );
  for (const second of timeline.slice(1)) expect(second).toBeGreaterThan(throughput / 2);
  expect(throughput).toBeGreaterThan(60_000);
});

test("a client that is answered before its coordinator has executed asks again, and loses no request", () => {
  const load = { type: "closed", clientsPerRegion: 2, inFlight: 1 } as const;
  const large = { batch: 4_000, bundle: 4_000, duration: 20 * SECOND };
  const { errors, latencyMs } = simulate(
    scenario({ protocol: "chained-hotstuff", replicas: 19, load, ...large }),
  );
  expect(errors).toBe(0);
  // After 15 s it would ask everybody.
  expect(latencyMs.p99).toBeLessThan(15_000);
});

test("processors and bandwidth cost time", () => {
  const whole = simulate(scenario()).latencyMs.mean;
  expect(simulate(scenario({ without: ["cpu"] })).latencyMs.mean).toBeLessThan(whole);
  expect(simulate(scenario({ without: ["bandwidth"] })).latencyMs.mean).toBeLessThan(whole);
});

test("an open loop counts from when a request was due", () => {
  const load = { type: "open", requestsPerSecond: 20 } as const;
  const { executed, latencyMs } = simulate(scenario({ load, duration: 11 * SECOND }));
  expect(executed / 200 / 10).toBeGreaterThan(17);
  expect(executed / 200 / 10).toBeLessThan(23);
  expect(latencyMs.p50).toBeGreaterThan(50);
});

test("a simulation goes on after a replica's crash, and raises the load at the given time", () => {
  const crash = { type: "crash", at: 0, replicas: [3] } as const;
  const more = { type: "scale-load", at: 4 * SECOND, factor: 2, regions: ["eastus"] } as const;
  const { violations, timeline, regions } = simulate(
    scenario({ replicas: 7, duration: 8 * SECOND, events: [crash, more] }),
  );
  expect(violations).toEqual([]);
  expect(regions["southcentralus"]?.throughput).toBeGreaterThan(0);
  expect(timeline[6]).toBeGreaterThan((timeline[3] ?? 0) * 1.05);
});

test("a coordinator killed while it sends leaves a batch that is ordered and not disseminated: all wait for it", () => {
  const load = { type: "closed", clientsPerRegion: 4, inFlight: 1 } as const;
  // Batches of 4 MB: three copies take 16 ms to leave, the first of them to the replica that orders.
  const large = { protocol: "dqpbft", payloadBytes: 20_000, load, without: ["cpu"] } as const;
  // The replicas bypass the coordinator after a tenth of this time, which is later than their usual pull.
  const parameters = { suspicionDelay: 20 * SECOND };
  const pauses = Array.from({ length: 16 }, (_, moment) => 1_500_000 + moment * 7_000).map((at) => {
    const events = [{ type: "crash", at, replicas: [3] }] as const;
    return simulate(scenario({ ...large, parameters, duration: at + 2 * SECOND, events })).pauseMs;
  });
  expect(Math.min(...pauses)).toBeLessThan(400);
  expect(Math.max(...pauses)).toBeGreaterThan(1_000);
});

test.each(["single-pbft", "single-linear-hybster", "dqpbft", "destiny"])(
  "%s: the primary of the one order crashes, and the next one serves all clients",
  (protocol) => {
    const crash = { type: "crash", at: 2 * SECOND, replicas: [0] } as const;
    const parameters = { suspicionDelay: 2 * SECOND, viewChangeDelay: 2 * SECOND };
    const changes = { protocol, replicas: 7, duration: 16 * SECOND, events: [crash], parameters };
    const { violations, timeline } = simulate(scenario(changes));
    expect(violations).toEqual([]);
    expect(Math.min(...timeline.slice(3, 8))).toBe(0);
    expect(timeline.at(-1)).toBeGreaterThan((timeline[1] ?? 0) / 2);
  },
);

test.each(["destiny", "dqpbft", "dqhybster"])(
  "%s: time slices and counted votes change little, also with a crash",
  (protocol) => {
    const load = { type: "closed", clientsPerRegion: 4, inFlight: 1 } as const;
    const events = [{ type: "crash", at: 0, replicas: [17, 18] }] as const;
    const changes = { protocol, replicas: 19, load, events };
    const fast = simulate(scenario(changes));
    const exact = simulate(scenario({ ...changes, exact: true }));
    expect(fast.traceHash).not.toBe(exact.traceHash);
    expect(fast.traceHash).toBe(simulate(scenario(changes)).traceHash);
    expect(fast.throughput / exact.throughput).toBeCloseTo(1, 1);
    expect(fast.latencyMs.mean / exact.latencyMs.mean).toBeCloseTo(1, 1);
    expect((fast.roles[1]?.busy.loop ?? 0) / (exact.roles[1]?.busy.loop ?? 0)).toBeCloseTo(1, 1);
  },
);

test.each(["rcc", "mirbft-static"])(
  "%s: two early requests get a crashed replica replaced before clients begin",
  (protocol) => {
    const events = [{ type: "crash", at: 0, replicas: [3] }] as const;
    const times = { loadFrom: 18 * SECOND, warmUp: 19 * SECOND, duration: 20 * SECOND };
    const { timeline, throughput } = simulate(scenario({ protocol, events, ...times }));
    expect(timeline.slice(0, 18).reduce((sum, each) => sum + each)).toBe(2 * 200);
    expect(throughput).toBeGreaterThan(10_000);
  },
);

test.each(["single-pbft", "mirbft-static", "destiny"])(
  "%s: a replica that skips entries by a state transfer violates nothing",
  (protocol) => {
    const { violations, timeline } = simulate(
      scenario({
        protocol,
        wan: "uniform:10",
        duration: 3 * SECOND,
        parameters: {
          checkpointPeriod: 8,
          statusPeriod: SECOND / 10,
          pullDelay: SECOND / 10,
          suspicionDelay: SECOND / 5,
        },
        events: [{ at: SECOND / 10, type: "partition", groups: [[0, 1, 2], [3]], until: 2 * SECOND }],
      }),
    );
    expect(violations).toEqual([]);
    expect(timeline[2]).toBeGreaterThan(0);
  },
);
