import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "destiny";
import { expect, test } from "vitest";
import { runUntilItEnds } from "../support/clusters/run-replica.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

/** Changes one byte of the first record in a replica's log that contains the text. */
function damageRecord(replica: string, text: string): void {
  const folder = join(replica, "data", "log");
  const path = join(folder, readdirSync(folder)[0] ?? "");
  const bytes = readFileSync(path);
  const at = bytes.indexOf(text);
  expect(at).toBeGreaterThan(0);
  writeFileSync(path, bytes.fill(0, at, at + 1).subarray(0, at + 1), { flag: "r+" });
}

test("a damaged record below a checkpoint is logged while a peer catches up, and a live one refuses the start with advice", async () => {
  const cluster = await TestCluster.start({ replicas: 3, checkpointPeriod: 16 });
  const { local } = cluster;
  try {
    await using db = await connect(local.description);
    await db.put("key", "first");
    await local.stopReplica(2);
    await db.put("key", "a retired value".repeat(20));
    while ((await cluster.status(0)).executed < 32) await db.put("key", "filler");
    await until("the checkpoint is stable", async () => (await cluster.status(0)).stable >= 32);
    await db.put("key", "a live value".repeat(20));
    await db.put("key", "last");
    // The restart empties the queues of messages for replica 2.
    await Promise.all([0, 1].map((id) => local.stopReplica(id)));
    damageRecord(local.replicaDirectory(0), "a retired value");
    damageRecord(local.replicaDirectory(1), "a live value");

    const [refused] = await Promise.all([
      runUntilItEnds(local.replicaDirectory(1)),
      local.startReplica(0),
      local.startReplica(2),
    ]);
    expect(refused.code).toBe(2);
    expect(refused.lines).toContainEqual(
      expect.stringMatching(/^destiny: .* is damaged.* Move the replica's data folder aside/),
    );
    await until("replica 2 has caught up", async () => (await cluster.status(2)).executed >= 32);
    expect(cluster.log(0)).toMatch(/0\.log".*stored data cannot be read/);
  } finally {
    await cluster.close();
  }
});
