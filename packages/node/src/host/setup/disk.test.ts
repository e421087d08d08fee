import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { Counter } from "@destiny/core/wire/statement";
import { openBls } from "@destiny/crypto/bls/open";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test, vi } from "vitest";
import { loadReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { createMetrics } from "../../observability/metrics.ts";
import { openDisk } from "./disk.ts";

test("the embedded signer answers in order, after the one write that makes the counters of a turn durable", async () => {
  const { directory } = await makeCluster({ schemes: { commits: "list", replies: "list" } });
  const configuration = loadReplicaConfiguration(join(directory, "replica-0"));
  const recorder = createMetrics({ processMetrics: false });
  const options = { recorder, log: () => {}, backend: openBls(() => {}) };
  const failed = vi.fn();
  const { store, signer, close } = await openDisk(configuration, options as never, failed);
  try {
    const { groups } = store.statistics();
    const answers: unknown[] = [];
    for (const seq of [1, 2, 2]) {
      const request = {
        instance: 0,
        counter: Counter.Order,
        value: { view: 0, seq },
        message: Uint8Array.of(seq),
      };
      present(signer.certifyThen, "a signer in this process")(
        { kind: "independent", ...request },
        ({ ok }) => {
          answers.push({ seq, ok, isDurable: store.durablePosition === store.barrier() });
        },
      );
    }
    expect(answers).toEqual([]);
    await vi.waitUntil(() => answers.length === 3, { timeout: 10_000 });
    expect(answers).toEqual([1, 2, 2].map((seq) => ({ seq, ok: true, isDurable: true })));
    expect(store.statistics().groups).toBe(groups + 1);
    expect(failed).not.toHaveBeenCalled();
  } finally {
    await close();
  }
});
