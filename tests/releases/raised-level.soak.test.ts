import { readFileSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit, listed } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { lateProof } from "../support/faults/late-proof.ts";

/** From feature level 4, a batch with such a value has another digest than before. */
const VALUE_BYTES = 1_500;

// Level 4 also changes the certificates of Prepares.
test("a cluster with long batches is raised from feature level 3, restarted, exported and audited", async () => {
  const cluster = await TestCluster.start({
    replicas: 3,
    parameters: { featureLevel: 3 },
    checkpointPeriod: 4,
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const succeeds = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await destiny(...args, "--dir", local.directory);
    expect(code, stdout + stderr).toBe(0);
  };
  const db = await connect(local.directory);
  onTestFinished(() => db.close());
  const written = new Map<string, string>();
  const write = async (): Promise<void> => {
    for (let i = 0; i < 6; i += 1) {
      const key = `key-${written.size}`;
      written.set(key, key.padEnd(VALUE_BYTES, "."));
      await db.put(key, key.padEnd(VALUE_BYTES, "."));
    }
  };

  await write();
  await succeeds("upgrade");
  await write();
  // Version 0.5.0 saves the file without the host keys.
  const { hostKeys: _, ...saved } = JSON.parse(readFileSync(join(local.directory, "client.json"), "utf8"));
  const fast = await connect(saved, { fastReads: true });
  const later = await connect(local.directory);
  onTestFinished(async () => void (await Promise.all([fast.close(), later.close()])));
  await expect.poll(() => lateProof(fast), { timeout: 20_000 }).toHaveProperty("vouches");
  for (const each of [db, later, db, later]) expect(await lateProof(each)).toHaveProperty("proof.aggregate");
  await Promise.all([0, 1, 2].map((id) => local.kill(id)));
  await Promise.all([0, 1, 2].map((id) => local.startReplica(id)));
  const exported = join(local.directory, "..", "raised.export");
  await succeeds("export", "--out", exported);
  await write();

  expect(await Promise.all([...written.keys()].map((key) => db.get(key)))).toEqual([...written.values()]);
  expect(local.genesis.parameters.featureLevel).toBe(NEWEST_FEATURE_LEVEL);
  const whole = await followAndAudit(local.directory);
  expect(whole.changes.map(({ isExecuted }) => isExecuted)).toEqual([true]);
  expect(whole.commands).toBeGreaterThanOrEqual(written.size);
  expect((await followAndAudit(local.directory, "--from", exported)).commands).toBeGreaterThanOrEqual(6);
  const [row] = await listed("rows", exported, "--dir", local.directory);
  const history = join(local.directory, "..", "history");
  const calls = await listed("calls", history, "--dir", local.directory, "--entry", String(row?.["key"]));
  expect(calls).toContainEqual(expect.objectContaining({ command: "put", argument: row }));
});
