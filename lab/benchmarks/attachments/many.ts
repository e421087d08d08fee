import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describeContent } from "@destiny/client/attachments/object";
import { openClient } from "@destiny/client/calls/open-client";
import { type Announcement, encodeAnnouncement } from "@destiny/core/wire/attachments";
import { Control } from "@destiny/core/wire/clients/control-operations";
import { toHex } from "@destiny/core/wire/hex";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { resourceUse } from "@destiny/operator/local/resource-use";
import { connect } from "destiny";
import { median, millisOf, rounded } from "../cluster/statistics.ts";
import files from "./service.ts";
import { type Options, randomIds, startCluster, until } from "./setup.ts";

const BATCH = 500;
/** More than a replica demands before a requested checkpoint. */
const SLOTS = 20;
const CHECKPOINTS = 15;
const RESTARTS = 5;

/** Compares a cluster that has many attachments with one that has only their rows. The two take turns. */
export async function measureMany({ count }: Options): Promise<object> {
  const sides = [];
  for (const name of ["attachments", "rows"]) {
    const cluster = await startCluster(name);
    await fill(cluster, count, name === "attachments");
    // Both begin with new processes, because the uploads have warmed up more code.
    await checkpointMillis(cluster);
    for (const id of [0, 1, 2]) await cluster.stopReplica(id);
    await cluster.start();
    const samples = { checkpointMillis: [], restartMillis: [], restartCpuMillis: [] };
    sides.push({ name, cluster, samples: samples as Record<keyof typeof samples, number[]> });
  }
  for (let round = 0; round < CHECKPOINTS; round += 1)
    for (const { cluster, samples } of sides) samples.checkpointMillis.push(await checkpointMillis(cluster));
  for (let round = 0; round < RESTARTS; round += 1)
    for (const { cluster, samples } of sides) {
      await cluster.stopReplica(2);
      samples.restartMillis.push(await millisOf(() => cluster.startReplica(2)));
      samples.restartCpuMillis.push(
        1_000 * Number(resourceUse(cluster.processes.get(2)?.pid ?? 0)?.cpuSeconds),
      );
    }
  await Promise.all(sides.map(({ cluster }) => cluster.stop()));
  return sides.map(({ name, samples }) => ({
    name,
    ...Object.fromEntries(Object.entries(samples).map(([kind, values]) => [kind, rounded(median(values))])),
  }));
}

async function fill(cluster: LocalCluster, count: number, hasAttachments: boolean): Promise<void> {
  const key = join(cluster.directory, "client.key");
  const db = await connect(cluster.directory, { key });
  const client = await openClient({ cluster: cluster.description, seed: readClientKey(key) });
  const attach = async (texts: readonly string[]): Promise<void> => {
    const objects = await Promise.all(texts.map((text) => placeFile(cluster, text)));
    await Promise.all(
      objects.map((each) =>
        client.calls.execute(encodeAnnouncement(each), { resultBytesMax: 256, deadlineMillis: 60_000 }),
      ),
    );
    const references = objects.map(({ id, ...rest }) => ({ attachment: toHex(id), ...rest })).reverse();
    await until(
      "the attachments are taken",
      async () =>
        files(db)
          .keep(references)
          .then(() => true),
      50,
    );
  };
  for (let left = count; left > 0; left -= BATCH) {
    const ids = randomIds(Math.min(BATCH, left));
    await (hasAttachments ? attach(ids) : files(db).note(ids));
  }
  await Promise.all([db.close(), client.close()]);
}

/** Stands in for a transfer, whose syncs would take most of the run. The replicas find and report the file. */
async function placeFile(cluster: LocalCluster, text: string): Promise<Announcement> {
  const content = Buffer.from(text.slice(0, 20));
  const { id, size, head } = await describeContent([content]);
  for (const replica of cluster.processes.keys()) {
    const folder = join(cluster.replicaDirectory(replica), "data/attachments", toHex(id).slice(0, 2));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, toHex(id)), Buffer.concat([head, content]));
  }
  return { id, size, type: "text/plain" };
}

/** Adds some rows, and gives the time from the request for a checkpoint until that is stable. */
async function checkpointMillis(cluster: LocalCluster): Promise<number> {
  const db = await connect(cluster.directory);
  const client = await openClient({ cluster: cluster.description });
  for (let slot = 0; slot < SLOTS; slot += 1) await files(db).note(randomIds(20));
  const millis = await millisOf(async () => {
    const { seq } = await client.submit(Uint8Array.of(Control.Checkpoint));
    const isStable = async (): Promise<boolean> => {
      if ((await cluster.status(0)).stable >= seq) return true;
      // A periodic checkpoint may have come just before, and the requested one then needs further slots.
      await files(db).note([]);
      return false;
    };
    await until("the checkpoint is stable", isStable, 1);
  });
  await Promise.all([db.close(), client.close()]);
  return millis;
}
