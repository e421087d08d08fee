import { urlOf } from "@destiny/operator/local/fetch-status";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import inCents, { BAD_PRICE, inEuros, PRICES_FILE } from "../support/services/prices-service.ts";
import { until } from "../support/until.ts";

test("entries convert in the background, only the log names the one that fails, and an audit replays the steps", async () => {
  const cluster = await TestCluster.start({
    service: { name: "prices", version: "1" },
    module: PRICES_FILE,
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory);
  onTestFinished(() => db.close());
  await inEuros(db).fill(200);
  await local.change({ type: "upgrade", service: { name: "prices", version: "2" } });
  const prices = inCents(db);
  expect(await prices.get("item 99")).toEqual({ cents: 9_900 });
  const bad = `item ${BAD_PRICE}`;
  const failure = `convertEach of version 2 failed for the entry "${bad}" of prices: Date.now() cannot be used here`;
  await expect(prices.get(bad)).rejects.toThrow(failure);

  await until("the steps have ended", async () =>
    (await cluster.statuses()).every(({ conversions }) => conversions?.[0]?.isRunning === false),
  );
  const { stdout } = await destiny("status", "--dir", local.directory);
  expect(stdout).toContain("Collection prices: 1 entry has failed");
  expect(JSON.stringify(await cluster.statuses())).not.toContain(bad);
  await until("the log names the entry", () => /item 77.*an entry has failed/.test(cluster.log(0)));
  const metrics = await fetch(`${urlOf(local.genesis.replicas[0]?.http ?? { host: "", port: 0 })}/metrics`);
  expect(await metrics.text()).toMatch(/^destiny_conversion_failed_entries\S* 1$/m);
  await expect(prices.dearest()).rejects.toThrow("incomplete until all failed entries are repaired");

  await prices.delete(bad);
  expect(await prices.dearest()).toEqual([["item 199", { cents: 19_900 }]]);
  await followAndAudit(local.directory, "--program", PRICES_FILE);
});
