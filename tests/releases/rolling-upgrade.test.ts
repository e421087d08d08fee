// A cluster of the last release is upgraded one replica at a time and then raised, while clients of both versions write and read.
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, LAST_RELEASE, releasedBuild } from "../support/releases/released-builds.ts";
import { installParcels, PARCELS_QUOTA } from "../support/services/parcels.ts";

const HANG_MILLIS = 1_800_000;
const DESTINY = { protocol: "destiny", n: 3 };
const DQPBFT = { protocol: "dqpbft", n: 4 };

function statusesOf(cluster: LocalCluster) {
  return Promise.all(cluster.genesis.replicas.map(({ id }) => cluster.status(id)));
}

/** Founds a cluster with a release and these options of `destiny init`, and starts its replicas. */
async function found(
  upgrade: MixedCluster,
  released: string,
  { protocol, n }: typeof DESTINY,
  ...options: string[]
): Promise<LocalCluster> {
  await upgrade.run(
    released,
    "init",
    "--dir",
    "cluster",
    "--protocol",
    protocol,
    "--replicas",
    `${n}`,
    ...options,
  );
  const cluster = new LocalCluster(join(upgrade.folder, "cluster"));
  for (const { id } of cluster.genesis.replicas) upgrade.startReplica(id, released);
  await upgrade.waitUntil("the released replicas run", async () => (await statusesOf(cluster)).length === n);
  return cluster;
}

/** Restarts one replica at a time with this checkout and these options of `destiny start`, and raises the level. Returns after the move. */
async function upgradeAll(upgrade: MixedCluster, cluster: LocalCluster, ...options: string[]): Promise<void> {
  await upgrade.expectService("before the upgrade");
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
  expect(await accessTo(cluster)).toEqual({ keyless: true, newKey: true });

  const raise = [CURRENT, "upgrade", "--dir", "cluster"] as const;
  const open = ["anyone", "history", "http"];
  if (cluster.genesis.parameters.quotaBytes === undefined) open.push("quota");
  if (cluster.genesis.protocol === DESTINY.protocol) open.push("protocol");
  const listed = await upgrade.run(...raise, "--dry-run");
  expect(listed.match(/(?<=^ {4})[a-z]+(?=: )/gm)).toEqual(open);
  await expect(upgrade.run(...raise, "--keep-open", "anyone")).rejects.toThrow(`--keep-open ${open.join()}`);
  await upgrade.run(...raise, "--keep-open", open.join(), "--out", "raise.json");
  expect(await upgrade.run(CURRENT, "approve", "raise.json", "--dir", "cluster")).toContain(
    "http STAYS OPEN",
  );
  expect(await upgrade.run(CURRENT, "change", "raise.json", "--dir", "cluster")).toContain(
    "the data now moves",
  );
  expect(cluster.genesis.parameters.featureLevel).toBe(NEWEST_FEATURE_LEVEL);
  await upgrade.waitUntil("the data has moved", async () =>
    (await statusesOf(cluster)).every(
      ({ epoch, move }) => epoch?.featureLevel === NEWEST_FEATURE_LEVEL && !move,
    ),
  );
  expect(await accessTo(cluster)).toEqual({ keyless: true, newKey: true });
}

/** Whether replica 0 serves a request without a key, and whether the cluster serves a key that is new. */
async function accessTo(cluster: LocalCluster): Promise<{ keyless: boolean; newKey: boolean }> {
  const url = urlOf(present(cluster.genesis.replicas[0]?.http ?? undefined, "an HTTP port"));
  const isStore = cluster.genesis.service?.name !== "parcels";
  const post = { method: "POST", body: '"a"', headers: { "content-type": "application/json" } };
  const { ok } = await (isStore ? fetch(`${url}/kv?limit=1`) : fetch(`${url}/call/steps`, post));
  const key = join(cluster.directory, "..", `${randomUUID()}.key`);
  createClientKey(key);
  const words = isStore ? ["put", "a", "b"] : ["call", "steps", '"a"'];
  const { code, stderr } = await destiny(
    ...words,
    "--dir",
    cluster.directory,
    "--key",
    key,
    "--deadline",
    `${STEP_MILLIS / 1_000}`,
  );
  if (code !== 0) expect(stderr).toContain("does not admit");
  return { keyless: ok, newKey: code === 0 };
}

