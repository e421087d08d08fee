import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

// The tests share one cluster, and each needs what the earlier ones have written.

const VALUE = randomBytes(1_572_800);
const KEYS = ["a", "b", "c", "d"];
let cluster: TestCluster;
let gateway: GatewayProcess;
let client: Etcd3;

beforeAll(async () => {
  cluster = await TestCluster.make({ replicas: 3, checkpointPeriod: 4 });
  const { local } = cluster;
  for (const id of [0, 1, 2]) {
    const path = join(local.replicaDirectory(id), "replica.json");
    const settings = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(
      path,
      JSON.stringify({ ...settings, limits: { ...settings.limits, historyBytesMax: 65_536 } }),
    );
  }
  await local.start();
  const key = join(local.directory, "org.key");
  createClientKey(key);
  gateway = await startGateway("--dir", local.directory, "--key", key, "--etcd", "127.0.0.1:0");
  await untilReady(gateway);
  await until("the port is named", () => gateway.command.stdout.includes("etcd"));
  const hosts = /etcd's clients on (\S+)/.exec(gateway.command.stdout)?.[1] ?? "";
  client = new Etcd3({ hosts, grpcOptions: { "grpc.max_receive_message_length": -1 } });
});

afterAll(async () => {
  client?.close();
  gateway?.command.child.kill("SIGKILL");
  await cluster?.close();
});

function expectValues(values: readonly (Uint8Array | undefined)[]): void {
  expect(values.map((value) => value !== undefined && VALUE.equals(value))).toEqual(KEYS.map(() => true));
}

async function expectStoredIn(directory: string): Promise<void> {
  const db = await connect(directory);
  expectValues(await Promise.all(KEYS.map((key) => db.getBytes(key))).finally(() => db.close()));
}

async function succeeds(...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
}

test("concurrent calls that write and return values of 1.5 MiB all execute once", async () => {
  await cluster.local.kill(2);
  await Promise.all(KEYS.map((key) => client.put(key).value(VALUE).exec()));
  const touched = await Promise.all(
    KEYS.map((key) => client.kv.put({ key: Buffer.from(key), ignore_value: true, prev_kv: true })),
  );
  expectValues(touched.map((each) => each.prev_kv.value));
  const { kvs } = await client.getAll().exec();
  expectValues(kvs.map(({ value }) => value));
  expect(kvs.map(({ version }) => version)).toEqual(KEYS.map(() => "2"));
});

test("a replica that was away fetches large values with the state, and has them after a restart", async () => {
  const { local } = cluster;
  for (let i = 0; i < 100; i += 1) await client.put(Buffer.of(0xff, 0x80)).value(Buffer.alloc(2_000));
  await local.startReplica(2);
  await cluster.converged();
  expect((await cluster.status(2)).commands).toBeLessThan((await cluster.status(0)).commands);
  await client.put("a").value(VALUE);
  await Promise.all([0, 1, 2].map((id) => local.kill(id)));
  await Promise.all([1, 2].map((id) => local.startReplica(id)));
  await expectStoredIn(local.directory);
  await local.startReplica(0);
  await cluster.converged();
});

test("a history with large values passes the audit", async () => {
  const { directory } = cluster.local;
  const out = join(directory, "..", "history");
  const file = join(directory, "client.json");
  await succeeds("follow", "--connect", file, "--out", out, "--once");
  await succeeds("audit", out, "--connect", file);
});

test("a cluster that is made from an export has the large values", async () => {
  const { directory } = cluster.local;
  const file = join(directory, "..", "export");
  const next = join(directory, "..", "restored");
  await succeeds("export", "--dir", directory, "--out", file);
  await succeeds("init", "--from", file, "--dir", next, "--cluster", directory);
  const restored = new LocalCluster(next);
  await restored.start();
  await expectStoredIn(next).finally(() => restored.stop());
});
