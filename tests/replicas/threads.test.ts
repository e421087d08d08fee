import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

const ENDING_THREAD = new URL("../support/faults/ending-thread.mjs", import.meta.url).href;

test("a replica has the threads of its setting, and fails when one of them ends", async () => {
  const cluster = await TestCluster.make({ replicas: 3, runtimeOptions: ["--import", ENDING_THREAD] });
  onTestFinished(() => cluster.close());
  const folder = cluster.local.replicaDirectory(0);
  const file = join(folder, "replica.json");
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), limits: { threads: 2 } }));
  vi.stubEnv("ENDING_THREAD", join(folder, "end"));
  await cluster.local.startReplica(0);
  await until("the log names the threads", () => cluster.log(0).includes('"threads":2'));

  writeFileSync(join(folder, "end"), "");

  await until("the replica has ended", () => cluster.local.processes.size === 0);
  expect(cluster.takeLost().join()).toContain(
    "ended with status 1: the replica failed: a thread for jobs has ended: exit status 3",
  );
});
