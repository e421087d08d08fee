import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Connection, connect } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const HOUR_MILLIS = 3_600_000;
const DAY_MILLIS = 24 * HOUR_MILLIS;
const folder = mkdtempSync(join(tmpdir(), "destiny-clocks-"));
const offsetFile = join(folder, "offset");

/** Adds the number in `offsetFile` to a replica's wall clock. Its monotonic clock stays right. */
const PRELOAD = `
import { readFileSync } from "node:fs";
const real = Date.now;
let offset = 0;
setInterval(() => { offset = Number(readFileSync(${JSON.stringify(offsetFile)}, "utf8")); }, 50).unref();
Date.now = () => real() + offset;`;

let cluster: TestCluster;
let db: Connection;

function setClocks(offset: number): void {
  writeFileSync(`${offsetFile}.new`, String(offset));
  renameSync(`${offsetFile}.new`, offsetFile);
}

async function statusSays(text: string): Promise<void> {
  const says = async (): Promise<boolean> =>
    (await destiny("status", "--dir", cluster.local.directory)).stdout.includes(text);
  await until(`the status says "${text}"`, says, 30_000);
}

beforeAll(async () => {
  setClocks(0);
  const runtimeOptions = ["--import", `data:text/javascript,${encodeURIComponent(PRELOAD)}`];
  cluster = await TestCluster.start({ replicas: 3, runtimeOptions });
  db = await connect(cluster.local.directory);
});

afterAll(async () => {
  await db?.close();
  await cluster?.close();
  rmSync(folder, { recursive: true, force: true });
});

test("leases keep their time while all clocks jump ahead and are set back, and the status names both states", async () => {
  const long = await db.grantLease(HOUR_MILLIS);
  setClocks(DAY_MILLIS);
  await statusSays("has jumped 24\u00A0h ahead");
  expect((await db.timeToLive(long.id)).remainingMillis).toBeGreaterThan(HOUR_MILLIS - 60_000);

  setClocks(-DAY_MILLIS);
  await statusSays("h ahead of the clock of replicas 0, 1 and 2");
  await expect
    .poll(() => cluster.log(0), { timeout: 30_000 })
    .toContain("the agreed time is ahead of the clock");
  const short = await db.grantLease(2_000);
  await db.put("short", "up", { lease: short.id });
  await until("the lease ends", async () => (await db.get("short")) === undefined, 30_000);
  const { remainingMillis } = await db.timeToLive(long.id);
  expect(remainingMillis).toBeGreaterThan(HOUR_MILLIS - 120_000);
  expect(remainingMillis).toBeLessThanOrEqual(HOUR_MILLIS - 2_000);
});
