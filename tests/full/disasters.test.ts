// Runs the commands of docs/disasters.md on separate machines. The test stands in for systemctl and scp.
import { cpSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, test } from "vitest";
import { foundCluster, openHosts } from "../support/hosted-cluster.ts";
import type { Host, Hosts } from "../support/hosts.ts";
import { until } from "../support/until.ts";

const PAGE = readFileSync(new URL("../../docs/disasters.md", import.meta.url), "utf8");

const V1 = `import { defineService, revertTo } from "destiny";
const v1 = defineService({ name: "shop", initial: () => ({ euros: 0 }), commands: { sell: (state, euros) => (state.euros += euros) } });`;
const V2 = `${V1}
const v2 = defineService({ name: "shop", version: "2", previous: v1, initial: () => ({ euros: 0 }), commands: { sell: (state) => -state.euros } });`;
const SHOP = `${V2}\nexport default v2;`;

function hostNamed(hosts: Hosts, name: string): Host {
  return name === "admin" ? hosts.admin : hosts.db(Number(name.slice("db".length)));
}

function copy(hosts: Hosts, here: Host, args: readonly string[]): void {
  const paths = args
    .filter((arg) => arg !== "-r")
    .map((arg) => {
      const [name = "", path] = arg.split(":");
      return path === undefined ? join(here.folder, name) : join(hostNamed(hosts, name).folder, path);
    });
  const to = paths.pop() as string;
  const isFolder = statSync(to, { throwIfNoEntry: false })?.isDirectory() === true;
  for (const from of paths) cpSync(from, isFolder ? join(to, basename(from)) : to, { recursive: true });
}

async function runDestiny(hosts: Hosts, host: Host, line: string): Promise<void> {
  const [command = "", file] = line
    .replace("db{i}.example.org", hosts.template)
    .replace(/db\d\.example\.org/, host.address)
    .split(" > ");
  const args = command.split(" ");
  // Replicas that have just started need a moment to find each other.
  if (args[0] === "status") return until(line, async () => (await host.destiny(...args).end()) !== "");
  const program = host.destiny(...args);
  let stdout = "";
  program.child.stdout?.on("data", (text: string) => {
    stdout += text;
  });
  await program.end();
  if (file !== undefined) writeFileSync(join(host.folder, file), stdout);
}

async function runLine(hosts: Hosts, host: Host, [program, ...args]: readonly string[]): Promise<void> {
  const [first = "", second = ""] = args;
  if (program === "destiny") return runDestiny(hosts, host, args.join(" "));
  if (program === "scp") return copy(hosts, host, args);
  if (program === "mv") return renameSync(join(host.folder, first), join(host.folder, second));
  expect([program, second]).toEqual(["systemctl", "destiny@replica"]);
  if (first !== "start") await host.stop("SIGTERM");
  if (first !== "stop") await host.start("replica", "--program", "shop.js");
}

async function runSection(hosts: Hosts, title: string): Promise<void> {
  const section = PAGE.split("\n## ").find((each) => each.startsWith(title)) ?? "";
  const lines = [...section.matchAll(/^(\w+)\$ +(.+)$/gm)];
  expect(lines.length).toBeGreaterThan(3);
  for (const [, name = "", line = ""] of lines) await runLine(hosts, hostNamed(hosts, name), line.split(" "));
}

test("the manual's commands recover from each disaster, and no sale is lost", {
  timeout: 600_000,
}, async () => {
  expect(PAGE.match(/^## .*/gm)).toHaveLength(4);
  const hosts = openHosts();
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
  await runSection(hosts, "A dead machine");
  expect(await sell()).toBe(2);

  cpSync(join(admin.folder, "cluster/admin.key"), join(admin.folder, "leaked.key"));
  await runSection(hosts, "A leaked key");
  const withLeakedKey = admin.destiny("upgrade", "--service", "2", "--dir", "cluster", "--key", "leaked.key");
  await expect(withLeakedKey.end()).rejects.toThrow(/administrator/);
  expect(await sell()).toBe(3);

  await admin.destiny("upgrade", "--service", "2", "--dir", "cluster").end();
  expect(await sell()).toBe(-3);
  await runSection(hosts, "A bad release");
  expect(await sell()).toBe(4);

  await Promise.all([hosts.db(1).destroy(), hosts.db(3).destroy()]);
  for (const host of [hosts.db(1), hosts.db(2)]) write(host, "shop.js", "");
  await runSection(hosts, "A lost majority");
  expect(await sell("new")).toBe(5);
});
