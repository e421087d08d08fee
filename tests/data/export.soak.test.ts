import { createHash } from "node:crypto";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { changeCluster } from "@destiny/operator/changes/change-cluster";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect } from "destiny";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import notes, { NOTES_FILE } from "../support/services/notes-service.ts";
import { until } from "../support/until.ts";

// `destiny export` and `destiny init --from`, with real processes.

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

const folder = mkdtempSync(join(tmpdir(), "destiny-export-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(ROOT, "packages/destiny"), join(folder, "node_modules/destiny"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const at = (...names: string[]): string => join(folder, ...names);

/** Runs a command that must succeed, and returns what it prints. */
async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Starts a cluster and connects to it. Both end with the test. */
async function started(
  directory: string,
): Promise<{ readonly cluster: LocalCluster; readonly db: Connection }> {
  const cluster = new LocalCluster(directory);
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const db = await connect(directory, { timeoutMillis: 120_000 });
  onTestFinished(() => db.close());
  return { cluster, db };
}

async function firstOf<T>(count: number, items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) if (found.push(item) === count) break;
  return found;
}

/** The name, time of change and digest of everything in a folder. */
function contentOf(directory: string): string[] {
  return (readdirSync(directory, { recursive: true }) as string[]).sort().map((name) => {
    const found = statSync(join(directory, name));
    const bytes = found.isFile() ? readFileSync(join(directory, name)) : "";
    return `${name} ${found.mtimeMs} ${createHash("sha256").update(bytes).digest("hex")}`;
  });
}

test("a store is exported under load with a replica down, and goes on in another size and protocol", async () => {
  await done("init", "-n", "3", "--protocol", "destiny", "--dir", at("store"));
  const old = await started(at("store"));
  await Promise.all(Array.from({ length: 200 }, (_, i) => old.db.put(`big/${i}`, "x".repeat(20_000))));
  await old.db.getEntry("twice");
  for (const value of ["first", "second"]) await old.db.put("twice", value);
  const { entry } = await old.db.getEntry("twice");
  await old.cluster.kill(2);
  const acknowledged: string[] = [];
  let isLoaded = true;
  const writers = ["a", "b", "c"].map(async (name) => {
    for (let i = 0; isLoaded; i += 1)
      await old.db.put(`${name}${i}`, "1").then(() => acknowledged.push(`${name}${i}`));
  });
  await until("the load runs", () => acknowledged.length > 30);

  // Another machine has only client.json and a key.
  mkdirSync(at("remote"));
  for (const name of ["client.json", "admin.key"]) cpSync(at("store", name), at("remote", name));
  const origin = at("remote", "client.json");
  const before = [...acknowledged];
  const exported = await destiny(
    "export",
    "--connect",
    origin,
    "--replica",
    "2",
    "--out",
    at("store.export"),
  );
  isLoaded = false;
  await Promise.all(writers);
  expect(exported).toMatchObject({ code: 0, stderr: expect.stringContaining("replica 2 is given up") });
  const refused = await destiny(
    "export",
    "--connect",
    origin,
    "--key",
    at("store", "client.key"),
    "--out",
    at("no"),
  );
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("not an administrator's") });
  await old.cluster.stop();
  expect(await done("verify", at("store.export"), "--connect", origin)).toContain("certified by the cluster");

  await done(
    "init",
    "--from",
    at("store.export"),
    "--cluster",
    origin,
    "-p",
    "dqpbft",
    "-n",
    "4",
    "--dir",
    at("new"),
  );
  const { db } = await started(at("new"));
  expect(await Promise.all(before.map((key) => db.get(key)))).toEqual(before.map(() => "1"));
  expect(await db.get("big/199")).toHaveLength(20_000);
  expect((await db.getEntry("twice")).entry).toEqual({ ...entry, version: 2 });
  await db.put("twice", "third");
  expect((await db.getEntry("twice")).entry?.modRevision).toBeGreaterThan(entry?.modRevision ?? Number.NaN);
  expect((await destiny("verify", at("store.export"), "--dir", at("new"))).code).toBe(1);
});

