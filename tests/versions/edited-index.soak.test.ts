import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { Command } from "../support/command.ts";
import { until } from "../support/until.ts";

/** The edit changes only the last entry, which lies beyond the sample of an unchanged program. */
const sourceWith = (last: number): string => `
import { collection, defineService } from "destiny";
const LAST = ${last};
export default defineService({
  name: "numbers",
  collections: { all: collection().withIndexes({ by: (value) => (value === 2000 ? LAST : value) }) },
  commands: { fill({ all }) { for (let value = 1000; value <= 2000; value++) all.set(String(value), value); } },
  queries: { first: ({ all }) => [...all.index("by").keys({ limit: 1 })] },
});`;

test("after an edit of an index's constant, a replica refuses to start, and destiny up rebuilds the index", async () => {
  const root = mkdtempSync(join(tmpdir(), "destiny-index-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  symlinkSync(fileURLToPath(new URL("../../node_modules", import.meta.url)), join(root, "node_modules"));
  const file = join(root, "service.mjs");
  const directory = join(root, "cluster");
  const underUp = async (use: (gateways: string[]) => Promise<unknown>): Promise<void> => {
    const up = new Command([
      "up",
      "--no-relay-only",
      "-n",
      "3",
      "--protocol",
      "destiny",
      "--program",
      file,
      "--dir",
      directory,
      "--json",
    ]);
    try {
      await until("the cluster serves", () => up.stdout.endsWith("}\n"), 150_000);
      const { replicas } = new LocalCluster(directory).genesis;
      await use(replicas.map(({ http }) => `http://${http?.host}:${http?.port}`));
    } finally {
      up.child.kill("SIGINT");
      await up.end();
    }
  };
  const post = async (url: string): Promise<unknown> => (await fetch(url, { method: "POST" })).json();

  writeFileSync(file, sourceWith(2000));
  await underUp(async ([gateway]) => expect(await post(`${gateway}/call/fill`)).toBeNull());
  writeFileSync(file, sourceWith(0));
  const production = new LocalCluster(directory);
  onTestFinished(async () => void (await production.stop()));
  await expect(production.startReplica(0)).rejects.toThrow("index by of all gives stored entries other keys");
  await underUp(async (gateways) => {
    for (const gateway of gateways)
      await expect.poll(() => post(`${gateway}/call/first?consistency=local`)).toEqual(["2000"]);
  });
});
