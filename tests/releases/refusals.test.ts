// Data that needs the bridge is refused before the first write, and `destiny migrate --check` says what it needs.
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { openSamples } from "../support/releases/samples.ts";
import { Program } from "../support/shell.ts";
import { POLLING } from "./contents/scene.ts";

/** The names of all that lies in a folder, with the checksum of each file. */
function contentsOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${crc32(readFileSync(path))}` : path;
  });
}

async function expectRefusal(cause: string, ...args: string[]): Promise<void> {
  const { code, stderr } = await destiny(...args);
  expect([code, stderr], args.join(" ")).toEqual([2, expect.stringContaining(cause)]);
  expect(stderr).toMatch(/ migrate --check \S+( with the service's --program)?\n$/);
}

async function check(...args: string[]) {
  const { code, stdout } = await destiny("migrate", "--check", ...args, "--json");
  const found = JSON.parse(stdout);
  expect(code).toBe(found.isReady ? 0 : 1);
  return { ...found, causes: found.causes.map(({ kind }: { kind: string }) => kind) };
}

test("each command refuses a cluster of an older level, and its folder keeps every byte", async () => {
  const { at } = await openSamples("0.6.0", { withMigrated: false });
  const cluster = at("lots-destiny-3");
  const replica = `${cluster}/replica-0`;
  const program = ["--program", at("lots.mjs")];
  const before = contentsOf(cluster);
  const cause = "it has feature level 6";
  await expectRefusal(cause, "up", "--dir", cluster, ...program);
  await expectRefusal(cause, "start", "--config", replica, ...program);
  // The program that the folder remembers does not exist.
  await expectRefusal(cause, "start", "--config", replica);
  await expectRefusal(cause, "compact", replica);
  await expectRefusal(cause, "roll-back", replica);
  await expectRefusal(cause, "export", "--config", replica, "--out", at("out.destiny"));

  expect(await check(cluster, ...program)).toMatchObject({
    kind: "cluster",
    causes: ["level", "rules", "collections"],
    steps: [
      "Install the bridge",
      "upgrade --features 9",
      "next version",
      "destiny export",
      "Install this version",
    ].map((words) => expect.stringContaining(words)),
  });
  expect(contentsOf(cluster)).toEqual(before);

  await expectRefusal(
    'has the rules "0.6"',
    "init",
    "--from",
    at("lots.destiny"),
    "--cluster",
    at("lots-destiny-3"),
    ...program,
    "--dir",
    at("restored"),
  );
  expect(await check(at("lots.destiny"))).toMatchObject({ kind: "export", causes: ["rules", "collections"] });
  expect(await check(at("kv.destiny"))).toMatchObject({ isReady: true });
  expect(await check(at("kv-history"))).toMatchObject({
    kind: "history",
    steps: [expect.stringContaining("--bridge")],
  });
});

test("at level 9, a service without rules is refused, and so are its hashed collections once it has the line", async () => {
  const { at } = await openSamples("0.9.0", { withMigrated: false });
  const cluster = at("shelf-destiny-3");
  const replica = `${cluster}/replica-0`;
  const before = contentsOf(cluster);
  writeFileSync(
    at("edited.mjs"),
    readFileSync(at("shelf.mjs"), "utf8").replace('name: "shelf",', '$& rules: "0.7",'),
  );
  for (const [program, cause] of [
    [at("shelf.mjs"), "names no rules"],
    [at("edited.mjs"), "has not moved into key order"],
  ] as const) {
    await expectRefusal(cause, "up", "--dir", cluster, "--program", program);
    await expectRefusal(cause, "start", "--config", replica, "--program", program);
    await expectRefusal(
      cause,
      "init",
      "--from",
      at("shelf.destiny"),
      "--program",
      program,
      "--cluster",
      cluster,
      "--dir",
      at("restored"),
    );
    expect(existsSync(at("restored"))).toBe(false);
  }
  writeFileSync(
    at("serving.mjs"),
    'import { serve } from "destiny";\nimport shelf from "./shelf.mjs";\nawait serve(shelf);\n',
  );
  const serving = new Program(at(""), [process.execPath, "serving.mjs", "--config", replica]);
  await expect(serving.end()).rejects.toThrow("names no rules");
  expect(serving.child.exitCode).toBe(2);

  // The replica has kept the version file of its program.
  expect(await check(replica)).toMatchObject({ kind: "replica", causes: ["rules", "collections"] });
  expect(contentsOf(cluster)).toEqual(before);
  expect(await check(at("market-dqpbft-4"))).toMatchObject({ isReady: true });
});

test("a mirror that stands in an older epoch needs the bridge", async () => {
  const { at } = await openSamples("0.7.0", { withMigrated: false });
  const before = contentsOf(at("mirror.db-state"));
  expect(await check(at("mirror.db"))).toMatchObject({ kind: "mirror", causes: ["level"] });
  expect(contentsOf(at("mirror.db-state"))).toEqual(before);
});

test("a replica that has missed the migration is refused, and fetches the handovers and the state without its store", async () => {
  const { at } = await openSamples("0.3.0");
  const missed = at("kv-dqpbft-4/replica-3");
  const handovers = at("migrated/kv-dqpbft-4/replica-3/epochs");
  cpSync(`${handovers}/1.handover`, `${missed}/epochs/1.handover`);
  await expectRefusal("it keeps the limits of storage", "start", "--config", missed);
  cpSync(handovers, `${missed}/epochs`, { recursive: true });
  const before = contentsOf(missed);
  await expectRefusal("its store has format 3", "start", "--config", missed);
  expect(contentsOf(missed)).toEqual(before);

  for (const name of ["epochs", "data"]) rmSync(`${missed}/${name}`, { recursive: true });
  const cluster = new LocalCluster(at("migrated/kv-dqpbft-4"));
  onTestFinished(() => cluster.stop());
  await Promise.all([0, 1, 2].map((id) => cluster.startReplica(id)));
  await cluster.startMachine(missed, 3);
  const { stable } = await cluster.status(0);
  await expect.poll(async () => (await cluster.status(3)).stable, POLLING).toBeGreaterThanOrEqual(stable);
});
