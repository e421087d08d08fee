import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

/** So low that the processors of a slow machine are mostly idle. */
const MBIT = 2;
const REPLICAS = 3;
const VALUES = 5;
const VALUE_BYTES = 100_000;

/** Starts a cluster on limited links, and returns its folder and the URLs of its gateways. */
async function start(): Promise<{ dir: string; urls: string[] }> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-links-"));
  const dir = join(folder, "cluster");
  const up = new Command([
    "up",
    "--no-relay-only",
    "--dir",
    dir,
    "--replicas",
    `${REPLICAS}`,
    "--protocol",
    "destiny",
    "--wan",
    `${MBIT}mbit`,
    "--json",
  ]);
  onTestFinished(async () => {
    await up.interrupt();
    rmSync(folder, { recursive: true, force: true });
  });
  await until("the cluster is up", () => {
    if (up.child.exitCode !== null) throw new Error(up.stderr);
    return up.stdout.endsWith("}\n");
  });
  return { dir, urls: JSON.parse(up.stdout).replicas.map(({ http }: { http: string }) => http) };
}

/** The sum of a metric over all replicas and labels. */
async function totalOf(urls: readonly string[], metric: string): Promise<number> {
  const pages = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  const lines = pages
    .flatMap((page) => page.split("\n"))
    .filter((line) => line.startsWith(`destiny_${metric}{`));
  expect(lines).not.toEqual([]);
  return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

test("a burst that fills a link of 2 Mbit/s for seconds is sent once, changes no view, and shows in the status", async () => {
  const { dir, urls } = await start();
  const connection = await connect(join(dir, "client.json"));
  onTestFinished(() => connection.close());
  await connection.put("first", "1");
  const viewChanges = await totalOf(urls, "view_changes_total");

  const begun = performance.now();
  let isDone = false;
  const puts = Array.from({ length: VALUES }, (_, index) =>
    connection.put(`${index}`, randomBytes(VALUE_BYTES)),
  );
  const burst = Promise.all(puts).finally(() => {
    isDone = true;
  });
  let limited: StatusReport | undefined;
  const watched = until("a status names the links, or the burst ends", async () => {
    const statuses = await Promise.all(
      urls.map(async (url) => (await (await fetch(`${url}/status`)).json()) as StatusReport),
    );
    limited = statuses.find(
      ({ limit, peers }) =>
        limit === "links" && peers.every(({ link }) => link?.queuedBytes && link.bytesPerSecond),
    );
    return isDone || limited !== undefined;
  });
  await Promise.all([burst, watched]);

  expect(performance.now() - begun).toBeGreaterThan((VALUES * VALUE_BYTES) / (MBIT * 125));
  const copies = (await totalOf(urls, "mesh_sent_bytes_total")) / (VALUES * VALUE_BYTES * (REPLICAS - 1));
  expect(copies).toBeLessThan(1.25);
  expect(await totalOf(urls, "view_changes_total")).toBe(viewChanges);
  expect(limited).toBeDefined();
  expect((await destiny("status", "--dir", dir, "--links")).stdout).toMatch(
    /from 0 to 2 +[\d.]+ ms +[\d.]+ Mbit\/s/,
  );
});

test("on slow links, an unordered connection and a gateway each send their values through all coordinators", async () => {
  const { dir, urls } = await start();
  const connection = await connect(join(dir, "client.json"), { ordered: false });
  onTestFinished(() => connection.close());
  const value = "v".repeat(20_000);
  const putByHttp = async (): Promise<void> =>
    expect((await fetch(`${urls[0]}/kv/key`, { method: "PUT", body: value })).status).toBe(204);
  const sentBytes = (): Promise<number[]> =>
    Promise.all(urls.map((url) => totalOf([url], "mesh_sent_bytes_total")));

  for (const put of [() => connection.put("key", value), putByHttp]) {
    await until("every replica sends values of one round of puts", async () => {
      const before = await sentBytes();
      await Promise.all(Array.from({ length: 8 }, () => put()));
      return (await sentBytes()).every((bytes, id) => bytes - (before[id] ?? 0) > 2 * value.length);
    });
  }
});
