import type { Calls } from "@destiny/client/calls/calls";
import { present } from "@destiny/core/kernel/invariant";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { constantLatency } from "@destiny/simulator/network/latency";
import { expect, test } from "vitest";
import { beginFault } from "../crowd/faulty-replicas.ts";
import { LinkedCluster } from "../links/linked-cluster.ts";
import { BYTES_PER_MEGABIT, DELAYS } from "../links/simulate-links.ts";

const REPLICAS = 3;
const FAULTY = 2;
const RTT_MICROS = 1_000;

/** A cluster whose clients have had one reply each, from these coordinators. */
async function start(...coordinators: number[]) {
  const cluster = new LinkedCluster({
    protocol: present(loadedProtocol("destiny"), "a protocol"),
    n: REPLICAS,
    seed: 1,
    delays: DELAYS,
    parameters: newClusterParameters(REPLICAS, { replies: "proven" }),
    latency: () => constantLatency(RTT_MICROS / 2),
    mesh: { rates: new Array<number>(REPLICAS).fill(1_000 * BYTES_PER_MEGABIT) },
  });
  const { timing, world } = cluster;
  world.start();
  cluster.run(1e6);
  const begin = (connection: Calls, bytes: number): { millis: number } => {
    const began = timing.runningMillis();
    const call = { millis: Number.POSITIVE_INFINITY };
    const operation = encodeOperation(OperationKind.Command, encodePut("key", new Uint8Array(bytes)));
    void connection.execute(operation, { deadlineMillis: 60_000, resultBytesMax: 1 }).then(() => {
      call.millis = timing.runningMillis() - began;
    });
    return call;
  };
  const puts = coordinators.map((coordinator) => {
    const connection = cluster.connect(RTT_MICROS, coordinator);
    return (bytes: number) => begin(connection, bytes);
  });
  for (const put of puts) put(1);
  await timing.run(500_000);
  return {
    cluster,
    timing,
    put: (client: number, bytes: number) => present(puts[client], "a client")(bytes),
  };
}

test("a client leaves a coordinator that holds its request and claims progress, in time for a lock's renewal", async () => {
  const { cluster, timing, put } = await start(FAULTY);
  beginFault(cluster, "stall", [FAULTY]);
  const held = put(0, 4);
  await timing.run(5e6);
  expect(held.millis).toBeGreaterThan(2_500);
  expect(held.millis).toBeLessThan(3_000);
});

test("a short call behind a new connection's long request that is held makes the client leave as well", async () => {
  const { cluster, timing, put } = await start(FAULTY);
  beginFault(cluster, "stall", [FAULTY]);
  const long = put(0, 100_000);
  await timing.run(2e6);
  const short = put(0, 5);
  await timing.run(5e6);
  expect(long.millis).toBeGreaterThan(2_500);
  expect(Math.max(short.millis, long.millis - 2_000)).toBeLessThan(2_000);
});

test("the clients of other coordinators do not wait for batches that trickle", async () => {
  const { cluster, timing, put } = await start(0, FAULTY);
  present(cluster.world.mesh, "a mesh").misuse({ from: FAULTY, to: 1 }, { bytesPerSecond: 8_000 });
  const waits: { millis: number }[] = [];
  for (let round = 0; round < 9; round += 1) {
    const ballast = put(1, 100_000);
    for (let step = 0; step < 100 && ballast.millis === Number.POSITIVE_INFINITY; step += 1)
      await timing.run(100_000);
    waits.push(put(0, 1));
    await timing.run(500_000);
  }
  expect(Math.max(...waits.map(({ millis }) => millis))).toBeLessThan(50);
});
