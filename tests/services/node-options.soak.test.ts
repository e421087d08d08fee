import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, defineService } from "destiny";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url);
const CALLS = defineService({
  name: "s",
  initial: () => ({}),
  commands: { look: (_state): boolean => true, has: (_state, _key: string): boolean => true },
});

async function makeCluster(rules: string, featureLevel: number) {
  const folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "service.mjs");
  writeFileSync(
    module,
    `import { defineService } from "${LIBRARY}";
    function look(state) {
      Promise.reject(new Error("late"));
      return (state.hasCollector = "gc" in globalThis);
    }
    const has = (state, key) => (state.has = key in {});
    export default defineService({ name: "s", rules: "${rules}", initial: () => ({}), commands: { look, has } });`,
  );
  const plan = { replicas: 3, module, checkpointPeriod: 4, parameters: { featureLevel } };
  const cluster = await TestCluster.make(plan);
  onTestFinished(() => cluster.close());
  return cluster;
}

async function startWith(cluster: TestCluster, id: number, options: string): Promise<void> {
  const others = process.env["NODE_OPTIONS"] ?? "";
  vi.stubEnv("NODE_OPTIONS", `${others} ${options}`);
  await cluster.local.startReplica(id).finally(() => vi.stubEnv("NODE_OPTIONS", others));
}

test("at level 7 a replica runs with --disable-proto, but the raise is refused", async () => {
  const cluster = await makeCluster("0.7", 7);
  await Promise.all([0, 1].map((id) => cluster.local.startReplica(id)));
  await expect(startWith(cluster, 2, '"--frozen-intrinsics"')).rejects.toThrow("Node's --frozen-intrinsics,");
  await startWith(cluster, 2, "--disable-proto=delete");
  expect(cluster.log(2)).toContain("with Node's --disable-proto,");

  const raise = () => destiny("upgrade", "--dir", cluster.local.directory);
  expect(await raise()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("replica 2 is not ready: with Node's --disable-proto,"),
  });
  await cluster.local.stopReplica(2);
  await cluster.local.startReplica(2);
  expect(await raise()).toMatchObject({ code: 0 });
});

test("a raise from level 6 waits for a replica with --disable-proto", async () => {
  const cluster = await makeCluster("0.6", 6);
  await Promise.all([0, 1].map((id) => cluster.local.startReplica(id)));
  await startWith(cluster, 2, "--disable-proto=delete");

  const raise = destiny("upgrade", "--dir", cluster.local.directory);
  await until("replica 2 is not ready", () => /--disable-proto.*not ready/.test(cluster.log(2)));
  await cluster.local.stopReplica(2);
  await cluster.local.startReplica(2);
  expect(await raise).toMatchObject({ code: 0 });
});

test("after a checkpoint, a replica starts without an option on which a call has depended", async () => {
  const cluster = await makeCluster("0.7", 7);
  for (const id of [0, 1, 2]) await startWith(cluster, id, "--disable-proto=delete");
  await using db = await connect(cluster.local.description);
  const service = CALLS(db);
  expect(await service.has("__proto__")).toBe(false);
  await cluster.converged(1);
  await cluster.local.stopReplica(2);
  await expect(cluster.local.startReplica(2)).rejects.toThrow("Replaying the log differs");

  await startWith(cluster, 2, "--disable-proto=delete");
  for (let call = 0; call < 12; call += 1) await service.look();
  await cluster.converged(13);
  await cluster.local.stopReplica(2);
  await cluster.local.startReplica(2);
  await service.look();
  await cluster.converged(14);
});
