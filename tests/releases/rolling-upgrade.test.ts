import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { installedNode } from "../support/other-node.ts";
import { INIT, MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, LAST_RELEASE, RELEASES, releasedBuild } from "../support/releases/released-builds.ts";
import { installParcels, PARCELS_QUOTA } from "../support/services/parcels.ts";
import { run } from "../support/shell.ts";

// A cluster that a released version made is upgraded one replica at a time, while clients of both versions write and read.
// From 0.4.0 on, its feature level is then raised under the same load.

const HANG_MILLIS = 1_800_000;
const CLUSTERS = [
  { protocol: "destiny", n: 3 },
  { protocol: "dqpbft", n: 4 },
];
/** The case that CI runs. */
const USUAL = { ...LAST_RELEASE, protocol: "dqpbft", n: 4 };
/** The last release has both protocols, and earlier releases take them in turn. */
const CASES = RELEASES.flatMap((release, at) => {
  const clusters = CLUSTERS.filter((_, turn) => release === LAST_RELEASE || turn === at % CLUSTERS.length);
  return clusters.map((cluster) => ({ ...release, ...cluster }));
});

function statusesOf(cluster: LocalCluster) {
  return Promise.all(cluster.genesis.replicas.map(({ id }) => cluster.status(id)));
}

/** Restarts one replica at a time with this checkout, and these options of `destiny start`. */
async function replaceEach(
  upgrade: MixedCluster,
  cluster: LocalCluster,
  ...options: string[]
): Promise<void> {
  for (const { id, http } of cluster.genesis.replicas) {
    await upgrade.stopReplica(id);
    await upgrade.expectService(`with ${id} replicas upgraded and one down`);
    upgrade.startReplica(id, CURRENT, ...options);
    await upgrade.waitUntil(
      `replica ${id} is ready`,
      async () => http !== null && (await fetch(`${urlOf(http)}/readyz`)).ok,
    );
  }
  await upgrade.expectService("after the upgrade");
}

async function awaitEqualStates(upgrade: MixedCluster, cluster: LocalCluster): Promise<void> {
  await upgrade.waitUntil("all replicas have the same state", async () => {
    const states = (await statusesOf(cluster)).map(({ executed, checkpoint }) =>
      JSON.stringify([executed, checkpoint]),
    );
    return new Set(states).size === 1;
  });
}

async function raiseLevel(upgrade: MixedCluster, cluster: LocalCluster): Promise<void> {
  await run(
    upgrade.folder,
    process.execPath,
    join(CURRENT, "packages/cli/dist/main.js"),
    "upgrade",
    "--dir",
    "cluster",
  );
  expect(cluster.genesis.parameters.featureLevel).toBe(NEWEST_FEATURE_LEVEL);
}

test.for(CASES)(
  "$protocol of version $version serves old and new clients at every step of a rolling upgrade",
  { tags: ["soak"], timeout: HANG_MILLIS },
  async ({ version, commit, protocol, n }) => {
    const released = await releasedBuild(commit);
    const upgrade = new MixedCluster();
    onTestFinished(() => upgrade.close());
    await run(upgrade.folder, ...upgrade.script("init", released, INIT), protocol, `${n}`);
    const cluster = new LocalCluster(join(upgrade.folder, "cluster"));
    const { replicas } = cluster.genesis;

    for (const { id } of replicas) upgrade.startReplica(id, released);
    await upgrade.waitUntil(
      "the released replicas run",
      async () => (await statusesOf(cluster)).length === n,
    );
    upgrade.startWriter("old", released);
    upgrade.startWriter("new", CURRENT);
    const isRaised = version >= "0.4.0";
    if (isRaised) {
      upgrade.startLibraryWriter("old-library", released);
      upgrade.startLibraryWriter("new-library", CURRENT);
    }
    await upgrade.expectService("before the upgrade");
    await replaceEach(upgrade, cluster);
    if (isRaised) {
      await raiseLevel(upgrade, cluster);
      // These clients connect with the new `client.json`.
      upgrade.startLibraryWriter("old-late", released);
      upgrade.startLibraryWriter("new-late", CURRENT);
      await upgrade.expectService("at the newest level");
    }

    const keys = await upgrade.stopWriters();
    const db = await connect(cluster.directory, { timeoutMillis: STEP_MILLIS });
    onTestFinished(() => db.close());
    expect(await Promise.all(keys.map((key) => db.get(key)))).toEqual(keys);
    await awaitEqualStates(upgrade, cluster);
  },
);

async function upgradeParcels({ version, commit, protocol, n }: (typeof CASES)[number]): Promise<void> {
  const released = await releasedBuild(commit);
  const upgrade = new MixedCluster();
  onTestFinished(() => upgrade.close());
  const watches = version >= "0.6.0";
  const before = installParcels(join(upgrade.folder, "before"), released, watches);
  const after = installParcels(join(upgrade.folder, "after"), CURRENT, watches);
  const init = `init --dir cluster --protocol ${protocol} --replicas ${n} --quota ${PARCELS_QUOTA}`;
  const main = join(released, "packages/cli/dist/main.js");
  await run(upgrade.folder, process.execPath, main, ...init.split(" "), "--program", before.service);
  const cluster = new LocalCluster(join(upgrade.folder, "cluster"));

  // This is the oldest Node of the releases up to 0.8.0.
  if (version <= "0.8.0") upgrade.releasedNode = await installedNode("20");
  for (const { id } of cluster.genesis.replicas) upgrade.startReplica(id, released);
  await upgrade.waitUntil("the released replicas run", async () => (await statusesOf(cluster)).length === n);
  upgrade.startOwnWriter("old", before.writer);
  upgrade.startOwnWriter("new", after.writer);
  await upgrade.expectService("before the upgrade");
  await replaceEach(upgrade, cluster, "--program", after.service);
  await raiseLevel(upgrade, cluster);
  upgrade.startOwnWriter("old-late", before.writer);
  await upgrade.expectService("at the newest level");

  // The writers' next comparisons read what the disks hold.
  await Promise.all(cluster.genesis.replicas.map(({ id }) => upgrade.stopReplica(id)));
  for (const { id } of cluster.genesis.replicas)
    upgrade.startReplica(id, CURRENT, "--program", after.service);
  await upgrade.expectService("after a restart of all replicas");
  await upgrade.stopWriters();
  await awaitEqualStates(upgrade, cluster);
}

test(
  "a service with indexes, the time, a quota and live queries loses nothing while the last release is upgraded",
  { timeout: HANG_MILLIS },
  () => upgradeParcels(USUAL),
);

test.for(CASES.filter(({ version }) => version >= "0.5.0"))(
  "the same holds for $protocol of version $version, whose Node may be upgraded too",
  { tags: ["soak"], timeout: HANG_MILLIS },
  upgradeParcels,
);
