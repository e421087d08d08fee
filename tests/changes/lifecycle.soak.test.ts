// The life of a cluster on separate machines. During every command a replica is killed, and the clients never restart.
import { randomInt } from "node:crypto";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { foundCluster, openHosts } from "../support/clusters/hosted-cluster.ts";
import type { Host, Hosts } from "../support/clusters/hosts.ts";
import { Writers } from "../support/load/writers.ts";
import { pause, until } from "../support/until.ts";

const MINUTES = 60_000;

/** Runs a command as administrator. At a random moment after the command has shown the difference, `victim` is killed and started again. */
async function change({ admin }: Hosts, victim: Host, ...args: readonly string[]): Promise<void> {
  const command = admin.destiny(...args, "--dir", "cluster");
  const ended = command.end();
  await Promise.race([ended, until("the change is drafted", () => /epoch \d+ -> \d+/.test(command.output))]);
  await pause(randomInt(1_200));
  await victim.stop("SIGKILL");
  await victim.start();
  expect(await ended).toMatch(/has a stable checkpoint/);
}

/** Generates the keys of a new machine, starts it, and gives its card to the administrator. */
async function prepare({ admin }: Hosts, machine: Host): Promise<void> {
  copyFileSync(join(admin.folder, "cluster/client.json"), join(machine.folder, "client.json"));
  const where = ["--host", machine.address, "--base-port", "7100"];
  await machine.destiny("keys", "--dir", "replica", "--cluster", "client.json", ...where).end();
  copyFileSync(join(machine.folder, "replica/member.json"), join(admin.folder, "member.json"));
  await machine.start();
}

/** Every original machine is replaced: the first while it runs, the others after they have died with their disks. */
async function replaceAll(hosts: Hosts, members: Host[], writers: Writers): Promise<void> {
  for (const [member, old] of members.entries()) {
    if (member > 0) await old.destroy();
    // The last successor takes over an address.
    const next = member === members.length - 1 ? old : hosts.db(members.length + member);
    await prepare(hosts, next);
    members[member] = next;
    await change(
      hosts,
      member % 2 === 0 ? next : (members[0] as Host),
      "replace",
      String(member),
      "member.json",
    );
    if (member === 0) expect(await old.exit()).toBe(0);
    await writers.flow();
  }
}

test.each([
  { protocol: "destiny", n: 3 },
  { protocol: "dqpbft", n: 4 },
])(
  "$protocol: every command under load, and all machines are replaced",
  { timeout: 10 * MINUTES },
  async ({ protocol, n }) => {
    const hosts = openHosts();
    const { admin } = hosts;
    const first = await foundCluster(hosts, n, ["--protocol", protocol]);
    const writers = new Writers();
    onTestFinished(() => writers.close());
    await writers.start(first);
    const members = Array.from({ length: n }, (_, id) => hosts.db(id));
    const member = (number: number): Host => members[number] as Host;
    const step = async (victim: Host, ...args: readonly string[]): Promise<void> => {
      await change(hosts, victim, ...args);
      await writers.flow();
    };

    await replaceAll(hosts, members, writers);
    await prepare(hosts, hosts.db(9));
    await step(member(1), "add", "member.json");
    await member(1).destiny("keys", "--dir", "replica").end();
    copyFileSync(join(member(1).folder, "replica/next/member.json"), join(admin.folder, "member.json"));
    await step(member(1), "rotate", "1", "member.json");
    await step(member(1), "move", "1", "--address", `${member(1).address}:7200`);
    await step(hosts.db(9), "remove", "0");
    expect(await member(0).exit()).toBe(0);
    const exporting = admin.destiny("export", "--dir", "cluster", "--out", "backup.destiny").end();
    await pause(randomInt(2_000));
    await member(1).stop("SIGKILL");
    await Promise.all([exporting, member(1).start()]);
    await admin.destiny("key", "new", "ada.key").end();
    const id = JSON.parse(await admin.destiny("key", "show", "ada.key", "--json").end()).id;
    await step(member(2), "admins", id, "--threshold", "1");

    expect(await writers.lost()).toEqual([]);
    expect(writers.errors).toEqual([]);
    // A new client needs one address of the first client.json that still answers.
    writeFileSync(join(hosts.db(8).folder, "client.json"), JSON.stringify(first));
    expect(await hosts.db(8).destiny("get", "a0", "--connect", "client.json").end()).toContain("a0");
    await hosts
      .db(8)
      .destiny("verify", join(admin.folder, "backup.destiny"), "--connect", "client.json")
      .end();
  },
);
