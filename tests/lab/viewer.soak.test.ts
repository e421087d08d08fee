// biome-ignore-all lint/performance/useDomNodeTextContent: the tests read what a user sees, with the cells of tables apart

import { mkdtempSync, readFileSync } from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { readRecording, writeRecording } from "@destiny/simulator/recording/recording-file";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { record, serve } from "../support/browsers/viewer.ts";
import { type Command, destiny } from "../support/command.ts";

/** For a hang only: the machine may be slow. */
const PATIENCE = { timeout: 30_000 };
const folder = mkdtempSync(join(tmpdir(), "viewer-"));
const run = join(folder, "run.trace");
const violation = join(folder, "violation.trace");
const complaints: string[] = [];
let browser: Browser;
let page: Page;
let server: { readonly command: Command; readonly url: string };

beforeAll(async () => {
  [browser, server] = await Promise.all([
    openBrowser(),
    record(run, "sim --replicas 3 --wan uniform:20 --clients 2 --duration 0.6").then(serve),
  ]);
  page = await browser.newPage();
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
});
afterAll(async () => {
  await browser?.close();
  await server?.command.interrupt();
  expect(complaints).toEqual([]);
});

const textOf = (label: string) =>
  expect.poll(() => page.getByLabel(label, { exact: true }).innerText(), PATIENCE);
const address = () => expect.poll(() => page.url(), PATIENCE);
const click = (name: string | RegExp) => page.getByRole("button", { name, exact: true }).click();

test("filters by kind, replica and instance, and keeps the filter in the address", async () => {
  let messages = readRecording(run).recording.events.filter((event) => event.type === "message");
  const expectOnly = async (keeps: (message: (typeof messages)[number]) => boolean): Promise<void> => {
    messages = messages.filter(keeps);
    await expect
      .poll(() => page.locator(".summary").innerText(), PATIENCE)
      .toMatch(new RegExp(`^${messages.length} messages`));
  };
  await page.goto(`${server.url}#from=0&to=9000000`);
  await expectOnly(() => true);
  await click("Prepare");
  await expectOnly(({ kind }) => kind !== "Prepare");
  await click(/All replicas/);
  await page.getByRole("checkbox", { name: "replica 1" }).check();
  await expectOnly(({ party, to }) => party === 1 || to === 1);
  await page.keyboard.press("Escape");
  await click(/All instances/);
  await page.getByRole("checkbox", { name: "O-instance" }).check();
  await expectOnly(({ instance }) => instance === 3);
  await address().toContain("hide=Prepare&instance=3&replica=1");
  await page.reload();
  await expectOnly(() => true);
});

test("shows a message's fields and the state that it changes, and steps forwards and back", async () => {
  const { events } = readRecording(run).recording;
  const stateOf = (id: number | null) => {
    const step = events[id ?? -1];
    return step?.type === "step" ? Object.entries(step.state ?? {}) : [];
  };
  const messages = events.filter((event) => event.type === "message");
  const prepare = messages.findLast(
    ({ kind, handler }) => kind === "Prepare" && stateOf(handler).length > 0,
  )!;
  await page.goto(`${server.url}#event=${prepare.id}`);
  await textOf("Selected event").toContain(`Prepare: replica ${prepare.party} → replica ${prepare.to}`);
  await textOf("Fields").toContain(Object.entries(prepare.fields)[0]!.join("\t"));
  const [name, value] = stateOf(prepare.handler)[0]!;
  await textOf("Changes").toMatch(new RegExp(`${name}\t.+ → ${value}`));
  await click(/Show all \d+ fields/);
  await textOf("State").toContain(`${name}\t${value}`);
  await page.keyboard.press("ArrowLeft");
  await address().not.toMatch(new RegExp(`event=${prepare.id}$`));
  await click("Step forwards");
  await address().toMatch(new RegExp(`event=${prepare.id}$`));
});

test("lists the slowest command first, and draws its chain of waits", async () => {
  const commands = readRecording(run).recording.events.filter((event) => event.type === "command");
  const [slowest] = commands.sort((a, b) => (b.end ?? 0) - b.at - ((a.end ?? 0) - a.at));
  const networkPixels = (): Promise<number> =>
    page.evaluate(`{
      const canvas = document.querySelector(".diagram canvas");
      const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
      new Uint32Array(data.buffer).filter((pixel) => pixel === 0xffd05f2f).length;
    }`);
  await page.goto(`${server.url}#`);
  await expect.poll(networkPixels, PATIENCE).toBe(0);
  await page.getByLabel("Commands", { exact: true }).locator("tbody tr").first().click();
  await address().toMatch(new RegExp(`command=${slowest!.id}$`));
  await textOf("Sum by kind").toMatch(/network\s+[\d.]+ ms/);
  await textOf("Chain of waits").toContain("travels");
  await expect.poll(networkPixels, PATIENCE).toBeGreaterThan(500);
});

test("a page in one file opens at the cause of a violation, whose text stays text", async () => {
  // A run with a real violation takes many seconds, so the test writes one into the header.
  const { header, events } = readRecording(run).recording;
  const cause = events.findLast((event) => event.type === "message" && event.kind === "Prepare")!;
  const message = "</script><img src=x>";
  const causes = [{ event: cause.id, text: "<b>cause</b>" }];
  const found = { oracle: "S1", message, at: header.to, step: null, causes };
  writeRecording(violation, { header: { ...header, violation: found }, events });
  const out = join(folder, "page.html");
  expect((await destiny("view", violation, "--out", out, "--export", `${out}.json`)).code).toBe(0);
  expect(JSON.parse(readFileSync(`${out}.json`, "utf8")).traceEvents.length).toBeGreaterThan(100);
  await page.goto(pathToFileURL(out).href);
  expect(await page.getByRole("alert").innerText()).toContain(`${message}\n<b>cause</b>`);
  await textOf("Selected event").toContain("Prepare: ");
  await address().toMatch(new RegExp(`event=${cause.id}$`));
});

test("refuses another host name, and a file that is no trace", async () => {
  const status = await new Promise((resolve) => {
    get(server.url, { headers: { host: "other.invalid" } }, (response) =>
      resolve(response.resume().statusCode),
    );
  });
  expect(status).toBe(421);
  const { code, stderr } = await destiny("view", "package.json");
  expect([code, stderr]).toEqual([2, expect.stringContaining("this is not a trace")]);
});
