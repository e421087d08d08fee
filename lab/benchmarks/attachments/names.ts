import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { initCluster } from "@destiny/operator/init/init-cluster";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { resourceUse } from "@destiny/operator/local/resource-use";
import { type Connection, connect } from "destiny";
import { millisOf, rounded } from "../cluster/statistics.ts";
import files from "./service.ts";
import { type Options, PROGRAM, until } from "./setup.ts";

const BATCH = 100;
const REPLICAS = [0, 1, 2];
/** With ten digits, a name has 30 bytes. */
const SURNAME = "Quillfeather-Oakes, ";
/** A disk of 1 GiB with the inodes that ext4 gives it. */
const DISK = "size=1g,nr_inodes=65536,mode=700";

/** Uploads names to replicas with small disks, and erases them. Fails unless all fit and none remains. */
export async function measureNames({ count }: Options): Promise<object> {
  const { directory } = await initCluster(
    { protocol: "destiny", replicas: 3, directory: "names" },
    () => undefined,
  );
  const cluster = new LocalCluster(directory, { service: PROGRAM });
  const disks = REPLICAS.map((id) => join(cluster.replicaDirectory(id), "data"));
  for (const disk of disks) {
    mkdirSync(disk, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", DISK, "none", disk]);
  }
  await cluster.start();
  const db = await connect(directory, { key: join(directory, "client.key"), timeoutMillis: 120_000 });

  const ids: string[] = [];
  const uploadMillis = await millisOf(async () => {
    while (ids.length < count)
      ids.push(...(await upload(db, ids.length, Math.min(BATCH, count - ids.length))));
  });
  await until("each disk has every name", async () => disks.every((disk) => namesIn(disk) === count), 2_000);
  const { blocks, bfree, bsize, files: inodes, ffree } = statfsSync(disks[0] as string);
  await cluster.stopReplica(2);
  const restartMillis = await millisOf(() => cluster.startReplica(2));
  const restarted = resourceUse(cluster.processes.get(2)?.pid ?? 0);

  const eraseMillis = await millisOf(async () => {
    for (let at = 0; at < count; at += BATCH) await files(db).erase(ids.slice(at, at + BATCH));
    await until("no file has a name", async () => namesIn(".") === 0, 2_000);
  });
  await db.close();
  await cluster.stop();
  return {
    count,
    diskMegabytes: rounded(((blocks - bfree) * bsize) / 1e6),
    inodes: inodes - ffree,
    uploadSeconds: rounded(uploadMillis / 1_000),
    restartSeconds: rounded(restartMillis / 1_000),
    restarted,
    eraseSeconds: rounded(eraseMillis / 1_000),
    namesLeft: namesIn("."),
  };
}

async function upload(db: Connection, first: number, length: number): Promise<string[]> {
  const names = Array.from({ length }, (_, index) => SURNAME + String(first + index).padStart(10, "0"));
  const references = await Promise.all(names.map((name) => db.upload(name, { plain: true })));
  await files(db).keep(references);
  return references.map(({ attachment }) => attachment);
}

/** Searches all files of a folder. A search fails if a replica deletes a file meanwhile. */
function namesIn(folder: string): number {
  const { status, stdout, stderr } = spawnSync("grep", ["-rahoF", SURNAME, folder], { maxBuffer: 2 ** 30 });
  if (status !== 0 && status !== 1) throw new Error(`the search has failed: ${stderr}`);
  return stdout.length / (SURNAME.length + 1);
}
