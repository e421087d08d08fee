// A service in TypeScript on real replicas. The tests share one cluster, and run in this order.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { connect, duplicateKey } from "destiny";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import theatre, { REHEARSALS } from "../support/services/theatre-service.ts";
import { until } from "../support/until.ts";

const PERIOD = 4;
const IDS = [0, 1, 2];
const NODE_OPTIONS = ["", "--expose-gc", "--unhandled-rejections=strict"];
const MOVED_CLOCK = `data:text/javascript,const { now } = Date;
  const ahead = Number(process.env.CLOCK_AHEAD_MILLIS ?? 0);
  Date.now = () => now() + ahead;`;

const folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
const module = join(folder, "theatre.mts");
let cluster: TestCluster;
let db: Awaited<ReturnType<typeof connect>>;
let calls: ReturnType<typeof theatre>;

/** Starts a replica with its own options of Node. */
async function start(id: number): Promise<void> {
  const others = process.env["NODE_OPTIONS"] ?? "";
  vi.stubEnv("NODE_OPTIONS", `${others} ${NODE_OPTIONS[id]}`);
  await cluster.local.startReplica(id).finally(() => vi.stubEnv("NODE_OPTIONS", others));
}

/** Starts all replicas, and connects a new client. */
async function startAll(): Promise<void> {
  for (const id of IDS) await start(id);
  db = await connect(cluster.local.directory, { timeoutMillis: 120_000, connectTimeoutMillis: 120_000 });
  calls = theatre(db);
}

async function stopAll(): Promise<void> {
  await db.close();
  await Promise.all(IDS.map((id) => cluster.local.stopReplica(id)));
}

async function restart(id: number): Promise<void> {
  await cluster.local.kill(id);
  await start(id);
}

/** Expects that all replicas have the same checkpoint, which covers the calls so far and their counted work. */
async function expectAgreement(): Promise<void> {
  const { executed } = await cluster.converged(0, 120_000);
  for (let slot = 0; slot < PERIOD; slot += 1) await calls.loop(0);
  const { checkpoint } = await cluster.converged(executed + PERIOD, 120_000);
  expect(checkpoint.seq).toBeGreaterThan(executed);
  expect((await cluster.statuses()).map(({ disagreement }) => disagreement)).toEqual(
    IDS.map(() => undefined),
  );
}

beforeAll(async () => {
  symlinkSync(join(import.meta.dirname, "../../node_modules"), join(folder, "node_modules"));
  cpSync(join(import.meta.dirname, "../support/services/theatre-service.ts"), module);
  cluster = await TestCluster.make({
    replicas: IDS.length,
    module,
    service: { name: "theatre", version: "1" },
    checkpointPeriod: PERIOD,
    runtimeOptions: ["--import", MOVED_CLOCK],
  });
  await startAll();
});

afterAll(async () => {
  await db?.close();
  await cluster?.close();
  rmSync(folder, { recursive: true });
});

test("replicas agree on typed keys, duplicates, sums and rising ids, and destiny data shows an entry", async () => {
  const { book, row } = calls;
  const tickets = await Promise.all([
    book({ seat: ["A", 9], guest: "ada", cents: 1 }),
    book({ seat: ["A", 10], guest: "bob", cents: 2 }),
    book({ seat: ["B", 1], guest: "eve", cents: 4 }),
  ]);
  expect(new Set(tickets).size).toBe(3);
  await expect(book({ seat: ["A", 9], guest: "joe", cents: 8 })).rejects.toSatisfy(duplicateKey.is);
  await expect(book({ seat: ["A", 1], guest: "eve", cents: 8 })).rejects.toSatisfy(duplicateKey.is);
  expect(await row("A")).toEqual([2, 3]);
  const { stdout } = await destiny("data", "state", "seats", '["A",10]', "--dir", cluster.local.directory);
  expect(stdout).toContain(`"ticket": "${tickets[1]}"`);
  await expectAgreement();
});

