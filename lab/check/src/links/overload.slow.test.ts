import { present } from "@destiny/core/kernel/invariant";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { constantLatency } from "@destiny/simulator/network/latency";
import { expect, test } from "vitest";
import { LinkedCluster } from "./linked-cluster.ts";
import { simulateLinks } from "./simulate-links.ts";

const protocol = present(loadedProtocol("destiny"), "a protocol");

test("70 connections with one put of 100 kB each keep the links in use, and none times out", async () => {
  const { ofLimit, errors, viewChanges } = await simulateLinks({
    protocol,
    replicas: 3,
    seed: 1,
    mbit: 4,
    rtt: 1,
    flowControl: true,
    clients: 70,
    calls: 1,
    bytes: 100_000,
    warmup: 10,
    seconds: 22,
  });
  expect([Object.keys(errors).filter((name) => name !== "OverloadedError"), viewChanges]).toEqual([[], 0]);
  expect(ofLimit).toBeGreaterThan(0.7);
});

test("80 connections whose puts need no credit leave a full coordinator for different ones, and none times out", async () => {
  const { ofLimit, errors } = await simulateLinks({
    protocol,
    replicas: 7,
    seed: 1,
    mbit: 1,
    rtt: 0.2,
    flowControl: true,
    clients: 80,
    calls: 1,
    bytes: 3_800,
    warmup: 20,
    seconds: 15,
  });
  expect(errors).toEqual({});
  expect(ofLimit).toBeGreaterThan(0.4);
});

test("300 short puts that share six connections fill links of 1 Mbit/s, and none fails", async () => {
  const { ofLimit, errors, viewChanges } = await simulateLinks({
    protocol,
    replicas: 3,
    seed: 1,
    mbit: 1,
    rtt: 0.2,
    flowControl: true,
    clients: 6,
    calls: 50,
    bytes: 500,
    warmup: 15,
    seconds: 20,
  });
  expect([errors, viewChanges]).toEqual([{}, 0]);
  expect(ofLimit).toBeGreaterThan(0.6);
});

test("ten times the links' rate for a minute keeps the throughput, bounds the backlog, and leaves latency normal", async () => {
  const n = 3;
  const rate = 240_000;
  const bytes = 8_000;
  const cluster = new LinkedCluster({
    protocol,
    n,
    seed: 1,
    parameters: newClusterParameters(n, { replies: "proven" }),
    delays: { diskMicros: 2_000, verifyMicros: 500, certifyMicros: 300, combineMicros: 500 },
    latency: () => constantLatency(500),
    mesh: { rates: Array(n).fill(rate), packetLoss: 0, lacksFlowControl: false },
  });
  const { timing } = cluster;
  cluster.world.start();
  cluster.run(1e6);
  const connections = Array.from({ length: 2 * n }, () => cluster.connect(1_000));
  const operation = encodeOperation(OperationKind.Command, encodePut("key", new Uint8Array(bytes)));
  const errors = new Set<string>();
  let served = 0;
  let open = 0;
  let latency = 0;
  const put = async (index: number): Promise<void> => {
    const begun = timing.runningMillis();
    open += 1;
    try {
      await connections[index % (2 * n)]?.execute(operation, { deadlineMillis: 30_000, resultBytesMax: 1 });
      served += 1;
      latency = timing.runningMillis() - begun;
    } catch (error) {
      errors.add((error as Error).name);
    }
    open -= 1;
  };
  const loneLatency = async (): Promise<number> => {
    while (open > 0) await timing.run(100_000);
    latency = Number.NaN;
    void put(0);
    await timing.run(1e6);
    return latency;
  };
  const normal = await loneLatency();

  let isLooping = true;
  const loop = async (index: number): Promise<void> => {
    while (isLooping && errors.size === 0) await put(index);
  };
  for (let index = 0; index < 2 * n * 12; index += 1) void loop(index);
  await timing.run(8e6);
  served = 0;
  await timing.run(10e6);
  const peak = served / 10;
  isLooping = false;
  await loneLatency();

  served = 0;
  for (let tenth = 0; tenth < 600; tenth += 1) {
    for (let index = 0; index < rate / bytes; index += 1) void put(index);
    await timing.run(100_000);
  }
  expect(peak).toBeGreaterThan((0.7 * rate) / bytes);
  expect(served / 60).toBeGreaterThan(0.9 * peak);
  expect(open).toBeLessThan(45 * peak);
  await loneLatency();
  await timing.run(3e6);
  expect(await loneLatency()).toBeLessThan(2 * normal);
  expect([...errors]).toEqual(["OverloadedError"]);
});
