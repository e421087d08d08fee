// A plain state moves into collections while one replica is down. DESTINY_TEST_ORDERS sets its size.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { loadVersion } from "destiny/testing";
import { expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { destiny } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { until } from "../support/until.ts";

/** Each order has about 300 bytes, and three entries of collections. */
const ORDERS = Number(process.env["DESTINY_TEST_ORDERS"] ?? 6_000);
const HANG_MILLIS = 600_000 + 20 * ORDERS;
const IMPORTS = `import { attachment, collection, command, defineService, event, internal } from "destiny";
  import { z } from "zod";
  const common = { name: "orders", events: { paid: event() }, attachments: { mayDownload: () => true } };`;
const FIRST = `${IMPORTS}
  export default defineService({
    ...common,
    initial: () => ({ orders: {}, paid: 0, terms: null }),
    commands: {
      fill({ orders }, from) {
        for (let n = from; n < from + 2000; n++) orders["o" + n] = { serial: n, buyer: "b" + (n % 97), cents: 1, note: "x".repeat(240) };
      },
      pay: (state, _, { emit }) => (emit("paid", ++state.paid), state.paid),
      publish: command(attachment(), (state, terms) => void (state.terms = terms)),
      plan: (_, wait, { now, schedule }) => void schedule(now + wait, "close"),
      close: internal(() => undefined),
    },
  });`;
const SECOND = `${IMPORTS}
  const Order = z.object({ serial: z.int(), buyer: z.string(), cents: z.int(), note: z.string() });
  export default defineService({
    ...common,
    version: 2,
    convertsFrom: 1,
    limits: { work: 2000 },
    collections: {
      orders: collection(Order).withIndexes({ bySerial: { key: (o) => o.serial, unique: true }, byBuyer: (o) => o.buyer }).withSums("cents"),
      settings: collection(),
    },
    convert({ orders, settings }, before) {
      for (const [id, order] of Object.entries(before.orders)) orders.set(id, order);
      for (const name of ["paid", "terms"]) settings.set(name, before[name]);
    },
    fromPrevious: { calls: { pay: "unchanged", close: "unchanged" }, events: { paid: "unchanged" } },
    commands: { fill() {}, pay: ({ settings }) => void settings.set("paid", settings.get("paid") + 1), close: internal(() => undefined) },
    queries: {
      summary: ({ orders, settings }) => [orders.sum("cents"), [...orders.index("bySerial").keys({ equals: 42 })], settings.get("paid")],
      terms: ({ settings }) => settings.get("terms"),
    },
  });`;

const folder = mkdtempSync(join(tmpdir(), "destiny-move-"));
const at = (path: string): string => join(folder, path);
const fileOf = (version: number): string => at(`versions/orders-${version}.json`);
const WHERE = ["--dir", at("cluster")];
const PATIENT = { timeoutMillis: HANG_MILLIS, connectTimeoutMillis: HANG_MILLIS };
const SUMMARY = [ORDERS, ["o42"], 1];

async function build(): Promise<void> {
  mkdirSync(at("node_modules"));
  symlinkSync(join(CURRENT, "packages/destiny"), at("node_modules/destiny"));
  symlinkSync(join(CURRENT, "node_modules/zod"), at("node_modules/zod"));
  for (const source of [FIRST, SECOND]) {
    writeFileSync(at("orders.mjs"), source);
    await succeeds("build", at("orders.mjs"));
  }
}

function clusterIn(name: string): LocalCluster {
  const cluster = new LocalCluster(at(name), { service: fileOf(2) });
  onTestFinished(() => cluster.stop());
  return cluster;
}

async function connected(name: string): ReturnType<typeof connect> {
  const db = await connect(at(name), PATIENT);
  onTestFinished(() => db.close());
  return db;
}

test("moved data outlasts a transfer and a restart, and reaches audits, mirrors and restores", {
  timeout: HANG_MILLIS,
}, async () => {
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  await build();
  await succeeds("init", "--pin-program", "--program", fileOf(1), ...WHERE);
  const cluster = clusterIn("cluster");
  await cluster.start();
  const db = await connected("cluster");
  const first = await loadVersion<"fill" | "pay" | "publish" | "plan">(fileOf(1));
  const second = await loadVersion<"summary" | "terms">(fileOf(2));
  for (let from = 0; from < ORDERS; from += 2_000) await first(db).fill(from);
  await first(db).publish(await db.upload("net 30"));
  await first(db).plan(86_400_000);
  const payOnce = () => first(db, { idempotencyKey: "invoice-17" }).pay();
  expect(await payOnce()).toBe(1);

  await cluster.stopReplica(3);
  const upgrade = ["upgrade", "--program", fileOf(2), "--without", "3", ...WHERE];
  const accept = ["--accept-over-limit", "fill"];
  await succeeds(...upgrade, ...accept, "--out", at("change.json"));
  for (const args of [upgrade, ["approve", at("change.json"), ...WHERE]])
    expect(await destiny(...args)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(accept.join(" ")),
    });
  const said = await succeeds(...upgrade, ...accept);
  expect(said).toContain("moves the state into collections");
  expect([await payOnce(), await second(db).summary()]).toEqual([1, SUMMARY]);
  expect(await db.download((await second(db).terms()) as never).text()).toBe("net 30");
  expect(await succeeds("data", "scheduled", ...WHERE)).toContain("close");
  for await (const { data } of db.events(second)) {
    expect(data).toBe(1);
    break;
  }

  // The replica that has missed the move is needed for the quorum, beside two that have restarted.
  await cluster.stop();
  const again = clusterIn("cluster");
  await Promise.all([1, 2, 3].map((id) => again.startReplica(id)));
  await until(
    "replica 3 runs the new version",
    async () => (await again.status(3)).epoch?.number === 1,
    HANG_MILLIS,
  );
  await first(db).pay();
  expect(await second(db).summary()).toEqual(SUMMARY.with(2, 2));

  await succeeds("follow", "--once", "--out", at("history"), ...WHERE);
  await succeeds("audit", at("history"), "--allow-code", "approved", ...WHERE);
  await succeeds("mirror", "--once", "--allow-code", "approved", "--to", at("mirror.db"), ...WHERE);
  using mirror = new DatabaseSync(at("mirror.db"));
  expect(mirror.prepare("select sum(cents) as cents from orders").get()).toEqual({ cents: ORDERS });

  await succeeds("export", "--out", at("backup"), ...WHERE);
  await again.stop();
  const restore = ["--from", at("backup"), "--cluster", at("cluster"), "--keep-keys", "--program", fileOf(2)];
  await succeeds("init", ...restore, "--dir", at("restored"));
  await clusterIn("restored").start();
  expect(await succeeds("call", "summary", "--service-version", "2", "--dir", at("restored"))).toContain(
    "o42",
  );
});
