import { setTimeout as sleep } from "node:timers/promises";
import { KeyValueClient } from "@destiny/client/key-value-client";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { DelayingProxy } from "../support/faults/delaying-proxy.ts";
import { until } from "../support/until.ts";

/** The first O-primary. All other replicas dial it, so one proxy delays all its links. */
const SLOW = 0;
const DELAY_MILLIS = 400;
/** Clients pause between puts, so that latency and not the processor limits the throughput. */
const THINK_MILLIS = 500;
const WINDOW_MILLIS = 3_000;
/** Windows with and without the delay alternate, so that other load on the machine affects both alike. */
const WINDOW_PAIRS = 5;
const PARAMETERS = { pullDelay: 1_000_000, suspicionDelay: 4_000_000, checkpointPeriod: 64 };

/**
 * Puts and pauses in turns for one window, and returns the puts per second. Only whole turns count, because
 * a count per fixed time would be too coarse.
 */
async function putsPerSecond(store: KeyValueClient, startAfterMillis: number): Promise<number> {
  await sleep(startAfterMillis);
  const start = performance.now();
  let puts = 0;
  for (; performance.now() - start < WINDOW_MILLIS; puts += 1) {
    await store.put("key", "value");
    await sleep(THINK_MILLIS);
  }
  return (puts * 1_000) / (performance.now() - start);
}

async function throughputOf(stores: readonly KeyValueClient[]): Promise<number> {
  const rates = stores.map((store, index) => putsPerSecond(store, (index * THINK_MILLIS) / stores.length));
  return (await Promise.all(rates)).reduce((sum, rate) => sum + rate);
}

test("destiny: beside a slow replica, the clients of other replicas keep 0.9 of their throughput", async () => {
  const cluster = await TestCluster.make({ protocol: "destiny", replicas: 5, parameters: PARAMETERS });
  const proxy = await DelayingProxy.before(cluster, SLOW);
  onTestFinished(() => cluster.close().finally(() => proxy.close()));
  await cluster.local.start();
  const storeAt = async (coordinator: number): Promise<KeyValueClient> =>
    new KeyValueClient(await cluster.client({ seed: cluster.seedAt(coordinator) }));
  const stores = await Promise.all([1, 2, 3, 4].map(storeAt));
  // The slow replica always has a batch under way.
  const slowStore = await storeAt(SLOW);
  const ticker = setInterval(() => slowStore.put("slow", "value").catch(() => undefined), DELAY_MILLIS / 2);
  onTestFinished(() => clearInterval(ticker));

  proxy.delayMillis = DELAY_MILLIS;
  const isReplaced = async (): Promise<boolean> => {
    await throughputOf(stores);
    return (await cluster.local.status(1)).instances.at(-1)?.primary !== SLOW;
  };
  await until("the O-primary is replaced", isReplaced, 60_000);

  const throughputWith = async (delayMillis: number): Promise<number> => {
    proxy.delayMillis = delayMillis;
    await sleep(2 * DELAY_MILLIS);
    return throughputOf(stores);
  };
  const ratios: number[] = [];
  for (let pair = 0; pair < WINDOW_PAIRS; pair += 1) {
    const undisturbed = await throughputWith(0);
    const disturbed = await throughputWith(DELAY_MILLIS);
    process.stdout.write(
      `${undisturbed.toFixed(2)} puts/s undisturbed, ${disturbed.toFixed(2)} with the delay\n`,
    );
    ratios.push(disturbed / undisturbed);
  }
  clearInterval(ticker);

  // The ratio is about 0.4 if every put waits for a round trip to the slow replica.
  expect(ratios.sort((a, b) => a - b)[WINDOW_PAIRS >> 1]).toBeGreaterThanOrEqual(0.9);
});