test("a command that throws fails alike at all replicas, and changes nothing", async () => {
  const before = await calls.count();
  await expect(calls.bug()).rejects.toMatchObject({
    code: "SERVICE_FAILED",
    message: "the service threw a TypeError",
  });
  expect(await calls.count()).toBe(before + 1);
  await expectAgreement();
});

test("the log has a service's output and errors, and a restarted replica does not log them again", async () => {
  await calls.say("said first");
  await until("replica 2 has executed", () => cluster.log(2).includes("said first"));
  await restart(2);
  await calls.say("said second");
  await until("replica 2 has executed", () => cluster.log(2).includes("said second"));
  expect(cluster.log(2).match(/said \w+/g)).toEqual(["said first", "said second"]);
  const failures = cluster.log(2).match(/.*the original text.*/g);
  expect(failures).toEqual([expect.stringMatching(/TypeError: the original text.*theatre\.mts:\d+/)]);
});

test("replicas with different options of Node agree, and a rejected promise ends none", async () => {
  expect(await calls.findCollector()).toBe(false);
  await expectAgreement();
  expect(cluster.takeLost()).toEqual([]);
});

test("replicas agree on a module's variable, although one has answered reads and one has restarted", async () => {
  const gateway = urlOf(cluster.local.genesis.replicas[0]?.http ?? { host: "", port: 0 });
  for (let call = 0; call <= PERIOD; call += 1) {
    await calls.remember();
    expect((await fetch(`${gateway}/call/recall?consistency=local`, { method: "POST" })).status).toBe(200);
    if (call === 1) await restart(1);
  }
  await expectAgreement();
  expect(cluster.log(0)).not.toContain("outside its realm");
});

test.each([
  ["recurse", 900, 1_001, /limit of 1000 nested/],
  ["spread", 49_000, 50_001, /limit of 50000 arguments/],
  ["loop", 100_000, Number.MAX_SAFE_INTEGER, /limit of \d+ units/],
] as const)("%s returns for %i, and fails at all replicas for %i", async (name, within, beyond, message) => {
  await expect(calls[name](beyond)).rejects.toThrow(message);
  expect(await calls[name](within)).toBe(within);
  await expectAgreement();
});

test("a command that became due while all replicas were down runs before the first call", async () => {
  await calls.countInAnHour();
  const before = await calls.count();
  await stopAll();
  vi.stubEnv("CLOCK_AHEAD_MILLIS", String(2 * 3_600_000));
  await startAll();
  expect(await calls.count()).toBe(before + 2);
});

test("a function that never returns is logged, SIGTERM ends the replicas, and a corrected service goes on", async () => {
  // These calls compute so much that the endless one waits for its turn.
  await Promise.all(Array.from({ length: REHEARSALS }, () => calls.rehearse()));
  const before = await calls.count();
  calls.rehearse().catch(() => undefined);
  const reportOf = (id: number): string | undefined => /.*has not returned.*/.exec(cluster.log(id))?.[0];
  // The last replica may never learn that the command was decided.
  const stuck = (): number[] => IDS.filter((id) => reportOf(id) !== undefined);
  await until("two replicas report the function", () => stuck().length >= 2);
  const [id = 0] = stuck();
  const report = JSON.parse(reportOf(id) ?? "") as { readonly slot: number };
  expect(report).toMatchObject({ level: "error", replica: id, function: "rehearse", caller: db.id });
  expect(report.slot).toBeGreaterThan(1);
  // A replica that still runs reports its peers as working until they have been silent for some seconds.
  const status = () => destiny("status", "--dir", cluster.local.directory);
  await until("the status fails", async () => (await status()).code === 1);

  const exited = cluster.local.processes.get(id)?.exited;
  await stopAll();
  expect(await exited).toMatchObject({ signal: "SIGTERM" });
  writeFileSync(
    module,
    readFileSync(module, "utf8").replace("neverReturn();", 'throw new Error("refused");'),
  );
  await startAll();
  expect(await calls.count()).toBe(before + 1);
});
