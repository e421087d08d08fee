import { expect, onTestFinished, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { newClusterFolder } from "../support/clusters/cluster-folder.ts";
import { Command } from "../support/command.ts";
import { until } from "../support/until.ts";

/** For a hang only. */
const PATIENCE = { timeout: 90_000 };

test("the live page replaces a dead replica, adds and removes one, and shows a refusal", async () => {
  const up = new Command([
    "up",
    "--json",
    "--dir",
    newClusterFolder(),
    "--replicas",
    "3",
    "--protocol",
    "destiny",
  ]);
  onTestFinished(async () => void (await up.interrupt()));
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  await until("the cluster is up", () => up.stdout.endsWith("}\n"));
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  await page.goto(JSON.parse(up.stdout).page);
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click(PATIENCE);
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor(PATIENCE);

  await press("Send commands");
  await press("Kill replica 1");
  await shows("Replica 1 was killed");
  await press("Replace replica 1");
  await shows("destiny replace 1 member.json: done");
  await shows("All 3 replicas work.");
  await press("Add a replica");
  await shows("destiny add member.json: done");
  await shows("All 4 replicas work.");
  await press("Remove replica 0");
  await shows("destiny remove 0: done");
  await shows(/3 replicas on this machine.*epoch 3/);
  await press("Kill replica 3");
  await shows("Replica 3 was killed");
  await press("Start replica 3");
  await shows("All 3 replicas work.");
  await press("Remove replica 2");
  await shows("destiny remove 2: refused");
  await shows(/, 0 failed/);
  expect(errors).toEqual([]);
});
