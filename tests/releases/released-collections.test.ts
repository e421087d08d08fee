import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { verifyReceipt } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { Command } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { done, programOf, releaseOf, withCluster } from "../support/releases/released-samples.ts";
import { Program } from "../support/shell.ts";
import { until } from "../support/until.ts";

// This version opens what 0.4.0 wrote: access rules, etcd's history, idempotency keys, and collections in mid-conversion.
// It also opens what 0.5.0 wrote: shares, a pending deletion, chosen lease ids, replicated idempotency keys and named clients.

const HANG_MILLIS = 150_000;
const STORE = "kv-dqpbft-4";
const TASKS = "tasks-destiny-3";
const ORDERS = "orders-destiny-3";
const v4 = await releaseOf("0.4.0");
const v5 = await releaseOf("0.5.0");

/** What `contents.json` lists of a cluster or of its export. */
interface Expected {
  readonly entries: readonly { readonly key: string }[];
  readonly version: string;
  readonly added: object;
}

async function checkStore(directory: string, expected: Expected): Promise<void> {
  const db = await v4.connectAs(directory, `${STORE}/client.key`);
  const { entries } = await db.range({ limit: 1_000 });
  // Leased keys depend on the day on which the test runs.
  const isListed = ({ key }: { key: string }): boolean => !/^(load-|workers\/)/.test(key);
  expect(entries.filter(isListed)).toMatchObject(expected.entries.filter(isListed));
  expect(
    entries.filter(({ key, value }) => value === key.slice("load-".length).padEnd(64, ".")),
  ).toHaveLength(300);
  expect(await db.put("alpha", "third")).toBe(true);

  const reader = await v4.connectAs(directory, "carol.key");
  expect(await reader.get("jobs/1")).toBe("new");
  await expect(reader.put("jobs/1", "x")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  const removed = v4.connectAs(directory, "bob.key").then((each) => each.get("jobs/1"));
  await expect(removed).rejects.toMatchObject({ code: "NOT_ADMITTED" });
}

async function checkTasks(directory: string, { version, added }: Expected): Promise<void> {
  const program = await import(pathToFileURL(v4.at("tasks.mjs")).href);
  const db = await v4.connectAs(directory, `${TASKS}/client.key`);
  const calls = (version === "2" ? program.second : program.default)(db);
  const perHour = 60 ** (Number(version) - 1);
  const expected: Record<string, unknown> = { ...added };
  for (let i = 0; i < v4.contents[TASKS].filled; i += 1)
    expected[program.nameOf(i)] = program.taskOf(i, perHour);
  await until(
    "the indexes are built",
    async () => (await calls.page({ of: "tasks", index: "byEffort" })).more,
    HANG_MILLIS,
  );
  for (const index of ["byOwner", "byEffort"]) {
    const found: [string, unknown][] = [];
    for (let page = { more: true, next: undefined, entries: [] }; page.more; found.push(...page.entries))
      page = await calls.page({ of: "tasks", index, range: { limit: 1_000, after: page.next } });
    expect([found.length, Object.fromEntries(found)]).toEqual([Object.keys(expected).length, expected]);
  }
  await expect(calls.note("bad")).rejects.toMatchObject({ refusal: { code: "CONVERSION_FAILED" } });
  expect(await calls.disarm("century")).toBe(true);
  await program.first(db).add({ name: "late", owner: "ida", effort: 1 });
  const { entries } = await calls.page({ of: "tasks", index: "byOwner", range: { equals: "ida" } });
  expect(entries).toEqual([["late", { owner: "ida", effort: perHour }]]);
}

async function checkShares(directory: string): Promise<void> {
  const db = await v5.connectAs(directory, "tenant.key");
  expect(await db.get("schlüssel mit ä")).toBe("value of schlüssel mit ä");
  expect(await db.get("large")).toBe("".padEnd(400_000, "second "));
  expect((await db.range({ prefix: "~" })).entries).toEqual([]);
  expect((await db.range({ prefix: "binary/" })).entries).toMatchObject([{ key: "binary/\0" }]);
  const put = (): Promise<boolean> => db.put("tenant/b", "t".repeat(3_000));
  await expect(put()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
  expect([await db.delete("tenant/a"), await put()]).toEqual([true, false]);
}

async function checkOrders(directory: string, expected: { orders: Record<string, object> }): Promise<void> {
  const orders = (await import(pathToFileURL(v5.at("orders.mjs")).href)).default;
  const removed = v5.connectAs(directory, "alice.key").then((db) => orders(db).count());
  await expect(removed).rejects.toMatchObject({ code: "NOT_ADMITTED" });
  const calls = orders(await v5.connectAs(directory, "anna.key"));
  await until(
    "the command that fell due has run",
    async () => (await calls.all()).soon.settledFor.length > 0,
    HANG_MILLIS,
  );
  expect(await calls.all()).toEqual({
    ...expected.orders,
    soon: { ...expected.orders["soon"], settledFor: ["acme"] },
  });
  expect((await calls.page({ equals: "acme", after: v5.contents[ORDERS].cursor })).entries).toHaveLength(2);
  expect(await calls.place({ id: "new", cents: 200 })).toBe(202);

  const priced: string[] = [];
  for await (const { type, data } of (await v5.connectAs(directory, "carol.key")).events(orders)) {
    const { id } = data as { id: string };
    if (id === "new") break;
    if (type === "priced") priced.push(id);
  }
  expect(priced).toEqual(["c1"]);
}

const SAMPLES = [
  { ...v4, name: STORE, check: checkStore, service: undefined },
  { ...v5, name: STORE, check: checkShares, service: undefined },
  { ...v4, name: TASKS, check: checkTasks, service: v4.at("tasks.mjs") },
  { ...v5, name: ORDERS, check: checkOrders, service: v5.at("orders.mjs") },
];

test.for(SAMPLES)(
  "the receipts of $name of $version hold for the first and the newest client.json",
  async ({ name, at, read, contents }) => {
    const { receipts, first } = contents[name];
    for (const [file, expected] of Object.entries<object>(receipts))
      for (const cluster of [first, name])
        expect(await verifyReceipt(read(file), at(cluster))).toMatchObject(expected);
  },
);

test.for(SAMPLES)(
  "$name of $version opens whole, and its history continues",
  async ({ name, check, service, version, at, contents }) => {
    const { history, first, signer } = contents[name];
    const key = version === v5.version ? ["--key", at(`${name}/admin.key`)] : [];
    if (signer !== undefined) {
      const running = new Command(["signer", "start", "--dir", at(signer)]);
      onTestFinished(async () => void (await running.interrupt()));
      await until("the signer runs", () => running.stdout + running.stderr !== "", HANG_MILLIS);
    }
    await withCluster(at(name), service, async () => {
      await check(at(name), contents[name]);
      await done(
        "follow",
        "--dir",
        at(name),
        "--out",
        at(history.folder),
        ...key,
        "--once",
        "--deadline",
        "120",
      );
    });
    const audit = JSON.parse(
      await done("audit", at(history.folder), "--connect", at(first), ...programOf(service), "--json"),
    );
    expect(audit.holdsThrough).toBeGreaterThan(history.holdsThrough);
  },
);

test.for(SAMPLES)(
  "the export of $name of $version is restored whole",
  { tags: ["soak"] },
  async ({ name, check, service, version, at, contents }) => {
    const exported = contents[name].export;
    const restored = at(`restored-${name}`);
    const cluster = version === v4.version ? contents[name].first : `${name}/client.json`;
    const origin = ["--from", at(exported.file), "--cluster", at(cluster)];
    await done("init", ...origin, ...programOf(service), "-n", "3", "--dir", restored);
    await withCluster(restored, service, () => check(restored, exported));
  },
);

test("a gateway repeats the saved answers to idempotency keys, and reads etcd's old revisions", {
  tags: ["soak"],
}, async () => {
  const { idempotency, etcd } = v4.contents[STORE];
  const http = "127.0.0.1:22090";
  const hosts = "127.0.0.1:22091";
  // The saved keys expire, so the gateway's clock starts when they were saved.
  const clock = `data:text/javascript,Date.now=()=>${idempotency.at}+Math.ceil(performance.now())`;
  await withCluster(v4.at(STORE), undefined, async () => {
    const gateway = new Program(v4.folder, [
      ...[process.execPath, "--import", clock, join(CURRENT, "packages/cli/dist/main.js"), "gateway"],
      ...["--dir", STORE, "--key", "org.key", "--listen", http, "--etcd", hosts, "--deadline", "120"],
    ]);
    onTestFinished(() => void gateway.child.kill("SIGKILL"));
    await until(
      "the gateway is ready",
      async () => gateway.output.includes(hosts) && (await fetch(`http://${http}/readyz`)).ok,
      HANG_MILLIS,
    );
    for (const saved of idempotency.requests) {
      const answer = await fetch(`http://${http}${saved.path}`, saved);
      const isReplayed = answer.headers.has("idempotent-replayed");
      expect([answer.status, isReplayed]).toEqual([saved.status, saved.code === undefined]);
      if (saved.text !== undefined) expect(await answer.text()).toBe(saved.text);
    }
    const client = new Etcd3({ hosts });
    onTestFinished(() => client.close());
    for (const [revision, entries] of Object.entries<[string, string][]>(etcd.states))
      expect(await client.getAll().revision(revision).strings()).toMatchObject(Object.fromEntries(entries));
  });
});

async function checkEtcd(hosts: string): Promise<void> {
  const { states, leases, deletion } = v5.contents[STORE];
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

test("a gateway finds etcd's old revisions, the leases and the idempotency keys", {
  tags: ["soak"],
}, async () => {
  const { idempotency } = v5.contents[STORE];
  const hosts = "127.0.0.1:25881";
  await withCluster(v5.at(STORE), undefined, async () => {
    const keys = ["--key", v5.at("org.key"), "--former-key", v5.at("former.key")];
    const gateway = await startGateway("--dir", v5.at(STORE), ...keys, "--etcd", hosts, "--deadline", "120");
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
});
