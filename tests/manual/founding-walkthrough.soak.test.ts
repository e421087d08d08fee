// Founds clusters by the commands of docs/reference/signers.md and docs/founding.md, and uses them as an administrator whose key is not a listed client.
import { spawnSync } from "node:child_process";
import { copyFileSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { openHosts } from "../support/clusters/hosted-cluster.ts";
import { HAS_USERS } from "../support/clusters/installed-system.ts";
import { recoverConsortium } from "../support/manual/consortium-recovery.ts";
import { FoundingPage, REPLICA } from "../support/manual/founding-page.ts";
import { BLOCKS } from "../support/manual/manual-blocks.ts";
import { ManualPage } from "../support/manual/manual-page.ts";

const LEDGER = BLOCKS.find(({ file }) => file === "ledger.ts")?.source ?? "";

test("three organisations found the ledger for listed clients, and their administrators export and change it", {
  timeout: 600_000,
}, async () => {
  const hosts = openHosts();
  const { admin } = hosts;
  const at = (name: string): string => join(admin.folder, name);
  const done = (...args: string[]): Promise<string> => admin.destiny(...args).end();
  const page = new ManualPage("reference/signers.md", hosts);
  await page.run("Generate the keys");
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
  expect(await status()).toContain(
    `Epoch 0: feature level ${NEWEST_FEATURE_LEVEL}, service ledger version 1`,
  );

  const where = ["--dir", "cluster"];
  const asClient = ["--client-key", "client.key"];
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

test.runIf(spawnSync("systemd-analyze", ["--version"]).status === 0)(
  "four organisations found a created project, run its units, replace two servers, and restore a backup",
  { timeout: 1_800_000 },
  async () => {
    const hosts = openHosts();
    const page = await found(new FoundingPage(hosts));
    await checkInstallation(page);
    await checkRights(page);
    await recoverConsortium(page, hosts);
  },
);

test("a fifth organisation joins, and a founder leaves", { timeout: 1_800_000 }, async () => {
  const page = await found(new FoundingPage(openHosts()));
  await page.run("Prepare now");
  await page.run("An organisation joins");
  await page.run("An organisation leaves");
  const call = "npx destiny call newest {} --dir keys";
  expect(await page.type("admin4", call)).toContain("40 pallets");
  await expect(page.type("admin3", call)).rejects.toThrow("ended with");
});

async function found(page: FoundingPage): Promise<FoundingPage> {
  await page.prepare();
  await page.run("Generate the keys");
  await page.assemble("Assemble the genesis");
  await page.run("Install the replica");
  await page.run("Use the cluster");
  return page;
}

async function checkInstallation(page: FoundingPage): Promise<void> {
  const system = page.system("db0");
  const again = "sudo npx destiny install --program service/tenders.ts";
  expect(await page.type("db0", again)).toMatch(/as before.*daily/s);
  await page.type("db0", "sed -i.agreed s/already/once/ service/bidding.ts");
  await expect(page.type("db0", again)).rejects.toThrow("the program with the digest");
  await page.type("db0", "mv service/bidding.ts.agreed service/bidding.ts");
  expect(
    await system.verify(REPLICA, "destiny-export.service", "destiny-export.timer", "destiny-follow.service"),
  ).toBe("");
  for (const link of [
    `multi-user.target.wants/${REPLICA}`,
    "multi-user.target.wants/destiny-follow.service",
    "timers.target.wants/destiny-export.timer",
  ])
    expect(readlinkSync(join(system.root, "etc/systemd/system", link))).toBe(
      `/etc/systemd/system/${basename(link)}`,
    );
  expect(await page.type("db0", "find .. -name admin.key -o -name client.key -o -name auditor.key")).toBe(
    "../root/etc/destiny/auditor.key\n",
  );
  if (!HAS_USERS) return;
  const places = ["opt", "etc"].map((name) => join(system.root, name));
  expect(
    await system
      .runAs(REPLICA, "find", ...places, "-writable", "-o", "-name", "auditor.key", "-readable")
      .end(),
  ).toBe("");
}

async function checkRights(page: FoundingPage): Promise<void> {
  const destiny = (words: string): Promise<string> => page.type("admin0", `npx destiny ${words} --dir keys`);
  const keyOf = (i: number, name: string): string => `--key ${join(page.project(`admin${i}`), "keys", name)}`;
  expect(await destiny(`call newest {} ${keyOf(1, "client.key")}`)).toMatch(/"buyer": ?"org0"/);

  // A change needs the approvals of two administrators.
  const program = "--program service/tenders.ts";
  await destiny(`upgrade ${program} --out change.json`);
  await destiny(`approve change.json ${program} ${keyOf(1, "admin.key")}`);
  await expect(destiny("change change.json")).rejects.toThrow(/approv/);
  await destiny(`approve change.json ${program} ${keyOf(2, "admin.key")}`);
  expect(await destiny("change change.json")).toContain("epoch 1 is in force");
  // The installed client.json is now of an earlier epoch.
  expect(await page.system("db1").start("destiny-export.service").end()).toContain(
    "certified by the cluster",
  );
  await page.type("db1", `sudo npx destiny install ${program}`);
  expect(JSON.parse(await page.type("db1", "cat /etc/destiny/client.json"))).toMatchObject({ epoch: 1 });
}