test("an idle service is restored with its events, and a restored replica survives the loss of its data", async () => {
  await done("init", "-p", "dqpbft", "-n", "4", "--program", NOTES_FILE, "--dir", at("notes"));
  const old = await started(at("notes"));
  for (const text of ["one", "two"]) await notes(old.db).add({ text, stars: 1 });
  await done("export", "--dir", at("notes"), "--out", at("notes.export"));
  await old.cluster.stop();

  const bytes = readFileSync(at("notes.export"));
  writeFileSync(at("cut.export"), bytes.subarray(0, -1));
  const restore = [
    "init",
    "-p",
    "destiny",
    "-n",
    "3",
    "--program",
    NOTES_FILE,
    "--dir",
    at("notes-new"),
    "--cluster",
    at("notes"),
    "--from",
  ];
  expect(await destiny(...restore, at("cut.export"))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("cut"),
  });
  expect(readdirSync(folder).filter((name) => name.includes("notes-new"))).toEqual([]);
  await done(...restore, at("notes.export"));

  const { cluster, db } = await started(at("notes-new"));
  await notes(db).add({ text: "three", stars: 1 });
  const events = await firstOf(3, db.events(notes));
  expect(events.map(({ data }) => data)).toEqual(["one", "two", "three"].map((text) => ({ text, stars: 1 })));
  await cluster.stopReplica(1);
  rmSync(join(cluster.replicaDirectory(1), "data"), { recursive: true });
  await cluster.startReplica(1);
  await until("replica 1 has caught up", async () => {
    const [ours, theirs] = await Promise.all([cluster.status(1), cluster.status(0)]);
    return ours.executed >= theirs.executed && ours.checkpoint.digest === theirs.checkpoint.digest;
  });
  expect(await notes(db).all()).toEqual(["one", "two", "three"]);
});

test("an export after a change of epoch is verified with the first client.json", async () => {
  await done("init", "-n", "3", "--protocol", "destiny", "--dir", at("epochs"));
  cpSync(at("epochs", "client.json"), at("first.json"));
  const old = await started(at("epochs"));
  await old.db.put("before", "0");
  const admin = at("second.key");
  const { id } = JSON.parse(await done("key", "new", admin, "--json"));
  await changeCluster(at("epochs"), { type: "admins", administrators: { keys: [id], threshold: 1 } });
  await old.db.put("after", "1");
  const printed = await done(
    "export",
    "--connect",
    at("first.json"),
    "--key",
    admin,
    "--out",
    at("epochs.export"),
    "--json",
  );
  expect(JSON.parse(printed)).toMatchObject({ epoch: 1, certified: true });
  await old.db.put("last", "2");
  await old.cluster.stop();

  await done("verify", at("epochs.export"), "--connect", at("first.json"));
  await done("export", "--config", at("epochs", "replica-1"), "--out", at("epochs.export"));
  await done(
    "init",
    "--from",
    at("epochs.export"),
    "--cluster",
    at("first.json"),
    "--keep-keys",
    "--dir",
    at("epochs-new"),
  );
  const { db } = await started(at("epochs-new"));
  expect(await Promise.all(["before", "after", "last"].map((key) => db.get(key)))).toEqual(["0", "1", "2"]);
});

test("the export of a killed survivor without a checkpoint has its executed commands, and leaves its folder unchanged", async () => {
  await done("init", "-n", "3", "--protocol", "destiny", "--dir", at("lost"));
  const old = await started(at("lost"));
  for (let i = 0; i < 10; i += 1) await old.db.put(`key${i}`, `${i}`);
  const survivor = ["export", "--config", at("lost", "replica-1"), "--out", at("lost.export")];
  expect(await destiny(...survivor)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("is running"),
  });
  for (const id of [0, 1, 2]) await old.cluster.kill(id);

  expect((await destiny(...survivor, "--certified")).stderr).toContain("has no stable checkpoint");
  const content = contentOf(at("lost", "replica-1"));
  expect(await done(...survivor)).toContain("the word of replica 1 alone");
  expect(contentOf(at("lost", "replica-1"))).toEqual(content);
  const origin = at("lost", "client.json");
  const printed = await done("init", "--from", at("lost.export"), "--cluster", origin, "--dir", at("found"));
  expect(printed).toContain("NOT certified");
  const { db } = await started(at("found"));
  expect(await db.get("key9")).toBe("9");
});
