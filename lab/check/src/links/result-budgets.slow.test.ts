import { resultOf } from "@destiny/client/calls/operation-result";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { decodeExisted, decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { constantLatency } from "@destiny/simulator/network/latency";
import { seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { LinkedCluster } from "./linked-cluster.ts";
import { DELAYS } from "./simulate-links.ts";

const N = 3;

const get = (key: string): Uint8Array => encodeOperation(OperationKind.Query, encodeGet(key));
const put = (key: string, bytes = 1): Uint8Array =>
  encodeOperation(OperationKind.Command, encodePut(key, new Uint8Array(bytes)));

/** Distant sites, and a client whose calls state no limit for their results. */
function begin(seed: number, oneWayMicros = 50_000) {
  const cluster = new LinkedCluster({
    protocol: present(loadedProtocol("destiny"), "a protocol"),
    n: N,
    seed,
    delays: DELAYS,
    parameters: newClusterParameters(N, { replies: "proven" }),
    latency: () => constantLatency(oneWayMicros),
  });
  cluster.world.start();
  cluster.run(1e6);
  const calls = cluster.connect(100_000).configure({ isOrdered: true });
  const call = (operation: Uint8Array) => calls.execute(operation, { deadlineMillis: 300_000 });
  const finish = async (): Promise<void> => {
    while (!calls.queue.isEmpty) await cluster.timing.run(2e5);
  };
  return { cluster, call, finish };
}

test("a connection's first 256 calls take five requests", async () => {
  const { call, finish } = begin(1);
  const made = Array.from({ length: 256 }, (_, i) => call(i % 2 === 0 ? put("key") : get("key")));
  await finish();
  expect(new Set((await Promise.all(made)).map(({ reply }) => reply)).size).toBe(5);
});

test("a steady load on a long link does not stand still at a full pipeline", async () => {
  const { cluster, call, finish } = begin(1, 80_000);
  const { timing } = cluster;
  void call(put("key"));
  await finish();
  const times: number[] = [];
  for (let count = 0; count < 150; count += 1) {
    const began = timing.runningMillis();
    void call(put("key")).then(() => times.push(timing.runningMillis() - began));
    await timing.run(5_000);
  }
  await finish();
  expect(Math.max(...times) - Math.min(...times)).toBeLessThan(130);
});

test.each(seedsFrom(0, 3))(
  "calls run once, in order, and get results that are far above their budget, despite losses and a crash: seed %i",
  async (seed) => {
    const { cluster, call, finish } = begin(seed);
    const random = new Random(seed);
    void call(put("large", 200_000));
    await finish();
    const loss = cluster.drop(({ from, to }) => Math.max(from, to) >= N && random.below(8) === 0);
    cluster.timing.after(random.below(2_000), () => cluster.crash(cluster.clients[0]?.coordinator ?? 0));
    const isLarge = (i: number): boolean => i >= 70 && i < 88;
    const made: ReturnType<typeof call>[] = [];
    for (let i = 0; i < 240; i += 1) {
      made.push(call(isLarge(i) ? get("large") : put(`key ${i}`)));
      if (i % 30 === 29) await cluster.timing.run(random.below(50_000));
    }
    await cluster.timing.run(5e6);
    loss.lift();
    await finish();

    const executed = await Promise.all(made);
    const seen = executed.map(({ reply, position }, i) => {
      const result = resultOf(reply.outcomes[position]);
      return isLarge(i) ? decodeValue(result)?.length : decodeExisted(result);
    });
    expect(seen).toEqual(made.map((_, i) => (isLarge(i) ? 200_000 : false)));
    const inOrder = executed.toSorted(
      (a, b) => a.reply.timestamp - b.reply.timestamp || a.position - b.position,
    );
    expect(inOrder.map((each) => executed.indexOf(each))).toEqual([...made.keys()]);
  },
);
