// Founds clusters by the commands of docs/security.md and docs/founding.md, and uses them as an administrator whose key is not a listed client.
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openHosts } from "../support/hosted-cluster.ts";
import { BLOCKS } from "../support/manual-blocks.ts";
import { ManualPage } from "../support/manual-page.ts";

const LEDGER = BLOCKS.find(({ file }) => file === "ledger.ts")?.source ?? "";

test("three organisations found the ledger for listed clients, and their administrators export and change it", {
  timeout: 600_000,
}, async () => {
  const hosts = openHosts();
  const { admin } = hosts;
  const at = (name: string): string => join(admin.folder, name);
  const done = (...args: string[]): Promise<string> => admin.destiny(...args).end();
  const page = new ManualPage("security.md", hosts);
  await page.run("Draw the keys");
  const id = readFileSync(at("client-0.id"), "utf8").trim();
  writeFileSync(at("ledger.ts"), LEDGER);
  writeFileSync(at("balances.json"), JSON.stringify({ [id]: 100 }));
  await page.run("Assemble the genesis");
  await page.run("Check, accept and start");
  expect(hosts.named("admin1").output).toMatch(new RegExp(`founding data +{\\n +"${id}": 100\\n +}\\n`));
  expect(admin.output).toMatch(/\n100\n$/);

  // This client.json has no genesis and no client.key beside it.
  const outsider = hosts.named("admin3");
  copyFileSync(at("cluster/client.json"), join(outsider.folder, "client.json"));
  const status = (): Promise<string> => outsider.destiny("status", "--connect", "client.json").end();
  expect(await status()).toContain("Epoch 0: feature level 6, service ledger version 1");

  const [where, asClient] = [
    ["--dir", "cluster"],
    ["--client-key", "client.key"],
  ];
  const backup = ["export", ...where, "--key", "admin.key", "--out", "backup"];
  await expect(done(...backup)).rejects.toThrow(/ended with 2.*add --client-key FILE/s);
  await expect(done(...backup, "--client-key", "admin.key")).rejects.toThrow("--client-key is not listed");
  expect(await done(...backup, ...asClient)).toContain("Exported");

  const drafted = await done(
    "admins",
    "--threshold",
    "1",
    ...where,
    "--key",
    "admin.key",
    "--out",
    "change.json",
  );
  expect(drafted).toContain("destiny change change.json --dir cluster --client-key FILE");
  const second = ["--key", join(hosts.named("admin1").folder, "admin.key")];
  await done("approve", "change.json", ...where, ...second);
  await expect(done("change", "change.json", ...where, ...second)).rejects.toThrow(
    /ended with 2.*add --client-key FILE/s,
  );
  expect(await done("change", "change.json", ...where, ...asClient)).toContain("epoch 1 is in force");
  expect(await status()).toMatch(/Epoch 1, since/);
});

test("four organisations found the ledger on dqpbft, with names and an agreed program", {
  timeout: 600_000,
}, async () => {
  const hosts = openHosts();
  const { admin } = hosts;
  const page = new ManualPage("founding.md", hosts);
  page.organisations = ["0", "1", "2", "3"];
  await page.run("Draw the keys");
  const id = readFileSync(join(admin.folder, "client.id"), "utf8").trim();
  const { folder } = hosts.named("admin4");
  writeFileSync(join(folder, "ledger.ts"), LEDGER);
  writeFileSync(join(folder, "balances.json"), JSON.stringify({ [id]: 100 }));
  for (const title of page.titles.slice(1)) await page.run(title);

  expect(admin.output).toContain("org3");
  expect(admin.output).toMatch(/program digest +[0-9a-f]{64}/);

  // The manual of version 0.5.0 has the program approved in a first change.
  const signedBy = (name: string): string[] => [
    "--program",
    "ledger.ts",
    "--dir",
    "cluster",
    "--key",
    join(hosts.named(name).folder, "admin.key"),
  ];
  await admin.destiny("upgrade", ...signedBy("admin0"), "--out", "change.json").end();
  for (const name of ["admin1", "admin2"])
    await admin.destiny("approve", "change.json", ...signedBy(name)).end();
  expect(
    await admin.destiny("change", "change.json", "--dir", "cluster", "--client-key", "client.key").end(),
  ).toContain("epoch 1 is in force");
  expect(await admin.destiny("call", "balance", "--key", "client.key", "--dir", "cluster").end()).toMatch(
    /^100$/m,
  );
});
