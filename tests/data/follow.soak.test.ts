import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { decodeHead } from "@destiny/operator/history/page-files";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { startInstalled } from "../support/clusters/installed-parts.ts";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 45_000;

function endOf(folder: string): number {
  return decodeHead(readFileSync(join(folder, "head")))?.end.slot ?? 0;
}

test("a follower that is behind goes on after a live member of three is replaced while another is down", {
  timeout: 4 * HANG_MILLIS,
}, async () => {
  const cluster = await TestCluster.start({ replicas: 3 });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  const out = join(local.directory, "..", "history");
  const follower = new Command(["follow", "--dir", local.directory, "--out", out]);
  onTestFinished(() => void follower.child.kill("SIGKILL"));
  await db.put("first", "");
  await until("the first page", () => follower.stderr.includes("has the history up to"), HANG_MILLIS);

  // Of the next epoch's members, only replica 0 executes the slots that the follower misses.
  follower.child.kill("SIGSTOP");
  await local.kill(2);
  for (let i = 0; i < 20; i += 1) await db.put(`missed/${i}`, "");
  await local.replace(1, { without: [2] });
  await db.put("last", "");
  follower.child.kill("SIGCONT");

  const end = local.genesis.start?.slot ?? Number.POSITIVE_INFINITY;
  const hasPassed = (): boolean => endOf(out) > end + 1 || follower.child.exitCode !== null;
  await until("a page of the next epoch", hasPassed, HANG_MILLIS);
  expect(await follower.interrupt()).toMatchObject({ stderr: expect.not.stringContaining("no longer") });
  expect((await followAndAudit(local.directory)).changes).toMatchObject([{ isExecuted: true }]);
  if (spawnSync("systemd-sysusers", ["--version"]).status === 0) await expectAlerts(cluster);
});

test("status warns of a history that nobody saves, and a late follower begins at an export of its own", {
  timeout: 4 * HANG_MILLIS,
}, async () => {
  const cluster = await TestCluster.start({ replicas: 3, parameters: { retention: { audit: 2 ** 20 } } });
  onTestFinished(() => cluster.close());
  const dir = ["--dir", cluster.local.directory];
  const db = await connect(cluster.local.directory, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  const isWarned = async (): Promise<boolean> =>
    (await succeeds("status", ...dir)).includes("no follower reads");
  expect(await isWarned()).toBe(false);
  for (let i = 0; i < 30; i += 1) await db.put("large", "x".repeat(250_000));
  await succeeds("export", ...dir, "--out", join(cluster.local.directory, "..", "checkpoint"));
  await until("the warning", isWarned, HANG_MILLIS);

  const out = join(cluster.local.directory, "..", "history");
  for (const key of ["one", "two"]) {
    await succeeds("follow", ...dir, "--out", out, "--from", "oldest", "--once");
    await db.put(key, "");
  }
  expect(await succeeds("audit", out, ...dir, "--from", join(out, "start.export"))).toContain("holds");
  await until("the end of the warning", async () => !(await isWarned()), HANG_MILLIS);
});

/** An installed follower and gateway serve, and their metrics show when the cluster loses its quorum. */
async function expectAlerts({ local }: TestCluster): Promise<void> {
  const { directory } = local;
  createClientKey(join(directory, "own.key"));
  writeFileSync(join(directory, "token"), "t".repeat(32), { mode: 0o600 });
  const access = ["--key", "../own.key", "--token-file", "../token"];
  const follower = await startInstalled(directory, "follower", "--auditor-key", "../admin.key");
  const gateway = await startInstalled(directory, "gateway", ...access, "--", "--listen", "127.0.0.1:0");
  const patience = { timeout: HANG_MILLIS, interval: 250 };
  await expect.poll(gateway, patience).toContain("\ndestiny_gateway_ready 1");
  await expect.poll(follower, patience).toMatch(/^destiny_follower_lag_seconds [01]\b/m);
  await local.kill(0);
  await expect.poll(gateway, patience).toContain("\ndestiny_gateway_ready 0");
  await expect.poll(follower, patience).toMatch(/^destiny_follower_lag_seconds ([3-9]|\d\d)/m);
}
