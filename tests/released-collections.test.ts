import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { IS_FULL_RUN } from "@destiny/testkit/test-scope";
import { type Connection, connect, verifyReceipt } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { Command, destiny } from "./support/command.ts";
import { CURRENT } from "./support/released-builds.ts";
import { samplesOf, withCluster } from "./support/released-samples.ts";
import { Program } from "./support/shell.ts";
import { until } from "./support/until.ts";

// What version 0.4.0 wrote is opened by this version: access rules, etcd's history, idempotency keys, and collections in mid-conversion.

const HANG_MILLIS = 150_000;
const [STORE, TASKS] = ["kv-dqpbft-4", "tasks-destiny-3"];
const samples = await samplesOf("0.4.0");
const at = (name: string): string => join(samples, name);
const read = (name: string) => JSON.parse(readFileSync(at(name), "utf8"));
const contents = read("contents.json");

/** What `contents.json` lists of a cluster or of its export. */
interface Expected {
  readonly entries: readonly { readonly key: string }[];
  readonly version: string;
  readonly added: object;
}

async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

async function connectAs(directory: string, key: string): Promise<Connection> {
  const db = await connect(directory, { key: at(key), timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  return db;
}

async function checkStore(directory: string, expected: Expected): Promise<void> {
  const db = await connectAs(directory, `${STORE}/client.key`);
  const { entries } = await db.range({ limit: 1_000 });
  // Leased keys depend on the day on which the test runs.
  const isListed = ({ key }: { key: string }): boolean => !/^(load-|workers\/)/.test(key);
  expect(entries.filter(isListed)).toMatchObject(expected.entries.filter(isListed));
  expect(
    entries.filter(({ key, value }) => value === key.slice("load-".length).padEnd(64, ".")),
  ).toHaveLength(300);
  expect(await db.put("alpha", "third")).toBe(true);

  const reader = await connectAs(directory, "carol.key");
  expect(await reader.get("jobs/1")).toBe("new");
  await expect(reader.put("jobs/1", "x")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  const removed = connectAs(directory, "bob.key").then((each) => each.get("jobs/1"));
  await expect(removed).rejects.toMatchObject({ code: "NOT_ADMITTED" });
}

async function checkTasks(directory: string, { version, added }: Expected): Promise<void> {
  const program = await import(pathToFileURL(at("tasks.mjs")).href);
  const db = await connectAs(directory, `${TASKS}/client.key`);
  const calls = (version === "2" ? program.second : program.default)(db);
  const perHour = 60 ** (Number(version) - 1);
  const expected: Record<string, unknown> = { ...added };
  for (let i = 0; i < contents[TASKS].filled; i += 1)
    expected[program.nameOf(i)] = program.taskOf(i, perHour);
  await until(
    "the indexes are built",
    async () => (await calls.page({ of: "tasks", index: "byEffort" })).more,
    HANG_MILLIS,
  );
  for (const index of ["byOwner", "byEffort"]) {
    const found: [string, unknown][] = [];
    for (let page = { more: true, next: undefined, entries: [] }; page.more; found.push(...page.entries))
      page = await calls.page({ of: "tasks", index, range: { limit: 1_000, after: page.next } });
    expect([found.length, Object.fromEntries(found)]).toEqual([Object.keys(expected).length, expected]);
  }
  await expect(calls.note("bad")).rejects.toMatchObject({ refusal: { code: "CONVERSION_FAILED" } });
  expect(await calls.disarm("century")).toBe(true);
  await program.first(db).add({ name: "late", owner: "ida", effort: 1 });
  const { entries } = await calls.page({ of: "tasks", index: "byOwner", range: { equals: "ida" } });
  expect(entries).toEqual([["late", { owner: "ida", effort: perHour }]]);
}

const SAMPLES = [
  { name: STORE, check: checkStore, service: undefined, program: [] },
  { name: TASKS, check: checkTasks, service: at("tasks.mjs"), program: ["--program", at("tasks.mjs")] },
];

test.for(SAMPLES)("the receipts of $name hold for the first and the newest client.json", async ({ name }) => {
  const { receipts, first } = contents[name];
  for (const [file, expected] of Object.entries<object>(receipts))
    for (const cluster of [first, name])
      expect(await verifyReceipt(read(file), at(cluster))).toMatchObject(expected);
});

test.for(IS_FULL_RUN ? SAMPLES : SAMPLES.slice(0, 1))(
  "$name opens whole, and in a full run its history continues",
  async ({ name, check, service, program }) => {
    const { history, first, signer } = contents[name];
    if (signer !== undefined) {
      const running = new Command(["signer", "start", "--dir", at(signer)]);
      onTestFinished(async () => void (await running.interrupt()));
      await until("the signer runs", () => running.stdout + running.stderr !== "", HANG_MILLIS);
    }
    await withCluster(at(name), service, async () => {
      await check(at(name), contents[name]);
      if (IS_FULL_RUN)
        await done("follow", "--dir", at(name), "--out", at(history.folder), "--once", "--deadline", "120");
    });
    if (!IS_FULL_RUN) return;
    const audit = JSON.parse(
      await done("audit", at(history.folder), "--connect", at(first), ...program, "--json"),
    );
    expect(audit.holdsThrough).toBeGreaterThan(history.holdsThrough);
  },
);

test.runIf(IS_FULL_RUN).for(SAMPLES)(
  "the export of $name is restored whole",
  async ({ name, check, service, program }) => {
    const { export: exported, first } = contents[name];
    const restored = at(`restored-${name}`);
    await done(
      "init",
      "--from",
      at(exported.file),
      "--cluster",
      at(first),
      ...program,
      "-n",
      "3",
      "--dir",
      restored,
    );
    await withCluster(restored, service, () => check(restored, exported));
  },
);

test.runIf(IS_FULL_RUN)(
  "a gateway repeats the saved answers to idempotency keys, and reads etcd's old revisions",
  async () => {
    const { idempotency, etcd } = contents[STORE];
    const [http, hosts] = ["127.0.0.1:22090", "127.0.0.1:22091"];
    // The saved keys expire, so the gateway's clock starts when they were saved.
    const clock = `data:text/javascript,Date.now=()=>${idempotency.at}+Math.ceil(performance.now())`;
    await withCluster(at(STORE), undefined, async () => {
      const gateway = new Program(samples, [
        ...[process.execPath, "--import", clock, join(CURRENT, "packages/cli/dist/main.js"), "gateway"],
        ...["--dir", STORE, "--key", "org.key", "--listen", http, "--etcd", hosts, "--deadline", "120"],
      ]);
      onTestFinished(() => void gateway.child.kill("SIGKILL"));
      await until(
        "the gateway is ready",
        async () => gateway.output.includes(hosts) && (await fetch(`http://${http}/readyz`)).ok,
        HANG_MILLIS,
      );
      for (const saved of idempotency.requests) {
        const answer = await fetch(`http://${http}${saved.path}`, saved);
        const isReplayed = answer.headers.has("idempotent-replayed");
        expect([answer.status, isReplayed]).toEqual([saved.status, saved.code === undefined]);
        if (saved.text !== undefined) expect(await answer.text()).toBe(saved.text);
      }
      const client = new Etcd3({ hosts });
      onTestFinished(() => client.close());
      for (const [revision, entries] of Object.entries<[string, string][]>(etcd.states))
        expect(await client.getAll().revision(revision).strings()).toMatchObject(Object.fromEntries(entries));
    });
  },
);
