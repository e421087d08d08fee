import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import checked, { STOCK_FILE, unchecked } from "../support/services/stock-service.ts";
import { until } from "../support/until.ts";

/** More than the entries that a check reads in the order of their keys. */
const ENTRIES = 12_000;
const BATCH = 2_000;

test("an upgrade waits while one of many entries does not fit the schema, and the cluster serves", async () => {
  const cluster = await TestCluster.start({
    service: { name: "stock", version: "1" },
    module: STOCK_FILE,
  });
  onTestFinished(() => cluster.close());
  const db = await connect(cluster.local.directory);
  onTestFinished(() => db.close());
  const stock = unchecked(db);
  expect(await stock.look()).toContain("caller");
  await expect(stock.list()).rejects.toThrow("use [...items.entries()]");
  for (let from = 0; from < ENTRIES; from += BATCH) await stock.fill([from, from + BATCH]);
  await stock.set(-1);

  const upgraded = cluster.local.change({ type: "upgrade", service: { name: "stock", version: "2" } });
  const unfit = "of items does not fit its schema: count";
  await until("all replicas have found the entry", async () => {
    await stock.fill([0, 1]);
    return (await cluster.statuses()).every(({ change }) => change?.unready?.includes(unfit));
  });
  await stock.set(1);
  await upgraded;
  await expect(checked(db).set(-1)).rejects.toThrow(unfit);
  expect(cluster.log(0)).not.toContain("outside its realm");
});
