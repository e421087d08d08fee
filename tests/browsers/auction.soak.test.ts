import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { until } from "../support/until.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const [FIRST_PORT = 10_100] = (process.env["DESTINY_PORT_RANGE"] ?? "10100").split("-").map(Number);
const runs: { interrupt(): Promise<void> }[] = [];
let browser: Browser | undefined;

afterAll(async () => {
  await browser?.close();
  await Promise.all(runs.map((run) => run.interrupt()));
});

/** Runs the README's command. Each run has ports of its own, as two clusters are founded at the same time. */
function runAuction(...args: string[]) {
  const first = FIRST_PORT + runs.length * 1000;
  const env = { ...process.env, DESTINY_PORT_RANGE: `${first}-${first + 999}` };
  const child = spawn("npm", ["run", "--silent", "auction", "--", ...args], {
    cwd: ROOT,
    env,
    detached: true,
  });
  const run = {
    printed: "",
    hasEnded: false,
    ended: once(child, "close") as Promise<unknown[]>,
    /** Ctrl-C in a terminal reaches the whole process group. */
    async interrupt(): Promise<void> {
      if (!run.hasEnded) process.kill(-child.pid!, "SIGINT");
      await run.ended;
    },
  };
  child.on("close", () => Object.assign(run, { hasEnded: true }));
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      run.printed += text;
    });
  }
  runs.push(run);
  return run;
}

function expectStory(printed: string, protocol: string): void {
  expect(printed).toContain("All checks hold.");
  expect(printed).toContain(`under ${protocol}`);
  expect(printed).toContain("Alder has 1870, Birch has 1000, Cedar has 580, Dogwood has 550: together 4000.");
}

function shows(page: Page, text: string): Promise<void> {
  return page.getByText(text).first().waitFor();
}

test.concurrent("the auction's story holds under destiny", async () => {
  const run = runAuction();
  const [status] = await run.ended;
  expectStory(run.printed, "destiny");
  expect(status).toBe(0);
});

test.concurrent("the story holds under dqpbft, and two members then trade a lot on the page", async () => {
  const run = runAuction("--stay", "--seconds", "8");
  await until("the story ends", () => run.hasEnded || run.printed.includes("Ctrl-C"), 500_000);
  expectStory(run.printed, "dqpbft");
  const [, site = "", folder = ""] = /The page: (.*)\nThe keys: (.*)/.exec(run.printed) ?? [];
  browser = await openBrowser();
  const [seller, bidder] = await Promise.all([browser.newPage(), browser.newPage()]);
  const errors: Error[] = [];
  for (const page of [seller, bidder]) page.on("pageerror", (error) => errors.push(error));
  await Promise.all([seller.goto(site), bidder.goto(site)]);
  const signIn = (page: Page, file: string) => page.getByLabel("key file").setInputFiles(join(folder, file));

  await signIn(seller, "founders.json");
  await shows(seller, "founders.json is not a key file");
  await Promise.all([signIn(seller, "Alder.key"), signIn(bidder, "Birch.key")]);
  await shows(bidder, "Lot 1 goes to Cedar for 420");
  await seller.getByLabel("Item").fill("<b>tin</b>");
  const open = async (seconds: number) => {
    await seller.getByLabel("Seconds to bid").fill(String(seconds));
    await seller.getByRole("button", { name: "Open" }).click();
  };
  await open(1e9);
  await shows(seller, "open: seconds: Too big");
  await open(8);

  const lot = bidder.getByRole("region", { name: "Lot 2" });
  await lot.getByLabel("Amount").fill("70");
  await lot.getByLabel("Escrow").fill("100");
  await lot.getByRole("button", { name: "Bid" }).click();
  await shows(seller, "Birch: sealed, escrow 100");
  expect(await lot.getByRole("heading").textContent()).toBe("Lot 2 of Alder: <b>tin</b>");

  // The secret outlasts the page.
  await bidder.reload();
  await signIn(bidder, "Birch.key");
  await lot.getByRole("button", { name: "Reveal" }).click();
  await shows(seller, "Lot 2 goes to Birch for 70");
  await bidder.getByRole("row", { name: "Birch 930" }).waitFor();
  expect(errors).toEqual([]);

  await run.interrupt();
  expect(existsSync(folder)).toBe(false);
});
