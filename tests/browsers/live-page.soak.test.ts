import { readFileSync } from "node:fs";
import { join } from "node:path";
import { readClientId } from "@destiny/node/configuration/key-files";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { newClusterFolder } from "../support/clusters/cluster-folder.ts";
import { type InvoicesCluster, withInvoices } from "../support/clusters/invoices-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import invoices from "../support/services/invoices-service.ts";
import { NOTES_FILE } from "../support/services/notes-service.ts";
import { pause, until } from "../support/until.ts";

interface Up {
  readonly page: string;
  readonly replicas: readonly { readonly http: string }[];
}

/** For a hang only: the machine may be slow. */
const PATIENCE = { timeout: 60_000 };

const SURVIVES = /survives crashes and faults of 1 of its 3 replicas, but no intruder/;

let browser: Browser;
let command: Command;
let cluster: Up;
let folder: string;

async function up(...more: readonly string[]): Promise<void> {
  folder = newClusterFolder();
  const flags = ["--replicas", "3", "--protocol", "destiny", "--no-relay-only", "--dir", folder];
  command = new Command(["up", "--json", ...flags, ...more]);
  await until("the cluster is up", () => {
    if (command.child.exitCode !== null) throw new Error(command.stderr);
    return command.stdout.endsWith("}\n");
  });
  cluster = JSON.parse(command.stdout) as Up;
}

beforeAll(async () => {
  browser = await openBrowser();
  await up();
});
afterAll(async () => {
  await browser?.close();
  await command?.interrupt();
});

/** Opens a page that fails the test if it reports an error or asks another address for anything. */
async function open(url: string): Promise<{ readonly page: Page; readonly complaints: string[] }> {
  const page = await browser.newPage();
  // An open page keeps polling and drawing.
  onTestFinished(() => page.close());
  const complaints: string[] = [];
  const { origin } = new URL(url);
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  page.on("request", (request) => request.url().startsWith(origin) || complaints.push(request.url()));
  await page.goto(url);
  return { page, complaints };
}

const row = (page: Page, key: string) => page.locator(`#data tr[data-key="${key}"]`);

const put = async (page: Page, value: string): Promise<void> => {
  await page.getByLabel("Value").fill(value);
  await page.getByRole("button", { name: "Put" }).click();
};

/** Waits for a sentence on how the cluster is; fails with what the page says instead. */
async function says(page: Page, sentence: string): Promise<void> {
  const headline = page.locator("main [role=status]").first();
  let found = "";
  for (let attempt = 0; attempt < 600; attempt += 1) {
    found = (await headline.textContent(PATIENCE)) ?? "";
    if (found.includes(sentence)) return;
    await pause(100);
  }
  expect(found).toContain(sentence);
}

function nameOfFocused(page: Page): Promise<string | null | undefined> {
  return page.evaluate("document.activeElement?.getAttribute('aria-label')");
}

/** How many of the commands that the page sends for show are answered. */
async function answered(page: Page): Promise<number> {
  const text = await page.getByText(/answered, \d+ failed/).textContent(PATIENCE);
  return Number.parseInt((text ?? "").replaceAll(",", ""), 10);
}

test("a command is followed to its proof, and the cluster survives a kill that the page orders", async () => {
  const { page, complaints } = await open(cluster.page);
  await says(page, "All 3 replicas work.");
  expect(await page.getByText(SURVIVES).count()).toBe(1);
  expect(page.url()).not.toContain("key");
  await put(page, "one");
  await page.getByText("Proven").waitFor(PATIENCE);
  await row(page, "greeting").getByText('"one"').waitFor(PATIENCE);

  const stored = async () => (await fetch(`${cluster.replicas[1]?.http}/kv/greeting`)).text();
  await page.getByLabel("Value").clear();
  // Unlike `fill`, this keeps to the limits of an input, as pasting does.
  await page.keyboard.insertText("x".repeat(5_000));
  await page.getByRole("button", { name: "Put" }).click();
  await expect.poll(async () => (await stored()).length, PATIENCE).toBe(5_000);
  await page.getByLabel("Key").fill("k".repeat(2_000));
  await page.getByRole("button", { name: "Put" }).click();
  await page.getByRole("alert").getByText("A key has 1 to 1024 bytes.").waitFor(PATIENCE);
  expect(complaints.splice(0)).toEqual([expect.stringContaining("400")]);
  await page.getByLabel("Key").fill("greeting");

  await page.getByRole("button", { name: "Send commands" }).click(PATIENCE);
  await until("some are answered", async () => (await answered(page)) > 20);
  await page.getByRole("button", { name: "Kill replica 0" }).press("Enter");
  await says(page, "Replica 0 was killed");
  await page.getByRole("button", { name: "Start replica 0" }).waitFor(PATIENCE);
  await expect
    .poll(() => nameOfFocused(page), { ...PATIENCE, message: "the keyboard stays in the row" })
    .toBe("Start replica 0");
  const before = await answered(page);
  await until("more are answered", async () => (await answered(page)) > before + 50);
  // Only as long as there is work: nobody takes the order over from a dead replica for nothing.
  await says(page, "The other 2 go on. If one more fails, commands wait.");
  await page.getByRole("button", { name: "Pause" }).click();
  await page.getByText(/, 0 failed/).waitFor(PATIENCE);
  await put(page, "two");
  await until("another gateway has it", async () => (await stored()) === "two");

  await page.getByRole("button", { name: "Start replica 0" }).click();
  await says(page, "All 3 replicas work.");
  await page.getByRole("button", { name: "Freeze replica 2" }).click();
  await page.getByRole("button", { name: "Resume replica 2" }).click(PATIENCE);
  await says(page, "All 3 replicas work.");
  expect(complaints).toEqual([]);
});

