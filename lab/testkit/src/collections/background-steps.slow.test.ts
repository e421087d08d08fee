import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { Simulation, type SimulationOptions } from "../simulation.ts";
import { textsOf } from "../time/diary.ts";
import { request, Stage } from "../time/stage.ts";

const SECOND = 1_000_000;
const HOUR_MILLIS = 3_600_000;

const v1 = defineService({
  name: "numbers",
  collections: { numbers: collection<number>() },
  commands: {
    fill({ numbers }, count: number) {
      for (let at = 0; at < count; at += 1) numbers.set(`${at}`, at);
    },
    fillLater: (_state, count: number, { schedule }) => void schedule(1, "fill", count),
  },
});

/** Its values are so large that a step converts only six entries. */
const v2 = defineService({
  name: "numbers",
  version: 2,
  previous: v1,
  collections: { numbers: collection<[number, string]>().withIndexes({ value: ([value]) => value }) },
  convertEach: { numbers: (old) => [-old, "x".repeat(200_000)] },
  commands: {
    lowest: ({ numbers }) => [...numbers.index("value").keys({ limit: 1 })],
    get: ({ numbers }, key: string) => numbers.get(key)?.[0],
    later: (_state, _, { schedule }) => void schedule(1, "lowest"),
    time: (_state, _, { now }) => now,
  },
});

/** Version 2 directly after an upgrade with so many entries. */
function upgraded(count: number): Service {
  const before = v1.create();
  const after = v2.create();
  before.apply(v1.command("fill", count));
  new Convertible(before, [v1, v2]).prepare("2")();
  after.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
  after.state.load(pagesOf(before.state));
  return after;
}

const operationOf = (command: Uint8Array) => [encodeOperation(OperationKind.Command, command)];

function start(name: string, count: number, options: Partial<SimulationOptions<Service>> = {}) {
  const protocol = present(loadedProtocol(name), "a protocol");
  const n = protocol.faults(4).kind === "hybrid" ? 3 : 4;
  const cluster = new Simulation({
    protocol,
    n,
    seed: 1,
    service: () => upgraded(count),
    retryMicros: SECOND,
    ...options,
  });
  const { world } = cluster;
  const status = (self: number) => cluster.replica(self).status();
  const remaining = (self: number) => status(self).conversions?.[0]?.remaining ?? 0;
  const runUntil = (holds: () => boolean) => world.engine.run(world.engine.now + 60 * SECOND, holds);
  const call = (command: Uint8Array): string[] => {
    const submission = cluster.addClient(1).submit(operationOf(command));
    runUntil(() => submission.results !== null);
    return textsOf(submission.results);
  };
  return { cluster, world, all: world.hosts.map((_, self) => self), status, remaining, runUntil, call };
}

test.each(ALL_PROTOCOLS.map(({ name }) => name))(
  "%s: an idle cluster converts its entries, and then writes no slots",
  (name) => {
    const { world, all, status, remaining, call } = start(name, 7);
    world.run(5 * SECOND);
    expect(all.map(remaining)).toEqual(all.map(() => 0));
    const { executed } = status(0);
    world.run(5 * SECOND);
    expect([status(0).executed, world.reports]).toEqual([executed, []]);
    expect(call(v2.command("lowest"))).toEqual(['["6"]']);
  },
);

test.each(["destiny", "single-pbft"])(
  "%s: steps run while a replica is down, and while all clocks disagree",
  (name) => {
    const { cluster, world, all, remaining, runUntil } = start(name, 13);
    for (const self of all) world.setClockOffset(self, -self * HOUR_MILLIS);
    cluster.crash(0);
    runUntil(() => remaining(1) === 0);
    expect(remaining(1)).toBe(0);
  },
);

test("a conversion continues after a restart of all replicas and after a state transfer, while commands run", () => {
  const parameters = { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 };
  const { cluster, world, all, status, remaining, runUntil, call } = start("dqpbft", 150, { parameters });
  cluster.crash(3);
  expect(call(v2.command("get", "149"))).toEqual(["-149"]);
  expect(Number(call(v2.command("time"))[0])).toBeGreaterThan(0);
  runUntil(() => remaining(0) <= 24);
  for (const self of [0, 1, 2]) cluster.crash(self);
  for (const self of all) cluster.restart(self);
  expect(remaining(0)).toBeGreaterThan(0);
  runUntil(() => all.every((self) => remaining(self) === 0));
  expect(call(v2.command("lowest"))).toEqual(['["149"]']);
  world.run(3 * SECOND);
  expect(status(3).transfers).toBeGreaterThan(0);
  expect(status(3).checkpoint).toEqual(status(0).checkpoint);
});

test("the readings of one replica run no step, and a request that needs the time waits for clocks that agree", () => {
  const stage = new Stage({}, { service: upgraded(30) });
  const remaining = () => stage.state.background()?.progress()[0]?.remaining;
  for (const clock of [1, 2, 3]) stage.run(stage.reading("host 0", clock));
  expect(remaining()).toBe(30);
  stage.run(stage.reading("host 1", HOUR_MILLIS));
  expect([remaining(), stage.state.time.now]).toEqual([24, 0]);

  stage.run(request("client", 1, operationOf(v2.command("time"))));
  expect(stage.run(stage.reading("host 0", 5), stage.reading("host 1", HOUR_MILLIS))).toEqual([]);
  expect(stage.run(stage.reading("host 2", 5))).toEqual([["5"]]);
  expect(remaining()).toBe(18);
});

test("a scheduled command that meets an unfinished index runs again after the build", () => {
  const stage = new Stage({}, { service: upgraded(7) });
  stage.run(request("client", 1, operationOf(v2.command("later"))));
  const scheduledAt = (clock: number): number => {
    stage.agree(clock);
    return stage.state.time.scheduled;
  };
  expect([5, 1_004, 1_005].map(scheduledAt)).toEqual([1, 1, 0]);
  expect(stage.failures).toEqual([]);
});

test.each([
  ["fill", 100_000, true],
  ["fillLater", 100_000, true],
  ["fill", 1_000_000, false],
] as const)("the writes of %s reach checkpointBytes %i: %s", (name, bytes, isDue) => {
  const { call, status, runUntil } = start("destiny", 0, {
    service: () => v1.create(),
    parameters: { checkpointBytes: bytes },
  });

  call(v1.command(name, 1_000));
  runUntil(() => status(0).stable > 0);

  expect(status(0).stable > 0).toBe(isDue);
});
