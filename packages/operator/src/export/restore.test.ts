import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import { readClientId } from "@destiny/node/configuration/key-files";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { clusterOf } from "@destiny/node/genesis/genesis";
import { treeIn } from "@destiny/node/host/export/stored-state";
import { Store } from "@destiny/node/store/store";
import { bytesOf, ExportBed, treeOf } from "@destiny/testkit/node/export-bed";
import { exportOf } from "@destiny/testkit/node/exported-epoch";
import { afterAll, expect, test } from "vitest";
import type { ClusterPlan } from "../init/init-cluster.ts";
import { openExport, type RestoredCluster, restoreCluster, termsAfter } from "./restore.ts";

const access = [{ clients: ["client.key", "gateways"], read: [], write: ["app/"] }];
const sealingKeys = [{ organisation: "acme", recipient: `age1${"q".repeat(58)}` }];
const bed = await ExportBed.make({
  name: "shop",
  sealingKeys,
  admission: [],
  access,
  parameters: { eventsKept: 77 },
});
afterAll(() => bed.remove());
const tree = treeOf(100);
const header = await bed.header(tree);
const bytes = bytesOf(header, tree);

function restore(content: Uint8Array, plan: Partial<ClusterPlan> = {}, of = bed): Promise<RestoredCluster> {
  const file = join(bed.folder, "export");
  writeFileSync(file, content);
  const whole = { replicas: 4, protocol: "dqpbft", directory: join(bed.folder, "new"), ...plan };
  const origin = { cluster: describeCluster(of.genesis), clusterFolder: join(of.folder, "cluster") };
  return restoreCluster({ file, ...origin, plan: whole, log: () => undefined });
}

test("a file that ends too early leaves nothing behind", async () => {
  await expect(restore(bytes.subarray(0, -1))).rejects.toThrow(/export is refused: it is cut short/);
  expect(readdirSync(bed.folder).sort()).toEqual(["cluster", "export"]);
});

test("every store of the new cluster has the tree, and the genesis has the old rules with the new gateways", async () => {
  const { genesis, replicaDirectories } = await restore(bytes);
  const exportedFrom = toHex(clusterOf(bed.genesis));
  expect(genesis).toMatchObject({
    name: "shop",
    sealingKeys,
    start: { slot: 64, exportedFrom, restoredAt: expect.closeTo(Date.now(), -5) },
    parameters: { eventsKept: 77 },
  });
  const [before, now] = ["cluster", "new"].map((name) => readClientId(join(bed.folder, name, "client.key")));
  const gateways = genesis.replicas.map(({ gatewayKey }) => gatewayKey);
  expect(genesis.access).toEqual([{ clients: [before, ...gateways], read: [], write: ["app/"] }]);
  expect(genesis.admission).toEqual({ type: "list", clients: [now, ...gateways, before] });

  for (const [replica, folder] of replicaDirectories.entries()) {
    const options = { cluster: clusterOf(genesis), replica, historyBytesMax: 0, failed: () => undefined };
    const store = await Store.open({ dir: join(folder, "data"), ...options });
    const again = bytesOf(header, present(treeIn(store, 0), "a tree"));
    await store.close();
    expect(again.equals(bytes)).toBe(true);
  }
});

test.each([
  [{ featureLevel: 5 }, 1_073_741_824],
  [{ featureLevel: 8, storageLevel: 5 }, 1_073_741_824],
  [{ featureLevel: 6 }, undefined],
])("the restore of an export with %j and a quota keeps its retention of events", async (levels, events) => {
  const old = { ...bed.genesis, parameters: { ...bed.genesis.parameters, quotaBytes: 2_097_152, ...levels } };
  const { parameters } = await termsAfter(exportOf(old), {}, () => undefined);
  expect(parameters).toMatchObject({ featureLevel: 10, quotaBytes: 2_097_152 });
  expect([parameters?.retention?.events, parameters?.storageLevel]).toEqual([events, undefined]);
});

test.each([-8 * 24, 1])("an agreed time of the restore %i hours from now is refused", async (hours) => {
  const file = join(bed.folder, "export");
  writeFileSync(file, bytes);
  await expect(
    openExport({ file, cluster: describeCluster(bed.genesis), restoredAt: Date.now() + hours * 3_600_000 }),
  ).rejects.toThrow("last seven days");
});

test("the export of a user's service is refused without its program", async () => {
  const own = await ExportBed.make({ service: { name: "shop", version: "2" } });
  const refusal = restore(bytesOf(await own.header(tree), tree), { directory: join(own.folder, "new") }, own);
  await expect(refusal.finally(() => own.remove())).rejects.toThrow(
    /"shop", version 2: name its module with --program/,
  );
});
