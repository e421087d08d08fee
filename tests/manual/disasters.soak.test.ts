// Runs the commands for disasters in docs/recovery.md on separate machines.
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { foundCluster, openHosts } from "../support/clusters/hosted-cluster.ts";
import type { Host } from "../support/clusters/hosts.ts";
import { patternOfAnyRun } from "../support/manual/manual-blocks.ts";
import { ManualPage } from "../support/manual/manual-page.ts";

const V1 = `import { defineService, revertTo } from "destiny";
const v1 = defineService({ name: "shop", initial: () => ({ euros: 0 }), commands: { sell: (state, euros) => (state.euros += euros) } });`;
const V2 = `${V1}
const v2 = defineService({ name: "shop", version: "2", previous: v1, initial: () => ({ euros: 0 }), commands: { sell: (state) => -state.euros } });`;
const SHOP = `${V2}\nexport default v2;`;

test("the manual's commands recover from each disaster, and no sale is lost", {
  timeout: 600_000,
}, async () => {
  const hosts = openHosts();
  const page = new ManualPage("recovery.md", hosts, ["--program", "shop.js"]);
  // founding-walkthrough.test.ts runs the seven sections of a consortium, and manual-examples.test.ts that on backups.
  expect(page.titles.indexOf("Backups")).toBe(7);
  expect(page.titles.slice(8)).toHaveLength(4);
  const { admin } = hosts;
  const write = (host: Host, name: string, text: string): void => {
    writeFileSync(join(host.folder, "package.json"), '{ "type": "module" }');
    writeFileSync(join(host.folder, name), text);
  };
  const sell = async (dir = "cluster") =>
    Number(await admin.destiny("call", "sell", "1", "--dir", dir).end());
  write(admin, "shop-1.js", `${V1}\nexport default v1;`);
  write(admin, "shop-3.js", `${V2}\nexport default revertTo(v1, { version: "3", previous: v2 });`);
  for (const host of [admin, hosts.db(0), hosts.db(1), hosts.db(2), hosts.db(3)])
    write(host, "shop.js", SHOP);
  await foundCluster(hosts, 3, ["--program", "shop-1.js"], ["--program", "shop.js"]);
  expect(await sell()).toBe(1);

  await hosts.db(2).destroy();
  await page.run("A dead machine");
  expect(await sell()).toBe(2);

  cpSync(join(admin.folder, "cluster/admin.key"), join(admin.folder, "leaked.key"));
  await page.run("A leaked key");
  const withLeakedKey = admin.destiny("upgrade", "--service", "2", "--dir", "cluster", "--key", "leaked.key");
  await expect(withLeakedKey.end()).rejects.toThrow(/administrator/);
  expect(await sell()).toBe(3);

  await admin.destiny("upgrade", "--service", "2", "--dir", "cluster").end();
  expect(await sell()).toBe(-3);
  await page.run("A bad release");
  expect(await sell()).toBe(4);

  await Promise.all([hosts.db(1).destroy(), hosts.db(3).destroy()]);
  for (const host of [hosts.db(1), hosts.db(2)]) write(host, "shop.js", "");
  await page.run("A lost majority");
  expect(await sell("new")).toBe(5);

  expect(page.outputs).not.toEqual([]);
  for (const { line, shown, printed } of page.outputs)
    expect
      .soft(printed, line)
      .toMatch(patternOfAnyRun(shown.replace("db3.example.org", hosts.db(3).address)));
});