test("a visitor without the key sees the page, and can change nothing until the full address is pasted", async () => {
  const { origin } = new URL(cluster.page);
  const { page } = await open(origin);
  await says(page, "All 3 replicas work.");
  expect(await page.getByRole("button", { name: /^(Kill|Stop|Freeze|Add|Replace|Remove)/ }).count()).toBe(0);
  expect(await page.getByRole("button", { name: "Put" }).count()).toBe(0);
  for (const [method, path] of [
    ["POST", "/replicas/1/kill"],
    ["POST", "/members/add"],
    ["PUT", "/kv/a"],
  ] as const) {
    expect((await fetch(`${origin}${path}`, { method })).status).toBe(403);
  }
  expect((await fetch(`${origin}/events`)).status).toBe(403);

  await page.goto(cluster.page);
  await page.getByRole("button", { name: "Kill replica 1" }).waitFor(PATIENCE);
  expect(page.url()).not.toContain("key");
});

test("a page with the key of an earlier start says what to do, and grows no wider", async () => {
  const { page } = await open(`${new URL(cluster.page).origin}/#key=of-an-earlier-start`);
  await page.setViewportSize({ width: 1000, height: 700 });
  await page.getByRole("button", { name: "Kill replica 1" }).click(PATIENCE);
  await page.getByRole("alert").getByText("Open the address that destiny up has printed").waitFor(PATIENCE);
  expect(await page.evaluate("document.documentElement.scrollWidth - innerWidth")).toBeLessThanOrEqual(0);
});

test("a gateway serves the page to browsers, and its help to programs as ever", async () => {
  const gateway = `${cluster.replicas[1]?.http}`;
  expect(await (await fetch(gateway)).text()).toMatch(/^Destiny: a replicated key-value store/);
  const { page, complaints } = await open(gateway);
  await says(page, "All 3 replicas work.");
  expect(await page.getByText(SURVIVES).count()).toBe(1);
  await put(page, "three");
  await page.getByText("Proven").waitFor(PATIENCE);
  expect(await page.getByRole("button", { name: /^Kill/ }).count()).toBe(0);
  expect(complaints).toEqual([]);
});

