import { expect, test } from "vitest";
import { closedLoad, type ScenarioEvent } from "./scenario.ts";
import { simulate } from "./simulate.ts";

const MILLISECOND = 1_000;
const SECOND = 1_000_000;
const WAN = "uniform:20";

function lag(replica: number, millis: number, at = SECOND / 2): ScenarioEvent {
  return { type: "lag", at, replicas: [replica], delay: millis * MILLISECOND };
}

/** Commands per second in the two seconds after `from`. */
function throughput(protocol: string, events: readonly ScenarioEvent[], from = 3 * SECOND): number {
  const result = simulate({
    protocol,
    replicas: 7,
    seed: 1,
    wan: WAN,
    profile: "paper-2022",
    without: [],
    exact: false,
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: closedLoad(12, 1, WAN),
    events,
    warmUp: from,
    duration: from + 2 * SECOND,
    loadFrom: 0,
    // With the usual 50 ms, so few clients fall into step with the O-primary, at a pace that depends on the seed.
    parameters: { suspicionDelay: 4 * SECOND, orderBatchDelay: 5 * MILLISECOND },
  });
  expect(result.violations).toEqual([]);
  return result.throughput;
}

/** One of six coordinators is slow, so five sixths of the clients can keep their pace. */
const OTHER_CLIENTS = 5 / 6;

test("destiny: a slow coordinator does not slow the clients of other coordinators", () => {
  const least = 0.95 * OTHER_CLIENTS * throughput("destiny", []);
  const changing = [lag(3, 1_000), lag(3, 0, 2 * SECOND), lag(3, 300, 3.5 * SECOND)];
  for (const events of [[lag(3, 100)], [lag(3, 1_000)], changing]) {
    expect(throughput("destiny", events)).toBeGreaterThan(least);
  }
});

test("destiny: distance and load make no coordinator slow, so the O-primary collects no votes for others", () => {
  const { roles } = simulate({
    protocol: "destiny",
    replicas: 19,
    seed: 1,
    wan: "azure",
    profile: "paper-2022",
    without: [],
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: closedLoad(600, 1, "azure"),
    events: [],
    warmUp: 0.4 * SECOND,
    duration: 1.2 * SECOND,
    exact: false,
  });
  expect(roles[0]?.role).toBe("primary");
  expect(Object.keys(roles[0]?.sentMessages ?? {})).not.toContain("Pull");
});

test("destiny: the clients of a slow coordinator move to another coordinator", () => {
  expect(throughput("destiny", [lag(3, 300)], 10 * SECOND)).toBeGreaterThan(0.95 * throughput("destiny", []));
});

test("destiny: an O-primary that is slow but causes no time-out is replaced", () => {
  expect(throughput("destiny", [lag(0, 300)], 8 * SECOND)).toBeGreaterThan(0.9 * throughput("destiny", []));
});

test("dqsbft: a slow replica costs no more than a crashed replica", () => {
  const crashed = throughput("dqsbft", [{ type: "crash", at: SECOND / 2, replicas: [3] }], 6 * SECOND);
  for (const millis of [300, 1_000]) {
    expect(throughput("dqsbft", [lag(3, millis)], 6 * SECOND)).toBeGreaterThan(0.95 * crashed);
  }
});
