import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { urlOf } from "@destiny/node/operator/local/fetch-status";
import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { INIT, MixedCluster, STEP_MILLIS } from "../support/mixed-cluster.ts";
import { CURRENT, RELEASES, releasedBuild } from "../support/released-builds.ts";
import { run } from "../support/shell.ts";

// A cluster that a released version made is upgraded one replica at a time, while clients of both versions write and read.
// From 0.4.0 on, its feature level is then raised under the same load.

const HANG_MILLIS = 1_800_000;
const CLUSTERS = [
  { protocol: "destiny", n: 3 },
  { protocol: "dqpbft", n: 4 },
];

/** Raises the level, and connects further clients of both versions with the new `client.json`. */
async function raiseLevel(upgrade: MixedCluster, cluster: LocalCluster, released: string): Promise<void> {
  await run(
    upgrade.folder,
    process.execPath,
    join(CURRENT, "packages/cli/dist/main.js"),
    "upgrade",
    "--dir",
    "cluster",
  );
  expect(cluster.genesis.parameters.featureLevel).toBe(NEWEST_FEATURE_LEVEL);
  upgrade.startLibraryWriter("old-late", released);
  upgrade.startLibraryWriter("new-late", CURRENT);
  await upgrade.expectService("at the newest level");
}

test.for(RELEASES.flatMap((release) => CLUSTERS.map((cluster) => ({ ...release, ...cluster }))))(
  "$protocol of version $version serves old and new clients at every step of a rolling upgrade",
  { timeout: HANG_MILLIS },
  async ({ version, commit, protocol, n }) => {
    const released = await releasedBuild(commit);
    const upgrade = new MixedCluster();
    onTestFinished(() => upgrade.close());
    await run(upgrade.folder, ...upgrade.script("init", released, INIT), protocol, `${n}`);
    const cluster = new LocalCluster(join(upgrade.folder, "cluster"));
    const { replicas } = cluster.genesis;
    const statuses = () => Promise.all(replicas.map(({ id }) => cluster.status(id)));

    for (const { id } of replicas) upgrade.startReplica(id, released);
    await upgrade.waitUntil("the released replicas run", async () => (await statuses()).length === n);
    upgrade.startWriter("old", released);
    upgrade.startWriter("new", CURRENT);
    const isRaised = version >= "0.4.0";
    if (isRaised) {
      upgrade.startLibraryWriter("old-library", released);
      upgrade.startLibraryWriter("new-library", CURRENT);
    }
    await upgrade.expectService("before the upgrade");
    for (const { id, http } of replicas) {
      await upgrade.stopReplica(id);
      await upgrade.expectService(`with ${id} replicas upgraded and one down`);
      upgrade.startReplica(id, CURRENT);
      await upgrade.waitUntil(
        `replica ${id} is ready`,
        async () => http !== null && (await fetch(`${urlOf(http)}/readyz`)).ok,
      );
    }
    await upgrade.expectService("after the upgrade");
    if (isRaised) await raiseLevel(upgrade, cluster, released);

    const keys = await upgrade.stopWriters();
    const db = await connect(cluster.directory, { timeoutMillis: STEP_MILLIS });
    onTestFinished(() => db.close());
    expect(await Promise.all(keys.map((key) => db.get(key)))).toEqual(keys);
    await upgrade.waitUntil("all replicas have the same state", async () => {
      const states = (await statuses()).map(({ executed, checkpoint }) =>
        JSON.stringify([executed, checkpoint]),
      );
      return new Set(states).size === 1;
    });
  },
);
