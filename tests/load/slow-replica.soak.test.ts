import { expect, onTestFinished, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { DelayingProxy } from "../support/faults/delaying-proxy.ts";
import { Load } from "../support/load/load.ts";
import { until } from "../support/until.ts";

/** The first O-primary. All other replicas dial it, so one proxy delays all its links. */
const SLOW = 0;
const DELAY_MILLIS = 400;
/** No time-out expires at this delay, and a busy test machine does not look like a slow replica. */
const PARAMETERS = { pullDelay: 1_000_000, suspicionDelay: 4_000_000, checkpointPeriod: 64 };

const CLUSTERS = [
  { protocol: "destiny", replicas: 5 },
  { protocol: "dqsbft", replicas: 4 },
];

test.each(CLUSTERS)(
  "$protocol: a slow O-primary is replaced, and no call of the other replicas' clients fails",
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

    proxy.delayMillis = DELAY_MILLIS;
    const replaced = async (): Promise<boolean> =>
      (await cluster.local.status(1)).instances.at(-1)?.primary !== SLOW;
    await until("the O-primary is replaced", replaced);
    await load.more(50);
    clearInterval(ticker);
    await load.stop();

    expect(load.failures).toEqual([]);
  },
);