test("the pages of a service name it, call it by a form, and show its events, with users' text as text", async () => {
  await command.interrupt();
  await up("--program", NOTES_FILE);
  const { page } = await open(cluster.page);
  const gateway = await open(`${cluster.replicas[1]?.http}`);
  const text = "<img src=x>";
  for (const each of [page, gateway.page]) {
    await each.getByRole("banner").getByText("notes, version 3").waitFor(PATIENCE);
    await each.getByRole("heading", { name: "Call notes version 3" }).waitFor(PATIENCE);
    await each.getByText("Events appear here").waitFor(PATIENCE);
    await each.getByLabel("text").fill(text);
    await each.getByLabel("stars").fill("2");
  }
  await page.getByRole("button", { name: "Call" }).click();
  expect(await page.getByLabel("Result").textContent(PATIENCE)).toContain('"count": 1');
  const caller = readClientId(join(folder, "client.key"));
  await page.getByText(`The caller is client.key, with the id ${caller}.`).waitFor(PATIENCE);
  await gateway.page.getByRole("button", { name: "Call" }).click();
  expect(await gateway.page.getByRole("alert").textContent(PATIENCE)).toBe(`${text} is there already`);
  for (const each of [page, gateway.page]) {
    const events = each.getByRole("list", { name: "Events" }).getByRole("listitem");
    expect(await events.textContent(PATIENCE)).toBe(`added {"stars":2,"text":"${text}"}`);
    expect(await each.locator("main img").count()).toBe(0);
  }

  await page.getByRole("button", { name: "Kill replica 0" }).click();
  await says(page, "Replica 0 was killed");
  await page.getByRole("button", { name: "Write JSON" }).click();
  await page.getByLabel("Argument").fill('{"text":"after the kill","stars":1}');
  await page.getByRole("button", { name: "Call" }).click();
  await page.getByRole("list", { name: "Events" }).getByText("after the kill").waitFor(PATIENCE);
  await page.getByLabel("Result").getByText(`"by": "${caller}"`).waitFor(PATIENCE);
  const answeredAt = Date.now();
  await row(page, "notes").getByRole("button").click(PATIENCE);
  await row(page, "1").getByText("after the kill").waitFor(PATIENCE);
  const refused = await fetch(`${new URL(cluster.page).origin}/call/all`, { method: "POST" });
  expect(refused.status, "a call needs the page's key").toBe(403);

  await page.getByRole("tab", { name: "Calls" }).click();
  // Only a call that runs 2 s after it was made counts as late.
  await pause(2_000);
  await page.getByRole("button", { name: "Start replica 0" }).click();
  await page.getByRole("heading", { name: "Data at replica 0" }).waitFor(PATIENCE);
  const missed = page.locator("#data tr", { hasText: "after the kill" });
  await missed.getByText(/by the caller's clock; ran here/).waitFor(PATIENCE);
  expect(Date.parse(String(await missed.locator("time").getAttribute("title")))).toBeLessThan(answeredAt);
});

test("a service's data needs the page's key and origin, and a replica's gateway does not serve it", async () => {
  const { origin, hash } = new URL(cluster.page);
  const key = { "Destiny-Key": hash.slice("#key=".length) };
  const status = async (server: string, headers: Record<string, string>): Promise<number> =>
    (await fetch(`${server}/data`, { method: "POST", body: '{"view":"state"}', headers })).status;
  expect(await status(origin, key)).toBe(200);
  expect(await status(origin, {})).toBe(403);
  expect(await status(origin, { ...key, Origin: "http://other.example" })).toBe(403);
  expect((await fetch(`${origin}/data`)).status).toBe(404);
  expect(await status(`${cluster.replicas[1]?.http}`, key)).toBe(404);
});

test("the page shows recurring commands and failures, and a failure's error only with the key", async () => {
  await command.interrupt();
  await up("--program", join(import.meta.dirname, "../support/services/reminders-service.ts"));
  const { page, complaints } = await open(cluster.page);
  const gateway = await open(`${cluster.replicas[1]?.http}`);
  await page.getByRole("row", { name: /closeYear.*Asia\/Tokyo.*12-31 15:00 UTC/ }).waitFor(PATIENCE);
  await destiny("call", "plan", '"<img src=x>"', "--dir", folder);
  for (const each of [page, gateway.page])
    await each.getByRole("alert").getByText("1 failure waits to be repeated or dismissed").waitFor(PATIENCE);
  await page.getByRole("tab", { name: "Failures" }).click();
  await row(page, "failure-2").getByText("no address for <img src=x>").waitFor(PATIENCE);
  expect([await gateway.page.getByText("no address").count(), complaints]).toEqual([0, []]);
});

test("the page and destiny data show entries, indexes, calls, scheduled commands and events, with text as text", () =>
  withInvoices(async (cluster) => {
    const { page: url, directory, bank } = cluster;
    const { page, complaints } = await open(url);
    const shows = (text: string | RegExp) => page.locator("#data").getByText(text).first().waitFor(PATIENCE);
    await shows("Nothing is stored here yet.");
    const memo = `<img src=x>\u001b[2J\u009b\u202e${"long".repeat(100)}`;
    await Promise.all(Array.from({ length: 21 }, (_, cents) => bank.issue({ payer: "acme", cents, memo })));
    await expect(bank.pay(memo)).rejects.toThrow("TypeError");
    await row(page, "inv-101").getByText("<img src=x>").click(PATIENCE);
    await shows("long".repeat(100));
    await page.getByRole("button", { name: "Next" }).click(PATIENCE);
    await row(page, "inv-121").waitFor(PATIENCE);
    await page.getByLabel("Index").selectOption("byPayer");
    await page.getByLabel("Prefix").fill('["acme", 7]');
    await expect.poll(() => page.locator("#data tbody b").allTextContents(), PATIENCE).toEqual(["inv-108"]);

    await page.setViewportSize({ width: 375, height: 700 });
    const line = /invoices-service\.ts:35:/;
    for (const [name, text] of [
      ["Calls", line],
      ["Scheduled", "scheduled-1"],
      ["Events", '"bank"'],
    ] as const) {
      await page.getByRole("tab", { name }).click(PATIENCE);
      await shows(text);
      expect(await page.locator("main img").count()).toBe(0);
      expect(await page.getByRole("tabpanel").evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(
        0,
      );
    }
    expect(complaints).toEqual([]);

    const { stdout } = await destiny("data", "calls", "--failed", "--dir", directory);
    expect(stdout).toMatch(line);
    expect(stdout).toContain("command pay by bank (");
    expect(stdout).toContain("\\u001b[2J\\u009b\\u202e");
    const entry = await destiny(
      "data",
      "state",
      "invoices",
      "inv-101",
      "--json",
      "--dir",
      `${directory}/replica-0`,
    );
    expect(JSON.parse(entry.stdout).rows).toMatchObject([{ key: "inv-101", value: { memo } }]);
    await expectCosts(page, cluster, memo);
    await expectCallIds(cluster, memo);
  }));

/** Adds invoices until their sum fails. The warning must come before that. */
async function expectCosts(
  page: Page,
  { db, bank, directory, replicas }: InvoicesCluster,
  memo: string,
): Promise<void> {
  const grow = (length: number) =>
    Promise.all(Array.from({ length }, () => bank.issue({ payer: "acme", cents: 1, memo })));
  const metrics = async () => (await fetch(new URL("/metrics", replicas[0]?.http))).text();
  await bank.total();
  expect(logOf(directory)).not.toContain("nears its limit");
  await grow(21);
  await bank.total();
  await page.getByText(/A call of "total" has used [5-9]\d% of its limit/).waitFor(PATIENCE);
  await page.getByRole("tab", { name: "Functions" }).click(PATIENCE);
  await row(page, "total")
    .getByText(/[5-9]\d% of the limit/)
    .waitFor(PATIENCE);
  const unsubscribe = db
    .live(invoices)
    .total()
    .subscribe(() => undefined);
  const cells = () => row(page, "live total").locator("td").allTextContents();
  await expect.poll(cells, PATIENCE).toEqual(["total", "1", "1", expect.stringMatching(/^\d+$/), "nothing"]);
  await page.getByText("These counts are of replica 0 alone.").waitFor(PATIENCE);
  unsubscribe();
  expect(logOf(directory)).toContain("query nears its limit of work");
  const { stdout } = await destiny("data", "calls", "--dir", directory);
  expect(stdout).toMatch(/^total .* 42 +[5-9]\d% \(near the limit\)$/m);
  const text = await metrics();
  expect(text).toContain('destiny_function_calls_total{function="issue"} 42\n');
  expect(text).toMatch(/destiny_function_seconds_total\{function="issue"\} \d+\.\d/);
  // The share tells at which size the query fails.
  const share = Number(/destiny_function_work_ratio\{function="total"\} (.*)/.exec(text)?.[1]);
  await grow(Math.floor(42 / share) - 44);
  await bank.total();
  await grow(6);
  await expect(bank.total()).rejects.toThrow("exceeded its limit");
}

async function expectCallIds(
  { bank, db, directory, replicas }: InvoicesCluster,
  memo: string,
): Promise<void> {
  await bank.pay("inv-101");
  const failing: Promise<unknown>[] = [
    bank.pay("inv-101"),
    bank.pay(memo.repeat(10)),
    invoices(db, { idempotencyKey: "once" }).pay("with a key"),
    bank.total(),
  ];
  const ids = await Promise.all(failing.map((call) => call.catch(({ callId }) => callId)));
  await expect(db.live(invoices).total().values().next()).rejects.toMatchObject({ callId: ids.at(-1) });
  const { headers } = await fetch(new URL("/call/total", replicas[0]?.http), { method: "POST" });
  ids.push(headers.get("Destiny-Call-Id"));
  expect(new Set(ids).size).toBe(ids.length);
  for (const id of ids) await expect.poll(() => logOf(directory), PATIENCE).toContain(`"callId":"${id}"`);
  const { stdout } = await destiny("data", "calls", "--id", String(ids[1]), "--json", "--dir", directory);
  expect(JSON.parse(stdout).rows).toMatchObject([{ name: "pay", shortened: true }]);
}

function logOf(directory: string): string {
  return readFileSync(join(directory, "replica-0/replica.log"), "utf8");
}
