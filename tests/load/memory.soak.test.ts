import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { resourceUse } from "@destiny/operator/local/resource-use";
import { expect, onTestFinished, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

const MEBIBYTE = 1_048_576;
const REPLICAS = [0, 1, 2];
const PIPELINE = 8;
const VALUE = "x".repeat(4_096);
/** A window lasts at least this long and has at least this many puts, however fast the machine is. */
const WINDOW_MILLIS = 4_000;
const WINDOW_PUTS = 1_000;
/** In the first windows the engine compiles code and caches fill. */
const WINDOWS_MAX = 8;
/** Half of what a window adds if a replica leaks one megabyte a second, or keeps every request. */
const GROWTH_MAX_BYTES = 2_000_000;
/** Catches only gross leaks of native memory, which the garbage collector does not count. */
const RESIDENT_MAX_BYTES = 768 * MEBIBYTE;

/** The bytes that a replica retains after a full garbage collection. */
async function retainedBytes(pid: number, folder: string): Promise<number> {
  const file = join(folder, String(pid));
  rmSync(file, { force: true });
  process.kill(pid, "SIGUSR2");
  await until("the replica has measured its memory", () => readFileSync(file).length > 0);
  return Number(readFileSync(file, "utf8"));
}

/** Overwrites the same few keys, so that the state does not grow. */
async function putForOneWindow(stores: readonly KeyValueClient[]): Promise<void> {
  const end = performance.now() + WINDOW_MILLIS;
  let puts = 0;
  const lanes = stores.flatMap((store) => Array.from({ length: PIPELINE }, () => store));
  await Promise.all(
    lanes.map(async (store, lane) => {
      for (; puts < WINDOW_PUTS || performance.now() < end; puts += 1) await store.put(`key-${lane}`, VALUE);
    }),
  );
}

test.runIf(process.platform === "linux")(
  "under a steady load no replica's memory grows, and a planted leak of one megabyte a second is found",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "destiny-memory-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const probe = new URL(
      `../support/load/memory-probe.mjs?${new URLSearchParams({ folder })}`,
      import.meta.url,
    );
    const runtimeOptions = ["--expose-gc", "--import", probe.href];
    const cluster = await TestCluster.start({ replicas: REPLICAS.length, runtimeOptions });
    onTestFinished(() => cluster.close());
    const clients = await Promise.all(REPLICAS.map((home) => cluster.client({ seed: cluster.seedAt(home) })));
    const stores = clients.map((client) => new KeyValueClient(client));
    const measure = (): Promise<number[]> =>
      Promise.all(REPLICAS.map((id) => retainedBytes(cluster.pid(id), folder)));

    /** The replicas that have grown in every one of these windows: a leak has no calm window. */
    const leaking = async (windows: number): Promise<number[]> => {
      let suspects = REPLICAS;
      let before = await measure();
      for (let window = 0; window < windows && suspects.length > 0; window += 1) {
        await putForOneWindow(stores);
        await cluster.converged();
        const after = await measure();
        suspects = suspects.filter((id) => (after[id] ?? 0) - (before[id] ?? 0) > GROWTH_MAX_BYTES);
        before = after;
      }
      return suspects;
    };

    expect(await leaking(WINDOWS_MAX)).toEqual([]);
    for (const id of REPLICAS)
      expect(resourceUse(cluster.pid(id))?.residentBytes).toBeLessThan(RESIDENT_MAX_BYTES);
    process.kill(cluster.pid(1), "SIGWINCH");
    expect(await leaking(2)).toContain(1);
  },
  600_000,
);