async function awaitEqualStates(upgrade: MixedCluster, cluster: LocalCluster): Promise<void> {
  await upgrade.waitUntil("all replicas have the same state", async () => {
    const states = (await statusesOf(cluster)).map(({ executed, checkpoint }) =>
      JSON.stringify([executed, checkpoint]),
    );
    return new Set(states).size === 1;
  });
}

test.for([DESTINY, DQPBFT])(
  "the store of $protocol serves old and new clients at every step of a rolling upgrade",
  { tags: ["soak"], timeout: HANG_MILLIS },
  async (shape) => {
    const released = await releasedBuild(LAST_RELEASE.commit);
    const upgrade = new MixedCluster();
    onTestFinished(() => upgrade.close());
    const cluster = await found(upgrade, released, shape);
    upgrade.startStoreWriter("old", released);
    upgrade.startStoreWriter("new", CURRENT);
    await upgradeAll(upgrade, cluster);
    // These clients connect with the new `client.json`.
    upgrade.startStoreWriter("old-late", released);
    upgrade.startStoreWriter("new-late", CURRENT);
    await upgrade.expectService("at the newest level");

    const keys = await upgrade.stopWriters();
    const db = await connect(cluster.directory, { timeoutMillis: STEP_MILLIS });
    onTestFinished(() => db.close());
    expect(await Promise.all(keys.map((key) => db.get(key)))).toEqual(keys);
    await awaitEqualStates(upgrade, cluster);
  },
);

async function upgradeParcels(shape: typeof DESTINY): Promise<void> {
  const released = await releasedBuild(LAST_RELEASE.commit);
  const upgrade = new MixedCluster();
  onTestFinished(() => upgrade.close());
  const before = installParcels(join(upgrade.folder, "before"), released);
  const after = installParcels(join(upgrade.folder, "after"), CURRENT);
  const cluster = await found(
    upgrade,
    released,
    shape,
    "--quota",
    PARCELS_QUOTA,
    "--program",
    before.service,
  );
  upgrade.startWriter("old", before.writer);
  upgrade.startWriter("new", after.writer);
  await upgradeAll(upgrade, cluster, "--program", after.service);
  upgrade.startWriter("old-late", before.writer);
  await upgrade.expectService("at the newest level");

  const settings = join(cluster.replicaDirectory(0), "replica.json");
  writeFileSync(settings, JSON.stringify({ ...JSON.parse(readFileSync(settings, "utf8")), relayOnly: true }));

  // The writers' next comparisons read what the disks hold.
  await Promise.all(cluster.genesis.replicas.map(({ id }) => upgrade.stopReplica(id)));
  for (const { id } of cluster.genesis.replicas)
    upgrade.startReplica(id, CURRENT, "--program", after.service);
  await upgrade.expectService("after a restart of all replicas");
  await upgrade.stopWriters();
  await upgrade.run(CURRENT, "clients", "add", "cluster/client.key", "--only", "--dir", "cluster");
  expect(await accessTo(cluster)).toEqual({ keyless: false, newKey: false });
  await awaitEqualStates(upgrade, cluster);
}

test(
  "a service with indexes, the time, a quota and live queries loses nothing while the last release is upgraded",
  { timeout: HANG_MILLIS },
  () => upgradeParcels(DQPBFT),
);

test("the same holds with trusted signers", { tags: ["soak"], timeout: HANG_MILLIS }, () =>
  upgradeParcels(DESTINY),
);
