import { existsSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { connect } from "destiny";
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from "vitest";
import { PostgresCluster } from "../../lab/benchmarks/applications/postgres-cluster.ts";
import { BenchCluster } from "../../lab/benchmarks/cluster/bench-cluster.ts";
import { MirrorProcess } from "../../lab/benchmarks/mirror/mirror-process.ts";
import { AUDITS, Reports } from "../../lab/benchmarks/mirror/reports.ts";
import { ORDERS_PROGRAM, OrdersClient } from "../../lab/benchmarks/orders/orders-client.ts";
import { populationOf } from "../../lab/benchmarks/orders/population.ts";
import orders, { type Audit } from "../../lab/benchmarks/orders/service.ts";
import { DISTRICTS } from "../../lab/benchmarks/orders/tables.ts";
import { checkConsistency, numbersTo, sizesOf } from "../../lab/benchmarks/orders/workload.ts";
import { destiny } from "../support/command.ts";
import { pause, until } from "../support/until.ts";

const SIZES = sizesOf(1, 0.05);
const ROUNDS = 5;
const STATES_EACH_STEP = 4;

let postgres: PostgresCluster;
let cluster: BenchCluster;
let client: OrdersClient;
let reports: Reports;

beforeAll(async () => {
  postgres = await PostgresCluster.start([]);
  reports = new Reports(postgres.url);
  cluster = await BenchCluster.start({
    protocol: "destiny",
    replicas: 3,
    program: ORDERS_PROGRAM,
    initOptions: ["--pin-program"],
    nodeOptions: ["--import", join(import.meta.dirname, "../support/faults/lying-history.mjs")],
  });
  client = await OrdersClient.connect(cluster, SIZES);
  await client.fill(populationOf(SIZES));
  // An export also makes a checkpoint, from which a killed mirror continues.
  const exported = await destiny(
    "export",
    "--dir",
    join(cluster.folder, "cluster"),
    "--out",
    join(cluster.folder, "first.export"),
  );
  expect(exported).toMatchObject({ code: 0 });
}, 240_000);

afterAll(async () => {
  await Promise.all([client?.close(), reports?.close()]);
  cluster?.stop();
  postgres?.stop();
});

function startMirror(...flags: string[]): MirrorProcess {
  const mirror = new MirrorProcess(cluster, flags);
  onTestFailed(() => void process.stderr.write(mirror.output));
  onTestFinished(mirror.kill);
  return mirror;
}

/** Sends transactions and checks reports until the database has shown several new states. */
async function checkUnderLoad(
  mirror: MirrorProcess,
  database: Pick<Reports, "slot" | "check">,
): Promise<void> {
  for (let states = 0, slot = await database.slot(); states < STATES_EACH_STEP; await pause(50)) {
    mirror.checkRunning();
    await Promise.all([client.transact(), client.transact(), database.check(SIZES)]);
    const next = await database.slot();
    expect(next).toBeGreaterThanOrEqual(slot);
    states += Number(next > slot);
    slot = next;
  }
}

async function catchUp(database: Pick<Reports, "slot">): Promise<void> {
  await client.countOrdersAndPayments();
  const { executed } = await cluster.status();
  await until("the mirror has caught up", async () => (await database.slot()) >= executed);
}

async function auditsOfCluster(): Promise<Audit[]> {
  const db = await connect(cluster.description);
  return Promise.all(
    numbersTo(DISTRICTS).map((district) => orders(db).audit({ warehouse: 1, district })),
  ).finally(() => db.close());
}

test("reports in PostgreSQL are consistent beside a lying replica, and across kills of the mirror and of the database", {
  timeout: 400_000,
}, async () => {
  let mirror = startMirror("--to", postgres.url, "--keep-history");
  await catchUp(reports);
  for (let round = 0; round < ROUNDS; round += 1) {
    await checkUnderLoad(mirror, reports);
    await mirror.kill();
    mirror = startMirror("--to", postgres.url);
    await checkUnderLoad(mirror, reports);
    await Promise.all([postgres.killAndRestart(), client.transact("payment")]);
    await checkUnderLoad(mirror, reports);
  }
  await catchUp(reports);

  expect(existsSync(join(cluster.folder, "lies"))).toBe(true);
  expect(await reports.select(AUDITS)).toEqual(await auditsOfCluster());
  expect(
    await reports.select("select count(*) from destiny_calls where command in ('payment', 'newOrder')"),
  ).toEqual([{ count: client.acknowledged }]);
  expect(await reports.select("select * from destiny_gaps")).toEqual([]);
  expect(mirror.output).toContain("waiting for postgres://127.0.0.1");
  expect(mirror.output).not.toMatch(new RegExp(`${postgres.password}|all rows|from slot 1 on`));
  await until("the lag is small", async () => (await mirror.lagSeconds()) < 1);

  const locking = postgres.sql("begin; lock destiny_mirror; select pg_sleep(300)").catch(() => undefined);
  const locker = "from pg_stat_activity where wait_event = 'PgSleep'";
  await until("the table is locked", async () => (await reports.select(`select pid ${locker}`)).length > 0);
  await client.transact("payment");
  await until("the metric shows a mirror that cannot write", async () => (await mirror.lagSeconds()) > 2);
  await Promise.all([reports.select(`select pg_cancel_backend(pid) ${locker}`), locking]);
  await catchUp(reports);
});

test("another program reads consistent reports from SQLite while the mirror writes", {
  timeout: 240_000,
}, async () => {
  const mirror = startMirror("--from", "first.export");
  await until("the mirror runs", () => mirror.output.includes("executing"));
  const open = () => new DatabaseSync(join(cluster.folder, "mirror.db"));
  const reader = open();
  const slowReader = open();
  const auditsIn = (file: DatabaseSync) => file.prepare(AUDITS).all() as unknown as Audit[];
  const database = {
    slot: async () => Number(reader.prepare("select slot from destiny_mirror").get()?.["slot"]),
    check: async () => checkConsistency(SIZES, auditsIn(reader)),
  };
  await catchUp(database);
  slowReader.exec("begin");
  const first = auditsIn(slowReader);
  await checkUnderLoad(mirror, database);
  await catchUp(database);
  expect(auditsIn(slowReader)).toEqual(first);
  expect(auditsIn(reader)).not.toEqual(first);
  expect(auditsIn(reader)).toEqual(await auditsOfCluster());
});
