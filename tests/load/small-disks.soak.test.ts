import { randomBytes, randomUUID } from "node:crypto";
import { join } from "node:path";
import { newClusterParameters } from "@destiny/core/parameters";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { PACKED_BYTES_MAX } from "@destiny/node/store/attachments/pack";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import files from "../data/files-service.ts";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { CAN_MOUNT, SmallDisks } from "../support/clusters/small-disks.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const MIB = 1_048_576;
const DISK_BYTES = 256 * MIB;
const PATIENCE = { timeoutMillis: 120_000 };
const NOISE = randomBytes(2 * MIB);

/** A cluster with the defaults of `destiny init`, whose quota and logs exceed the disks. */
async function open() {
  const cluster = await TestCluster.make({ replicas: 3, parameters: newClusterParameters(3) });
  onTestFinished(() => cluster.close());
  const disks = new SmallDisks(cluster.local, DISK_BYTES);
  onTestFinished(() => disks.close());
  await disks.start();
  const { directory } = cluster.local;
  const db = await connect(directory, PATIENCE);
  onTestFinished(() => db.close());
  return { disks, directory, db };
}

async function openGateway(directory: string) {
  const key = join(directory, "gateway.key");
  createClientKey(key);
  const gateway = await startGateway("--dir", directory, "--key", key, "--etcd", "127.0.0.1:0");
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  await untilReady(gateway);
  const endpoint = (): string => /etcd's clients on (\S+)/.exec(gateway.command.stdout)?.[1] ?? "";
  await until("the port is named", () => endpoint() !== "");
  const etcd = new Etcd3({ hosts: endpoint() });
  onTestFinished(() => etcd.close());
  return { url: gateway.url, etcd };
}

/** Values of all sizes up to a maximum, which scatter the free blocks of the store. */
function valueAt(round: number, bytesMax: number) {
  return NOISE.subarray(round % 1_000).subarray(0, 1 + ((round * 104_729) % bytesMax));
}

type Value = ReturnType<typeof valueAt>;

function times<Result>(count: number, run: (index: number) => Promise<Result>): Promise<Result[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => run(index)));
}

test.runIf(CAN_MOUNT)(
  "disks of 256 MiB take ten times their size in writes, reads, leases and idempotency keys, and refuse none",
  { timeout: 3_600_000 },
  async () => {
    const { disks, directory, db } = await open();
    const { url, etcd } = await openGateway(directory);
    await db.put("catalogue", NOISE.subarray(0, 250_000));
    const done = { written: 0, read: 0, leases: 0, keys: 0, late: 0, leastFree: DISK_BYTES };
    const write = async (value: Value, put: (value: Value) => Promise<unknown>): Promise<void> => {
      await put(value);
      done.written += value.length;
    };
    const loads: ((round: number) => Promise<unknown>)[] = [
      (round) =>
        times(32, (key) => write(valueAt(round + key, 250_000), (value) => db.put(`${key % 4}`, value))),
      (round) => times(4, (key) => write(valueAt(round, 500), (value) => db.put(`${key}/${round}`, value))),
      (round) => write(valueAt(round, 1_500_000), (value) => etcd.put("large").value(value).exec()),
      async () => {
        const reader = await connect(directory, PATIENCE);
        const values = await times(20, () => reader.getBytes("catalogue")).finally(() => reader.close());
        for (const value of values) done.read += value?.length ?? 0;
      },
      async (round) => {
        const { id } = await db.grantLease(120_000);
        await write(valueAt(round, 20_000), (value) => db.put(`leased/${round}`, value, { lease: id }));
        if (round % 2 > 0) await db.revokeLease(id);
        done.leases += 1;
      },
      (round) =>
        times(8, (key) =>
          write(valueAt(round + key, 50_000), async (body) => {
            const headers = { "Idempotency-Key": randomUUID() };
            const response = await fetch(`${url}/kv/keyed`, { method: "PUT", headers, body });
            if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
            done.keys += 1;
          }),
        ),
    ];
    // On a busy machine, calls may be late. They do not count towards the volume.
    const onError = (error: Error): void => {
      done.late += 1;
      if (/disks|space|quota|idempotency keys/i.test(error.message) || done.late > 100) throw error;
      process.stdout.write(`${error}\n`);
    };
    const run = async (): Promise<void> => {
      for (let round = 0; done.written + done.read < 10 * DISK_BYTES; round += 1) {
        await Promise.all(loads.map((load) => load(round).catch(onError)));
        done.leastFree = Math.min(done.leastFree, disks.freeBytes);
        expect(disks.ended).toEqual([]);
        if (round % 10 === 0) process.stdout.write(`${JSON.stringify(done)}\n`);
      }
    };
    try {
      await run();
    } finally {
      process.stdout.write(
        `${JSON.stringify(done)}\n${(await destiny("status", "--dir", directory)).stdout}`,
      );
      expect(disks.ended).toEqual([]);
    }
    expect(Math.min(done.written, done.read)).toBeGreaterThan(4 * DISK_BYTES);

    await disks.start();
    await db.put("after a restart", NOISE.subarray(0, 250_000));
    expect(disks.ended).toEqual([]);
  },
);

test.runIf(CAN_MOUNT)(
  "a cluster whose attachments take the inodes refuses uploads, restarts, and erases",
  { timeout: 900_000 },
  async () => {
    const program = join(import.meta.dirname, "../data/files-service.ts");
    const cluster = await TestCluster.make({
      replicas: 3,
      module: program,
      service: { name: "files", version: "1" },
      parameters: newClusterParameters(3),
    });
    onTestFinished(() => cluster.close());
    const disks = new SmallDisks(cluster.local, DISK_BYTES, 700);
    onTestFinished(() => disks.close());
    await disks.start("--program", program);
    const { directory } = cluster.local;
    const db = await connect(directory, { ...PATIENCE, key: join(directory, "client.key") });
    onTestFinished(() => db.close());
    const kept: string[] = [];
    const errors = new Set<string>();
    const add = async (): Promise<void> => {
      const file = await db.upload("x".repeat(PACKED_BYTES_MAX + 1));
      await files(db).keep(file);
      kept.push(file.attachment);
    };
    while (errors.size === 0) await times(10, () => add().catch(({ code }) => errors.add(code)));
    expect([...errors]).toEqual(["QUOTA_EXCEEDED"]);
    expect((await destiny("status", "--dir", directory)).stdout).toContain("Few inodes are free");

    await disks.start("--program", program);
    await Promise.all(kept.map((id) => files(db).erase(id)));
    await until("an upload is accepted again", () => add().then(() => true));

    await disks.fill();
    await disks.start("--program", program);
    await files(db).erase(kept.at(-1) as string);
    expect(disks.ended).toEqual([]);
  },
);
