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
  const confirm = async (name: string): Promise<void> => {
    page.once("dialog", (dialog) => void dialog.accept());
    await press(name);
  };
  const requests: string[] = [];
  page.on("request", (request) => request.url().includes("/members/") && requests.push(request.url()));

  // A dialog without a listener is dismissed.
  await press("Remove replica 0");
  await press("Replace replica 0");
  await press("Send commands");
  await shows(/answered/);
  expect(requests).toEqual([]);
  await page.evaluate(`globalThis.headlines = new Set();
    new MutationObserver(() => headlines.add(document.querySelector(".headline .first").textContent))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`);
  await press("Kill replica 1");
  await shows("Replica 1 was killed");
  await confirm("Replace replica 1");
  await shows("destiny replace 1 member.json: done");
  await shows("All 3 replicas work.");
  await press("Add a replica");
  await shows("destiny add member.json: done");
  await shows("All 4 replicas work.");
  await confirm("Remove replica 0");
  await shows("destiny remove 0: done");
  await shows(/3 replicas on this machine.*epoch 3/);
  await shows("All 3 replicas work.");
  expect(await page.evaluate("[...headlines].join(' ')")).not.toContain("No quorum");
  await press("Kill replica 3");
  await shows("Replica 3 was killed");
  await press("Start replica 3");
  await shows("All 3 replicas work.");
  await confirm("Remove replica 2");
  await shows("destiny remove 2: refused");
  await shows(/, 0 failed/);
  expect(errors).toEqual([]);
});
