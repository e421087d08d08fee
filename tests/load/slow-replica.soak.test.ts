import { setTimeout as sleep } from "node:timers/promises";
import { KeyValueClient } from "@destiny/client/key-value-client";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { DelayingProxy } from "../support/faults/delaying-proxy.ts";
import { Load } from "../support/load/load.ts";
import { until } from "../support/until.ts";

/** The first O-primary. All other replicas dial it, so one proxy delays all its links. */
const SLOW = 0;
const DELAY_MILLIS = 400;
const MEASURED_MILLIS = 4_000;
/** No time-out expires at this delay, and a busy test machine does not look like a slow replica. */
const PARAMETERS = { pullDelay: 1_000_000, suspicionDelay: 4_000_000, checkpointPeriod: 64 };

async function putsPerSecond(load: Load): Promise<number> {
  const before = load.acknowledged.size;
  const start = performance.now();
  await sleep(MEASURED_MILLIS);
  return ((load.acknowledged.size - before) * 1_000) / (performance.now() - start);
}

const CLUSTERS = [
  { protocol: "destiny", replicas: 5 },
  { protocol: "dqsbft", replicas: 4 },
];

test.each(CLUSTERS)(
  "$protocol: a slow O-primary is replaced, and then does not delay the clients of other replicas",
  async ({ protocol, replicas }) => {
    const cluster = await TestCluster.make({ protocol, replicas, parameters: PARAMETERS });
    const proxy = await DelayingProxy.before(cluster, SLOW);
    onTestFinished(() => cluster.close().finally(() => proxy.close()));
    await cluster.local.start();
    const homes = [1, 2, 3];
    const load = await Load.start(cluster, { homes, pipeline: 1 });
    // The slow replica always has a batch under way.
    const store = new KeyValueClient(await cluster.client({ seed: cluster.seedAt(SLOW) }));
    const ticker = setInterval(() => store.put("slow", "value").catch(() => undefined), DELAY_MILLIS / 2);
    onTestFinished(() => clearInterval(ticker));
    await load.more(100);
    const undisturbed = await putsPerSecond(load);

    proxy.delayMillis = DELAY_MILLIS;
    const replaced = async (): Promise<boolean> =>
      (await cluster.local.status(1)).instances.at(-1)?.primary !== SLOW;
    await until("the O-primary is replaced", replaced, 40_000);
    await load.more(50);
    const disturbed = await putsPerSecond(load);
    clearInterval(ticker);
    await load.stop();

    // A put that waits for the slow replica takes two delays longer.
    const addedMillis = homes.length * 1_000 * (1 / disturbed - 1 / undisturbed);
    const rates = `${undisturbed.toFixed(0)} puts/s undisturbed, ${disturbed.toFixed(0)} with the delay`;
    expect(addedMillis, rates).toBeLessThan(DELAY_MILLIS);
    expect(load.failures).toEqual([]);
  },
  180_000,
);
