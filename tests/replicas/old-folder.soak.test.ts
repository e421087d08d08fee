import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { runUntilItEnds } from "../support/clusters/run-replica.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Load } from "../support/load/load.ts";
import { until } from "../support/until.ts";

const LATE = 2;
let cluster: TestCluster;
let backups: string;

beforeEach(async () => {
  backups = mkdtempSync(join(tmpdir(), "destiny-backup-"));
  cluster = await TestCluster.make({ replicas: 3 });
});
afterEach(async () => {
  await cluster.close();
  rmSync(backups, { recursive: true, force: true });
});

/** Copies a replica's folder, which does not run, to a backup of this name or back. */
function copy(name: string, direction: "out" | "back"): void {
  const folder = cluster.local.replicaDirectory(LATE);
  const backup = join(backups, name);
  const [from, to] = direction === "out" ? [folder, backup] : [backup, folder];
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}

test("a replica's folder that is older than what its peers remember is refused, and the newest one is not", async () => {
  copy("never run", "out");
  await cluster.local.start();
  const load = await Load.start(cluster, { homes: [0, 1] });
  await load.more(50);
  await cluster.local.kill(LATE);
  copy("old", "out");
  await cluster.local.startReplica(LATE);
  await load.more(300);
  // The other two replicas can serve that load before they have heard from this one.
  const { executed } = await cluster.status(0);
  await until("the replica has caught up", async () => (await cluster.status(LATE)).executed >= executed);
  await cluster.local.kill(LATE);
  copy("newest", "out");
  for (const name of ["old", "never run"]) {
    copy(name, "back");
    const { code, lines } = await runUntilItEnds(cluster.local.replicaDirectory(LATE));
    expect([name, code]).toEqual([name, 2]);
    expect(lines.find((line) => line.startsWith("destiny: "))).toMatch(
      /older copy of this replica's folder.*move data\/ and signer\/ away/,
    );
  }
  copy("newest", "back");
  await cluster.local.startReplica(LATE);
  await load.more(50);
  await load.stop();
  expect(load.failures).toEqual([]);
  await cluster.converged();
});
