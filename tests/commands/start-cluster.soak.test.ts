import { copyFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { openClient } from "@destiny/client/calls/open-client";
import { parseClusterDescription } from "@destiny/client/cluster-description";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { fetchExport } from "@destiny/operator/export/fetch-export";
import { childrenOf } from "@destiny/operator/local/resource-use";
import { sealed } from "destiny";
import { type ClusterOptions, startCluster, testId, testUserId } from "destiny/testing";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { destiny } from "../support/command.ts";
import desk, { DESK_FILE } from "../support/services/desk-service.ts";
import notes, { NOTES_FILE } from "../support/services/notes-service.ts";
import { Program } from "../support/shell.ts";
import { until } from "../support/until.ts";

/** A process that has ended may stay a zombie, if process 1 of a container does not collect it. */
function isAlive(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

/** Exports with a client that takes at most 40 slots, far fewer than a checkpoint period. */
async function exportWithFewSlots(directory: string, keyFile: string): Promise<void> {
  const cluster = parseClusterDescription(JSON.parse(readFileSync(join(directory, "client.json"), "utf8")));
  const client = await openClient({ cluster, seed: readClientKey(keyFile) });
  let left = 40;
  const submit: typeof client.submit = (...args) => {
    left -= 1;
    return left < 0 ? Promise.reject(new Error("no slot is left")) : client.submit(...args);
  };
  const administrator = readClientKey(join(directory, "admin.key"));
  const out = join(dirname(directory), "early-backup");
  await fetchExport({ cluster, client: { submit }, administrator, out }).finally(() => client.close());
}

test("one call starts a service for listed clients, status needs only client.json, and nothing stays", async () => {
  const before = childrenOf(process.pid);
  await using cluster = await startCluster({ program: NOTES_FILE, clients: ["alice", "bob"] });
  const alice = await cluster.client("alice");
  expect(await cluster.client("alice")).toBe(alice);
  expect(await notes(alice).add({ text: "a", stars: 1, pinned: undefined })).toEqual({
    count: 1,
    by: testId("alice"),
  });
  await expect(cluster.client("eve").then((eve) => notes(eve).all())).rejects.toMatchObject({
    code: "NOT_ADMITTED",
  });
  expect(await (await fetch(`${cluster.gateways[0]}/call`)).json()).toMatchObject({ name: "notes" });

  await exportWithFewSlots(cluster.directory, cluster.keyFile("bob"));
  const elsewhere = join(dirname(cluster.directory), "elsewhere");
  mkdirSync(elsewhere);
  copyFileSync(join(cluster.directory, "client.json"), join(elsewhere, "client.json"));
  const where = ["--connect", join(elsewhere, "client.json")];
  const backup = [
    "export",
    ...where,
    "--key",
    join(cluster.directory, "admin.key"),
    "--out",
    join(elsewhere, "backup"),
  ];
  expect(await destiny(...backup)).toMatchObject({ code: 0 });
  expect(await notes(cluster.db).all()).toEqual(["a"]);

  await cluster.kill(2);
  expect(await destiny("status", ...where)).toMatchObject({
    stdout: expect.stringMatching(/\n 0 +serving.*\n 1 +serving.*\n 2 +down.*service notes version 3/s),
  });
  await cluster.kill(1);
  expect(await destiny("status", ...where)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^No quorum: .*\n 1 +down/s),
  });

  await cluster.stop();
  expect(existsSync(dirname(cluster.directory))).toBe(false);
  expect(childrenOf(process.pid).filter((pid) => !before.includes(pid))).toEqual([]);
  await expect(cluster.client("bob")).rejects.toMatchObject({ code: "CLOSED" });
});

