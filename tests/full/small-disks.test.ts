import { randomBytes, randomUUID } from "node:crypto";
import { join } from "node:path";
import { newClusterParameters, type Parameters } from "@destiny/core/parameters";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { startGateway, untilReady } from "../support/gateway-process.ts";
import { CAN_MOUNT, SmallDisks } from "../support/small-disks.ts";
import { TestCluster } from "../support/test-cluster.ts";
import { until } from "../support/until.ts";

const MIB = 1_048_576;
const DISK_BYTES = 256 * MIB;
const PATIENCE = { timeoutMillis: 120_000 };
const NOISE = randomBytes(2 * MIB);

/** A cluster with the defaults of `destiny init`, so without a quota and with logs that exceed the disks. */
async function open(chosen: Partial<Parameters> = {}) {
  const cluster = await TestCluster.make({ replicas: 3, parameters: newClusterParameters(3, chosen) });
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

test.runIf(CAN_MOUNT)(
  "disks of 256 MiB take ten times their size in writes, beside reads, leases and idempotency keys, and refuse none",
  { timeout: 3_600_000 },
  async () => {
    const { disks, directory, db } = await open();
    const { url, etcd } = await openGateway(directory);
    await db.put("catalogue", NOISE.subarray(0, 250_000));
    const done = { written: 0, read: 0, leases: 0, keys: 0, leastFree: DISK_BYTES };
    const written = (round: number, bytesMax: number) => {
      done.written += valueAt(round, bytesMax).length;
      return valueAt(round, bytesMax);
    };
    const loads: ((round: number) => Promise<unknown>)[] = [
      (round) =>
        Promise.all([0, 1, 2, 3].map((key) => db.put(`plain/${key}`, written(round + key, 250_000)))),
      (round) =>
        etcd
          .put(`large/${round % 2}`)
          .value(written(round, 1_500_000))
          .exec(),
      (round) =>
        Promise.all([0, 1, 2, 3].map((key) => db.put(`small/${key}/${round % 250}`, written(round, 500)))),
      async () => {
        const reader = await connect(directory, PATIENCE);
        for (let i = 0; i < 4; i += 1) done.read += (await reader.getBytes("catalogue"))?.length ?? 0;
        await reader.close();
      },
      async (round) => {
        const { id } = await db.grantLease(60_000);
        await db.put(`leased/${round}`, written(round, 20_000), { lease: id });
        if (round % 8 > 0) await db.revokeLease(id);
        done.leases += 1;
      },
      async (round) => {
        const [headers, body] = [{ "Idempotency-Key": randomUUID() }, written(round, 250_000)];
        const response = await fetch(`${url}/kv/keyed`, { method: "PUT", headers, body });
        expect(response.ok, await response.text()).toBe(true);
        done.keys += 1;
      },
    ];
    const repeat = async (load: (typeof loads)[number]): Promise<void> => {
      for (let round = 0; done.written < 10 * DISK_BYTES; round += 1) {
        await load(round);
        done.leastFree = Math.min(done.leastFree, disks.freeBytes);
      }
    };
    await Promise.all(loads.map(repeat)).finally(async () => {
      process.stdout.write(
        `${JSON.stringify(done)}\n${(await destiny("status", "--dir", directory)).stdout}`,
      );
      expect(disks.ended).toEqual([]);
    });
    expect(done.read).toBeGreaterThan(DISK_BYTES);

    await disks.start();
    await db.put("after a restart", NOISE.subarray(0, 250_000));
    expect(disks.ended).toEqual([]);
  },
);

test.runIf(CAN_MOUNT)(
  "a cluster of level 5 whose events have filled its disks takes writes again after a raise",
  { timeout: 900_000 },
  async () => {
    const { disks, directory, db } = await open({ featureLevel: 5 });
    await db.range({ prefix: "" });
    const put = (key: string) => db.put(key, NOISE.subarray(0, 200_000)).then(() => "ok", String);
    for (let refused = 0; refused < 50; ) {
      refused = (await put("a")).includes("disks are nearly full") ? refused + 1 : 0;
      expect(disks.ended).toEqual([]);
    }

    expect(await destiny("upgrade", "--dir", directory)).toMatchObject({ code: 0 });
    for (let round = 0; round < 1_000; round += 1)
      expect(await put(`key ${round % 50}`), `put ${round}`).toBe("ok");
    expect(disks.ended).toEqual([]);
  },
);
