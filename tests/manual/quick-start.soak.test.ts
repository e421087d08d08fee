// Runs the commands of docs/quick-start.md for several machines. package.test.ts follows the page's first half.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openHosts } from "../support/clusters/hosted-cluster.ts";
import { ManualPage } from "../support/manual/manual-page.ts";

const TEXT = readFileSync(new URL("../../docs/quick-start.md", import.meta.url), "utf8");

test("the ledger runs on four machines, and keeps its events when a dead machine is replaced", {
  timeout: 600_000,
}, async () => {
  const hosts = openHosts();
  const { admin } = hosts;
  const write = (name: string, text: string): void => writeFileSync(join(admin.folder, name), text);
  write("package.json", '{ "type": "module" }');
  for (const [, source = "", name = ""] of TEXT.matchAll(/```ts\n(\/\/ (\w+\.ts).*?)```/gs))
    write(name, source);
  const alice = (await admin.destiny("key", "new", "alice.key").end()).trim();
  await admin.destiny("key", "new", "bob.key").end();
  write("balances.json", JSON.stringify({ [alice]: 100 }));
  mkdirSync(join(admin.folder, "cluster"));

  const page = new ManualPage("quick-start.md", hosts);
  expect(await page.run("Run it on four machines")).toBe("alice has 70 left\n");
  await hosts.db(2).destroy();
  await new ManualPage("recovery.md", hosts).run("A dead machine", (text) =>
    text.replaceAll("shop.js", "ledger.ts").replaceAll("db3", "db4").replace("All 3", "All 4"),
  );
  const client = admin.run(process.execPath, "--import", "destiny/typescript", "client.ts");
  expect(await client.end()).toBe("alice has 40 left\n");

  // Without db0, the cluster has a quorum only if the new machine votes.
  await hosts.db(0).destroy();
  expect(await admin.destiny("call", "balance", "--key", "alice.key", "--dir", "cluster").end()).toBe("40\n");
  const events = await admin.destiny("events", "--count", "2", "--dir", "cluster").end();
  const paid = { type: "paid", data: { from: alice, amount: 30 } };
  const lines = events.trim().split("\n");
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([paid, paid]);
});
