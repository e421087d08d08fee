import { connect } from "destiny";
import { expect, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";

test("destiny compact gives back the space of deleted keys, and the cluster goes on with the others and its history", async () => {
  const cluster = await TestCluster.start({ replicas: 3, checkpointPeriod: 4 });
  const { local } = cluster;
  try {
    const keys = Array.from({ length: 20 }, (_, at) => `large-${at}`);
    {
      await using db = await connect(local.description);
      for (const key of keys) await db.put(key, "x".repeat(100_000));
      for (const key of keys) await db.delete(key);
      for (let round = 1; round <= 8; round += 1) await db.put("kept", `round ${round}`);
    }
    await cluster.stabilised();
    expect((await destiny("compact", local.replicaDirectory(0))).stderr).toContain("in use");
    // Killed, so that the compaction has to recover each log first.
    await Promise.all([0, 1, 2].map((id) => local.kill(id)));

    const { stdout, stderr } = await destiny("compact", local.directory, "--json");
    expect(stderr).toBe("");
    const { replicas } = JSON.parse(stdout) as { replicas: { bytesAfter: number }[] };
    expect(replicas.map(({ bytesAfter }) => bytesAfter < 1_000_000)).toEqual([true, true, true]);

    await local.start();
    await using db = await connect(local.description);
    expect([await db.get("kept"), await db.get("large-0")]).toEqual(["round 8", undefined]);
    for (let round = 1; round <= 8; round += 1) await db.put("later", `round ${round}`);
    await cluster.converged();
    // The history's files have survived: 20 puts, 20 deletions and 16 rounds.
    expect((await followAndAudit(local.directory)).commands).toBeGreaterThanOrEqual(56);
  } finally {
    await cluster.close();
  }
});
