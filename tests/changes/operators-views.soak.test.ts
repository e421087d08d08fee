import { copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { fetchStatus, urlOf } from "@destiny/operator/local/fetch-status";
import { afterAll, expect, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const parent = mkdtempSync(join(tmpdir(), "destiny-views-"));
const dir = join(parent, "cluster");
const running: Command[] = [];

afterAll(async () => {
  await stopAll();
  rmSync(parent, { recursive: true });
});

function start(...args: readonly string[]): Command {
  const command = new Command(args);
  running.push(command);
  return command;
}

async function stopAll(): Promise<void> {
  await Promise.all(running.splice(0).map((command) => command.interrupt()));
}

/** What a command prints, which must succeed. */
async function run(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, `${args.join(" ")}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** What `destiny status` prints once it matches. */
async function statusWith(pattern: RegExp, folder = dir): Promise<string> {
  let text = "";
  await until(`a status with ${pattern}`, async () => {
    text = await run("status", "--all", "--dir", folder);
    expect(text).toMatch(pattern);
    return true;
  });
  return text;
}

test("a machine from destiny keys joins, and status, metrics and the offline commands show the later epochs", async () => {
  await run("init", "--dir", dir, "--replicas", "3", "--protocol", "destiny");
  const fresh = join(dir, "db7");
  const keys = ["keys", "--dir", fresh, "--host", "127.0.0.1", "--cluster", join(dir, "client.json")];
  expect((await destiny(...keys)).stderr).toContain("too few members of the cluster answer");
  for (const id of [0, 1, 2]) start("start", "--config", join(dir, `replica-${id}`));
  await statusWith(/All 3 replicas work/);
  await run("put", "greeting", "hello", "--dir", dir);

  const [, fingerprint] = /Fingerprint: +(\S+)/.exec(await run(...keys)) ?? [];
  expect((await destiny(...keys)).stderr).toContain("already a replica's folder");
  const machine = start("start", "--config", fresh);
  await until("the change can be drafted", async () => {
    return (await run("add", fresh, "--dir", dir, "--dry-run")).includes(`fingerprint ${fingerprint}`);
  });
  await run("add", fresh, "--dir", dir);
  expect(machine.child.exitCode).toBeNull();

  // The last member takes the position of the removed one, and keeps its number.
  await run("remove", "1", "--dir", dir);
  const onlyGenesis = join(parent, "elsewhere");
  mkdirSync(onlyGenesis);
  copyFileSync(join(dir, "genesis.json"), join(onlyGenesis, "genesis.json"));
  const text = await statusWith(
    /^All 3 replicas work.*\nEpoch 2, since slot \d+: feature level \d+\.\n/s,
    onlyGenesis,
  );
  expect([...text.matchAll(/^ *(\d+) +serving /gm)].map(([, member]) => member)).toEqual(["0", "2", "3"]);
  expect(text).toMatch(/^D3 +0 +3 +serving/m);
  const { self, genesis } = loadReplicaConfiguration(fresh);
  const http = self.http ?? self.client;
  const before = genesis.start?.slot ?? 0;
  const own: StatusReport = await fetchStatus(http);
  expect(own).toMatchObject({
    replica: 1,
    member: 3,
    epoch: { number: 2, members: [0, 3, 2] },
    links: [0, 2],
  });
  expect(own.executed).toBeGreaterThan(before);
  expect(await (await fetch(`${urlOf(http)}/metrics`)).text()).toContain("destiny_epoch 2\n");

  // The change stays pending while the member lacks its next keys.
  await run("keys", "--dir", fresh);
  await run("rotate", "3", fresh, "--dir", dir, "--out", join(parent, "change.json"));
  renameSync(join(fresh, "next"), join(parent, "next"));
  const change = start("change", join(parent, "change.json"), "--dir", dir);
  await statusWith(/Pending: epoch 2 -> 3.*ready: 2 of 3\n {2}replica 3 is not ready: .* not in next/s);
  expect(await (await fetch(`${urlOf(http)}/metrics`)).text()).toContain("destiny_change_pending 1\n");
  renameSync(join(parent, "next"), join(fresh, "next"));
  expect((await change.end()).code).toBe(0);
  await statusWith(/^All 3 replicas work.*Epoch 3/s);

  await stopAll();
  expect(await run("inspect", fresh)).toMatch(/^replica 3 of .*\nepoch 3: .*no damage/s);
  const compacted = JSON.parse(await run("compact", dir, "--json")) as { replicas: { replica: number }[] };
  expect(compacted.replicas.map(({ replica }) => replica)).toEqual([0, 2, 3]);
  expect(JSON.parse(await run("roll-back", dir, "--json")).mayDifferFrom).toBeGreaterThan(before);
  for (const folder of ["replica-0", "replica-2", "db7"]) start("start", "--config", join(dir, folder));
  await statusWith(/All 3 replicas work/);
  expect(await run("get", "greeting", "--dir", dir)).toContain("hello");
}, 600_000);
