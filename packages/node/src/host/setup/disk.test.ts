import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { Counter } from "@destiny/core/wire/statement";
import { openBls } from "@destiny/crypto/bls/open";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test, vi } from "vitest";
import { loadReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { createMetrics } from "../../observability/metrics.ts";
import { type Disk, openDisk } from "./disk.ts";

function open(folder: string, failed = (): void => {}): Promise<Disk> {
  const recorder = createMetrics({ processMetrics: false });
  const options = { recorder, log: () => {}, backend: openBls(() => {}) };
  return openDisk(loadReplicaConfiguration(folder), options as never, failed);
}

test("the embedded signer answers in order, after the one write that makes the counters of a turn durable", async () => {
  const { directory } = await makeCluster({ schemes: { commits: "list", replies: "list" } });
  const failed = vi.fn();
  const { store, signer, close } = await open(join(directory, "replica-0"), failed);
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
    await vi.waitUntil(() => answers.length === 3, { timeout: 60_000 });
    expect(answers).toEqual([1, 2, 2].map((seq) => ({ seq, ok: true, isDurable: true })));
    expect(store.statistics().groups).toBe(groups + 1);
    expect(failed).not.toHaveBeenCalled();
  } finally {
    await close();
  }
});

test("the embedded signer of another replica is refused, and its folder stays as it was", async () => {
  const [own = "", other = ""] = (await makeCluster()).replicaDirectories;
  await (await open(other)).close();
  rmSync(join(own, "signer"), { recursive: true });
  cpSync(join(other, "signer"), join(own, "signer"), { recursive: true });
  await expect(open(own)).rejects.toThrow("the trusted signer is not that of replica 0");
  for (const name of ["signer/state.json", "signer/counters"])
    expect(readFileSync(join(own, name))).toEqual(readFileSync(join(other, name)));
});
