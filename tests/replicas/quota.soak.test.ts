import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defaultCacheBytes, memoryOfProcess } from "@destiny/node/configuration/cache-size";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const VALUE = "x".repeat(9_000);

test("a quota that is set while serving refuses growth on every way in, and is raised while a replica is down", {
  timeout: 240_000,
}, async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.close());
  const { directory, genesis } = cluster.local;
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await destiny(...args, "--dir", directory);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const db = await connect(directory);
  onTestFinished(() => db.close());
  await db.put("a", VALUE);
  await run("quota", "10KiB");

  await expect(db.put("b", VALUE)).rejects.toMatchObject({ code: "QUOTA_EXCEEDED", mayHaveExecuted: false });
  const { host, port } = genesis.replicas[0]?.http ?? {};
  const response = await fetch(`http://${host}:${port}/kv/b`, { method: "PUT", body: VALUE });
  expect([response.status, await response.json()]).toMatchObject([
    507,
    { error: { code: "quota-exceeded" } },
  ]);
  expect(await (await fetch(`http://${host}:${port}/metrics`)).text()).toMatch(
    /^destiny_state_bytes\S* 9008$/m,
  );
  const key = join(directory, "gateway.key");
  createClientKey(key);
  const gateway = await startGateway("--dir", directory, "--key", key, "--etcd", "127.0.0.1:0");
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  const [put, status] = await Promise.all([
    destiny("put", "b", VALUE, "--dir", directory),
    run("status"),
    untilReady(gateway),
  ]);
  expect(put).toMatchObject({ code: 1, stderr: expect.stringContaining("its quota of 10240 bytes") });
  expect(status).toContain("87% of its quota of 10 KiB");
  const endpoint = (): string => /etcd's clients on (\S+)/.exec(gateway.command.stdout)?.[1] ?? "";
  await until("the port is named", () => endpoint() !== "");
  // After this refusal, the client's own circuit breaker rejects its calls for five seconds.
  const refused = new Etcd3({ hosts: endpoint() });
  onTestFinished(() => refused.close());
  await expect(refused.put("b").value(VALUE).exec()).rejects.toThrow("mvcc: database space exceeded");
  expect(await db.get("a")).toBe(VALUE);
  await db.delete("a");
  await db.put("b", VALUE);

  await cluster.local.kill(2);
  await run("quota", "1MiB", "--history", "20KiB", "--share", "10KiB", "--client", db.id);
  await db.put("c", VALUE);
  await expect(db.put("d", VALUE)).rejects.toThrow("its share of 10240 bytes");
  expect(await run("quota")).toMatch(new RegExp(`${db.id} +8.8 KiB +10 KiB`));

  const etcd = new Etcd3({ hosts: endpoint() });
  onTestFinished(() => etcd.close());
  const { revision } = (await etcd.put("e").value(VALUE)).header;
  const readOld = (): Promise<unknown> => etcd.get("e").revision(revision).string();
  await etcd.put("e").value(VALUE.toUpperCase());
  expect(await readOld()).toBe(VALUE);
  for (let i = 0; i < 2; i += 1) await etcd.put("e").value(VALUE);
  await expect(readOld()).rejects.toThrow("has been compacted");

  const keyed = { method: "PUT", body: "1", headers: { "Idempotency-Key": "once" } };
  expect((await fetch(`${gateway.url}/kv/f`, keyed)).ok).toBe(true);
  const hasRecords = async (): Promise<boolean> =>
    /^destiny_stored_bytes\S*idempotency\S* [1-9]/m.test(
      await (await fetch(`http://${host}:${port}/metrics`)).text(),
    );
  await until("the record is stored", hasRecords);
  await run("quota", "--events", "16MiB", "--idempotency", "0");
  // Beyond its share of the events, a client writes 1 MiB a second, after a burst of at most twice that.
  const begun = performance.now();
  for (let round = 0; round < 25; round += 1)
    await Promise.all(Array.from({ length: 14 }, () => db.put("c", VALUE)));
  expect(performance.now() - begun).toBeGreaterThan(700);
  await until("the record is deleted", async () => !(await hasRecords()));
  expect(await run("status")).toMatch(new RegExp(`${db.id} +8.8 KiB +\\S+ KiB +3(.0)? MiB +3(.0)? MiB`));

  // The replica returns with a cache that is smaller than the state.
  const file = join(directory, "replica-2", "replica.json");
  const settings = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify({ ...settings, limits: { cacheBytesMax: "1MiB" } }));
  await cluster.local.startReplica(2);
  await until("the cache is shown", async () =>
    /^ *2 +serving .* \/ 1(.0)? MiB +[\d.]+%$/m.test(await run("status")),
  );
  const [usual, , { cache }] = JSON.parse(await run("status", "--json")).replicas;
  // A replica's options give its heap a slightly different limit than this process has.
  const expected = defaultCacheBytes(memoryOfProcess(), "here", ["here", "here", "here"]);
  expect(usual.cache.limitBytes).toBeGreaterThan(expected / 4);
  expect(cache).toMatchObject({ limitBytes: 1_048_576, hitRate: cache.hits / (cache.hits + cache.misses) });
  expect(cache.misses).toBeGreaterThan(0);
  expect(await (await fetch(`http://${host}:${port}/metrics`)).text()).toMatch(
    /^destiny_cache_hits_total [1-9]/m,
  );
});

test.each(["destiny", "single-hybster"])(
  "%s refuses growth while two of three disks are full, and not while one is",
  { timeout: 240_000 },
  async (protocol) => {
    const runtimeOptions = ["--import", new URL("../support/faults/full-disk.mjs", import.meta.url).href];
    const parameters = { orderWindow: 512, checkpointPeriod: 256, checkpointBytes: 33_554_432 };
    const cluster = await TestCluster.start({ replicas: 3, protocol, runtimeOptions, parameters });
    onTestFinished(() => cluster.close());
    const { directory } = cluster.local;
    const db = await connect(directory);
    onTestFinished(() => db.close());
    await db.put("a", VALUE);
    let count = 0;
    const put = (): Promise<string> => db.put(`key ${count++}`, "1").then(() => "ok", String);
    for (const replica of [1, 2]) writeFileSync(join(directory, `replica-${replica}`, "full"), "");
    await until("puts are refused", async () => (await put()).includes("disks are nearly full"));
    expect(await db.delete("a")).toBe(true);
    // Refusals bring forward the checkpoint that frees the deleted value.
    for (let refused = 0; refused < 8; refused += 1) await put();
    const { host, port } = cluster.local.genesis.replicas[0]?.http ?? {};
    const metrics = async (): Promise<string> => (await fetch(`http://${host}:${port}/metrics`)).text();
    await until("a checkpoint is taken", async () =>
      /^destiny_taken_checkpoint\S* [1-9]/m.test(await metrics()),
    );
    expect((await destiny("status", "--dir", directory)).stdout).toContain(
      "Disk space is low at replicas 1 and 2",
    );
    rmSync(join(directory, "replica-2", "full"));
    await until("puts succeed", async () => (await put()) === "ok");
  },
);