test("users need no set-up, and every kind of call needs its role", async () => {
  await using cluster = await startCluster({ program: DESK_FILE, relayOnly: false });
  const [before, promoted] = await Promise.all([
    cluster.user("ann"),
    cluster.user("ann", { roles: ["clerk", "other"] }),
  ]);
  expect([before.id, promoted.id]).toEqual([testUserId("ann"), testUserId("ann")]);
  const Price = sealed("price", z.int());
  const entry = "7";
  const price = await cluster.db.seal(Price, 9, {
    entry,
    readers: [{ organisation: "acme", role: "clerk" }],
  });
  expect(await promoted.open(Price, price, { entry })).toBe(9);
  await expect(before.open(Price, price, { entry })).rejects.toMatchObject({ code: "FORBIDDEN" });
  const message = expect.stringContaining('needs the role "clerk"');
  const once = { idempotencyKey: "first" };
  const refused = [
    () => desk(before, once).file("now"),
    () => desk(before).fileLater(),
    () => desk(before).all(),
    () => desk(before).all().withSlot(),
    () => before.live(desk).all().values().next(),
    () => desk(cluster.db).all(),
  ];
  for (const call of refused)
    await expect(call(), String(call)).rejects.toMatchObject({
      code: "FORBIDDEN",
      message,
      mayHaveExecuted: false,
    });
  expect((await desk(before).file("now").withReceipt()).outcome).toEqual({
    ok: false,
    code: "FORBIDDEN",
    message,
  });

  expect(await desk(promoted, once).file("now").withReplayed()).toEqual({ value: 1, replayed: false });
  await desk(promoted).fileLater();
  for await (const filed of promoted.live(desk).all()) if (filed.length === 2) break;
  expect(await desk(promoted).all()).toEqual(["now: acme ann clerk", "later: acme ann clerk"]);

  for (const name of ["file", "all"]) {
    const response = await fetch(`${cluster.gateways[0]}/call/${name}`, { method: "POST" });
    expect([response.status, await response.json()]).toEqual([
      403,
      { error: { code: "forbidden", message } },
    ]);
  }
  expect(await (await fetch(`${cluster.gateways[0]}/openapi.json`)).json()).toMatchObject({
    paths: {
      "/call/file": { post: { "x-roles": ["clerk"], responses: { 403: {} } } },
      "/subscribe/all": { get: { "x-roles": ["clerk"] } },
    },
  });
});

test("when the test's process is killed, its replicas end and its folder is deleted", async () => {
  const script = `import { startCluster } from "destiny/testing";
    console.log((await startCluster()).directory);`;
  const tester = new Program(import.meta.dirname, [process.execPath, "--input-type=module", "-e", script]);
  onTestFinished(() => void tester.child.kill("SIGKILL"));
  await until("the cluster runs", () => tester.output.endsWith("\n"));
  const directory = tester.output.trim();
  const children = childrenOf(tester.child.pid ?? 0);
  expect([existsSync(directory), children.length], tester.output).toEqual([true, 5]);
  tester.child.kill("SIGKILL");
  await until("nothing is left", () => !existsSync(dirname(directory)) && !children.some(isAlive));
});

test.each<[string, unknown]>([
  ["startCluster takes options", notes],
  ["program must name the file of the service", { program: notes }],
  ["programm", { programm: NOTES_FILE }],
  ["none of the protocols destiny", { protocol: "raft" }],
  ["replicas must be a whole number", { replicas: 2.5 }],
  ["clients must be a list", { clients: "alice" }],
  ["only one of the options anyone and clients", { anyone: true, clients: [] }],
  ["choose --protocol destiny", { replicas: 3 }],
  ["name its file as program", { with: {} }],
  ["data.at: an instance of a class", { program: NOTES_FILE, with: { at: new Date(0) } }],
])("the error of startCluster names a wrong option: %s", async (text, options) => {
  await expect(startCluster(options as ClusterOptions)).rejects.toMatchObject({
    name: "DestinyError",
    message: expect.stringContaining(text),
  });
});

test("a restarted replica of dqpbft votes, and stop reports a replica that has ended by itself", async () => {
  await using cluster = await startCluster();
  expect(() => cluster.keyFile("ann")).toThrow("first await client");
  await (await cluster.client("ann")).put("a", "1");
  expect(existsSync(cluster.keyFile("ann"))).toBe(true);
  expect(cluster.gateways).toHaveLength(4);
  await cluster.restart(3);
  const { pid } = (await (await fetch(`${cluster.gateways[2]}/status`)).json()) as { pid: number };
  process.kill(pid, "SIGKILL");
  await cluster.db.put("a", "1");
  await expect(cluster.stop()).rejects.toThrow("replica 2 ended by SIGKILL");
});
