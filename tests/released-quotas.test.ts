import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { IS_FULL_RUN } from "@destiny/testkit/test-scope";
import { type Connection, connect, verifyReceipt } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "./support/command.ts";
import { startGateway, untilReady } from "./support/gateway-process.ts";
import { samplesOf, withCluster } from "./support/released-samples.ts";
import { until } from "./support/until.ts";

// What version 0.5.0 wrote is opened by this version: shares, a pending deletion, chosen lease ids, idempotency keys and named clients.

const HANG_MILLIS = 150_000;
const [STORE, ORDERS] = ["kv-dqpbft-4", "orders-destiny-3"];
const samples = await samplesOf("0.5.0");
const at = (name: string): string => join(samples, name);
const read = (name: string) => JSON.parse(readFileSync(at(name), "utf8"));
const contents = read("contents.json");

async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

async function connectAs(directory: string, key: string): Promise<Connection> {
  const db = await connect(directory, { key: at(key), timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  return db;
}

async function checkStore(directory: string): Promise<void> {
  const db = await connectAs(directory, "tenant.key");
  expect(await db.get("schlüssel mit ä")).toBe("value of schlüssel mit ä");
  expect(await db.get("large")).toBe("".padEnd(400_000, "second "));
  expect((await db.range({ prefix: "~" })).entries).toEqual([]);
  expect((await db.range({ prefix: "binary/" })).entries).toMatchObject([{ key: "binary/\0" }]);
  const put = (): Promise<boolean> => db.put("tenant/b", "t".repeat(3_000));
  await expect(put()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
  expect([await db.delete("tenant/a"), await put()]).toEqual([true, false]);
}

async function checkOrders(directory: string, expected: { orders: Record<string, object> }): Promise<void> {
  const orders = (await import(pathToFileURL(at("orders.mjs")).href)).default;
  const removed = connectAs(directory, "alice.key").then((db) => orders(db).count());
  await expect(removed).rejects.toMatchObject({ code: "NOT_ADMITTED" });
  const calls = orders(await connectAs(directory, "anna.key"));
  await until(
    "the command that fell due has run",
    async () => (await calls.all()).soon.settledFor.length > 0,
    HANG_MILLIS,
  );
  expect(await calls.all()).toEqual({
    ...expected.orders,
    soon: { ...expected.orders["soon"], settledFor: ["acme"] },
  });
  expect((await calls.page({ equals: "acme", after: contents[ORDERS].cursor })).entries).toHaveLength(2);
  expect(await calls.place({ id: "new", cents: 200 })).toBe(202);

  const priced: string[] = [];
  for await (const { type, data } of (await connectAs(directory, "carol.key")).events(orders)) {
    const { id } = data as { id: string };
    if (id === "new") break;
    if (type === "priced") priced.push(id);
  }
  expect(priced).toEqual(["c1"]);
}

const SAMPLES = [
  { name: STORE, check: checkStore, service: undefined, program: [] },
  { name: ORDERS, check: checkOrders, service: at("orders.mjs"), program: ["--program", at("orders.mjs")] },
];

test.for(SAMPLES)("the receipts of $name hold for the first and the newest client.json", async ({ name }) => {
  const { receipts, first } = contents[name];
  for (const [file, expected] of Object.entries<object>(receipts))
    for (const cluster of [first, name])
      expect(await verifyReceipt(read(file), at(cluster))).toMatchObject(expected);
});

test.for(IS_FULL_RUN ? SAMPLES : SAMPLES.slice(0, 1))(
  "$name opens whole, and in a full run its history continues",
  async ({ name, check, service, program }) => {
    const { history, first } = contents[name];
    const follow = ["--key", at(`${name}/admin.key`), "--out", at(history.folder), "--deadline", "120"];
    await withCluster(at(name), service, async () => {
      await check(at(name), contents[name]);
      if (IS_FULL_RUN) await done("follow", "--dir", at(name), "--once", ...follow);
    });
    if (!IS_FULL_RUN) return;
    const audit = await done("audit", at(history.folder), "--connect", at(first), ...program, "--json");
    expect(JSON.parse(audit).holdsThrough).toBeGreaterThan(history.holdsThrough);
  },
);

test.runIf(IS_FULL_RUN).for(SAMPLES)(
  "the export of $name is restored whole",
  async ({ name, check, service, program }) => {
    const [exported, restored] = [contents[name].export, at(`restored-${name}`)];
    const origin = ["--from", at(exported.file), "--cluster", at(`${name}/client.json`)];
    await done("init", ...origin, ...program, "-n", "3", "--dir", restored);
    await withCluster(restored, service, () => check(restored, exported));
  },
);

async function checkEtcd(hosts: string): Promise<void> {
  const { states, leases, deletion } = contents[STORE];
  const client = new Etcd3({ hosts });
  onTestFinished(() => client.close());
  for (const [revision, entries] of Object.entries<unknown[][]>(states)) {
    const { kvs } = await client.kv.range({ key: Buffer.of(0), range_end: Buffer.from("~"), revision });
    expect(kvs.map((kv) => [kv.key.toString("latin1"), Number(kv.mod_revision), kv.lease])).toEqual(
      entries.map(([key, , , modRevision, , lease]) => [key, modRevision, lease]),
    );
  }
  expect(
    await client
      .getAll()
      .prefix("~")
      .revision(deletion.etcdRevision - 1)
      .count(),
  ).toBe(deletion.count);
  for (const { id, key, seconds } of leases)
    expect(await client.leaseClient.leaseTimeToLive({ ID: id, keys: true })).toMatchObject({
      grantedTTL: `${seconds}`,
      keys: [Buffer.from(key)],
    });
}

test.runIf(IS_FULL_RUN)(
  "a gateway finds etcd's old revisions, the leases and the idempotency keys",
  async () => {
    const [{ idempotency }, hosts] = [contents[STORE], "127.0.0.1:25881"];
    await withCluster(at(STORE), undefined, async () => {
      const keys = ["--key", at("org.key"), "--former-key", at("former.key")];
      const gateway = await startGateway("--dir", at(STORE), ...keys, "--etcd", hosts, "--deadline", "120");
      onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
      await untilReady(gateway);
      await until("etcd's port is open", () => gateway.command.stdout.includes(hosts), HANG_MILLIS);
      await checkEtcd(hosts);
      // The replicas keep an idempotency key for a week.
      for (const saved of Date.now() < idempotency.until ? idempotency.requests : []) {
        const answer = await fetch(`${gateway.url}${saved.path}`, saved);
        expect([answer.status, answer.headers.has("idempotent-replayed")]).toEqual([saved.status, true]);
        if (saved.text !== undefined) expect(await answer.text()).toBe(saved.text);
      }
    });
  },
);
