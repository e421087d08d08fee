import { join } from "node:path";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import inCents, { BAD_PRICE, inEuros, PRICES_FILE } from "../support/services/prices-service.ts";
import { until } from "../support/until.ts";

/** So many that the steps follow the state's pages, and last for the whole test. */
const ENTRIES = 30_000;
const HANG_MILLIS = 1_800_000;

async function remainingAt(cluster: LocalCluster, id: number): Promise<number> {
  return (await cluster.status(id)).conversions?.[0]?.remaining ?? 0;
}

/** Waits until only the entry that fails is left, deletes that entry, and uses the index. */
async function expectCompletion(cluster: LocalCluster): Promise<void> {
  const areDone = async () =>
    (await Promise.all([...cluster.processes.keys()].map((id) => remainingAt(cluster, id)))).every(
      (each) => each === 1,
    );
  await until("all replicas have converted the entries", areDone, HANG_MILLIS);
  const db = await connect(cluster.directory, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  await inCents(db).delete(`item ${BAD_PRICE}`);
  expect(await inCents(db).dearest()).toEqual([[`item ${ENTRIES - 1}`, { cents: (ENTRIES - 1) * 100 }]]);
}

test("a conversion survives a kill, a replaced member, and a restore under another protocol", {
  timeout: HANG_MILLIS,
}, async () => {
  const service = { name: "prices", version: "1" };
  const cluster = await TestCluster.start({
    replicas: 3,
    service,
    module: PRICES_FILE,
    checkpointPeriod: 64,
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory, { timeoutMillis: HANG_MILLIS });
  await inEuros(db).fill(ENTRIES);
  await db.close();
  await local.change({ type: "upgrade", service: { ...service, version: "2" } });
  expect((await destiny("status", "--dir", local.directory)).stdout).toMatch(
    /Collection prices: converting to version 2 and building the indexes byCents, .* of 30,000 entries \(\d+%\) done/,
  );

  const file = join(local.directory, "..", "backup");
  const restored = join(local.directory, "..", "restored");
  expect(await destiny("export", "--dir", local.directory, "--out", file)).toMatchObject({ code: 0 });
  await local.kill(1);
  await local.startReplica(1);
  await local.replace(2);
  expect(await remainingAt(local, 0)).toBeGreaterThan(1);
  await expectCompletion(local);
  await followAndAudit(local.directory, "--program", PRICES_FILE);
  await local.stop();

  const origin = [
    "--from",
    file,
    "--cluster",
    join(local.directory, "client.json"),
    "--program",
    PRICES_FILE,
  ];
  expect(
    await destiny("init", ...origin, "--protocol", "dqpbft", "-n", "4", "--dir", restored),
  ).toMatchObject({ code: 0 });
  const next = new LocalCluster(restored);
  onTestFinished(() => next.stop());
  await next.start();
  expect(await remainingAt(next, 0)).toBeGreaterThan(1);
  await expectCompletion(next);
});
