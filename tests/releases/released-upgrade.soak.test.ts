import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect, verifyProof, verifyReceipt } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { INIT, MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, RELEASES, releasedBuild } from "../support/releases/released-builds.ts";
import { LOAD_KEYS, samplesOf } from "../support/releases/released-samples.ts";
import { run } from "../support/shell.ts";

// `destiny upgrade` raises clusters of released versions to the newest feature level, with which they can do what new clusters can.

const HANG_MILLIS = 900_000;

interface Sample {
  readonly cluster: LocalCluster;
  /** A client that has connected before the upgrade. */
  readonly db: Connection;
}

/** Starts a sample until the test ends. No member may end by itself. */
async function start(directory: string, service?: string): Promise<Sample> {
  const lost: number[] = [];
  const cluster = new LocalCluster(directory, { service, onLost: ({ id }) => lost.push(id) });
  onTestFinished(async () => {
    await cluster.stop();
    expect(lost).toEqual([]);
  });
  await cluster.start();
  const db = await connect(directory, { timeoutMillis: STEP_MILLIS });
  onTestFinished(() => db.close());
  return { cluster, db };
}

async function upgrade(directory: string, ...options: string[]): Promise<void> {
  const { code, stdout, stderr } = await destiny("upgrade", "--dir", directory, ...options);
  expect(code, stdout + stderr).toBe(0);
}

/** Exports the state of a raised cluster, whose history begins with the upgrade. Returns a function that audits what has executed since. */
async function beginAudit(directory: string, ...options: string[]): Promise<() => Promise<void>> {
  const file = `${directory}.export`;
  const out = `${directory}-history`;
  const succeeds = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await destiny(...args, "--dir", directory);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  await succeeds("export", "--out", file);
  return async () => {
    await succeeds("follow", "--out", out, "--once");
    const report = JSON.parse(await succeeds("audit", out, "--from", file, "--json", ...options));
    expect(report.commands).toBeGreaterThan(0);
  };
}

/** Kills a member and replaces it. Then stops another, so that the new member's vote is needed. */
async function replaceMember({ cluster }: Sample): Promise<void> {
  await cluster.kill(1);
  await cluster.replace(1);
  await cluster.stopReplica(0);
  expect(cluster.genesis).toMatchObject({
    epoch: 2,
    parameters: { featureLevel: NEWEST_FEATURE_LEVEL, treeFrom: 0 },
  });
}

/** Uses ranges, revisions, transactions, watches, leases and receipts on keys that the released version wrote. */
async function useNewCalls({ cluster, db }: Sample): Promise<void> {
  const listed: string[] = [];
  for await (const { key } of db.entries({ prefix: "load-", keysOnly: true })) listed.push(key);
  expect(listed).toEqual(LOAD_KEYS.toSorted());
  const { entry, revision } = await db.getEntry("alpha");
  expect(entry).toMatchObject({ value: "second", modRevision: 1 });
  const compare = [{ key: "alpha", modRevision: 1 }];
  const swapped = await db.transaction({ compare, success: [{ put: "swapped", value: "yes" }] });
  expect(swapped.succeeded).toBe(true);

  const { id } = await db.grantLease(2_000);
  await db.put("swapped", "leased", { lease: id });
  const changes: string[] = [];
  for await (const { type } of db.watch({ prefix: "swapped", after: revision })) {
    if (changes.push(type) === 3) break;
  }
  expect(changes).toEqual(["put", "put", "delete"]);
  const receipt = await db.put("order", "shipped").withReceipt();
  expect((await verifyReceipt(receipt, cluster.directory)).outcome.ok).toBe(true);
}

test.for([
  { version: "0.1.0", name: "destiny-3" },
  { version: "0.1.0", name: "dqpbft-4" },
  { version: "0.2.0", name: "kv-destiny-3" },
])(
  "the store $name of version $version is raised, keeps its data, and has a member replaced",
  { timeout: HANG_MILLIS },
  async ({ version, name }) => {
    const samples = await samplesOf(version);
    const directory = join(samples, name);
    const sample = await start(directory);
    const { db } = sample;
    const keys = [...LOAD_KEYS, "alpha", "empty", "schlüssel mit ä", "a/b c%d", "counter", "gone"];
    const readAll = () => Promise.all(keys.map((key) => db.getBytes(key)));
    const before = await readAll();
    expect(before.filter((value) => value !== undefined)).toHaveLength(LOAD_KEYS.length + 4);
    await expect(db.range({ prefix: "load-" })).rejects.toThrow(/destiny upgrade/);

    await upgrade(directory);
    const audit = await beginAudit(directory);
    await useNewCalls(sample);
    await audit();
    await replaceMember(sample);
    expect(await readAll()).toEqual(before);
    if (version !== "0.2.0") return;
    const proof = JSON.parse(readFileSync(join(samples, "proof.json"), "utf8"));
    expect(await verifyProof(proof, directory)).toBe(true);
  },
);

/** The source of a sample's service with one more command, which needs feature level 3, as a later version. */
function withContext(source: string, version: number): string {
  const first = source.replace("export default defineService(", "const first = (");
  return `${first}
    const stamp = (_state, _args, { caller, now, emit }) => (emit("stamped", { caller }), now);
    const commands = { ...first.commands, stamp };
    export default defineService({ ...first, version: ${version}, previous: defineService(first), commands });`;
}

test.for([
  {
    name: "tally-destiny-3",
    file: "plain.mjs",
    version: 2,
    query: "all",
    expected: { counts: { even: 11_130, odd: 11_025 }, notes: ["größer"] },
  },
  {
    name: "shelves-dqpbft-4",
    file: "shelves.mjs",
    version: 4,
    query: "summary",
    expected: { pages: 477_556, size: 791 },
  },
])(
  "the service $name is raised to a version that uses the context, keeps its data, and has a member replaced",
  { timeout: HANG_MILLIS },
  async ({ name, file, version, query, expected }) => {
    const samples = await samplesOf("0.2.0");
    const directory = join(samples, name);
    const program = join(samples, `next-${file}`);
    writeFileSync(program, withContext(readFileSync(join(samples, file), "utf8"), version));
    const sample = await start(directory, program);
    const { default: service } = await import(pathToFileURL(program).href);
    const calls = service(sample.db);
    expect(await calls[query]()).toEqual(expected);

    await upgrade(directory, "--service", `${version}`, "--features", `${NEWEST_FEATURE_LEVEL}`);
    const audit = await beginAudit(directory, "--program", program);
    const begun = Date.now();
    expect(await calls.stamp()).toBeGreaterThan(begun - STEP_MILLIS);
    for await (const event of sample.db.events(service)) {
      expect(event).toMatchObject({ type: "stamped", data: { caller: sample.db.id } });
      break;
    }
    await audit();
    await replaceMember(sample);
    expect(await calls[query]()).toEqual(expected);
  },
);

test.for(RELEASES.filter(({ version }) => version < "0.3.0"))(
  "dqpbft of version $version is raised only when no old engine answers, and serves the old library afterwards",
  { timeout: HANG_MILLIS },
  async ({ commit }) => {
    const released = await releasedBuild(commit);
    const mixed = new MixedCluster();
    onTestFinished(() => mixed.close());
    await run(mixed.folder, ...mixed.script("init", released, INIT), "dqpbft", "4");
    const directory = join(mixed.folder, "cluster");
    const clientFile = join(directory, "client.json");
    const oldFile = join(mixed.folder, "old.json");
    copyFileSync(clientFile, oldFile);
    const cluster = new LocalCluster(directory);
    const allRun = () =>
      mixed.waitUntil(
        "all run",
        async () => (await Promise.all([0, 1, 2, 3].map((id) => cluster.status(id)))).length > 0,
      );
    for (const id of [0, 1, 2, 3]) mixed.startReplica(id, id === 3 ? released : CURRENT);
    await allRun();
    mixed.startWriter("through", released);
    await mixed.expectService("before the upgrade");
    expect(await destiny("upgrade", "--dir", directory)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/replica 3 runs a version of Destiny that has no epochs/i),
    });

    await mixed.stopReplica(3);
    mixed.startReplica(3, CURRENT);
    await allRun();
    await upgrade(directory);
    await mixed.expectService("after the upgrade");
    // This client has no keys for proofs and never repeats a request, so it needs plain replies at once.
    copyFileSync(oldFile, clientFile);
    mixed.startWriter("after", released, { retryMillis: HANG_MILLIS, retryMaxMillis: HANG_MILLIS });
    await mixed.expectService("without retries");

    const keys = await mixed.stopWriters();
    const db = await connect(oldFile, { timeoutMillis: STEP_MILLIS });
    onTestFinished(() => db.close());
    expect(await Promise.all(keys.map((key) => db.get(key)))).toEqual(keys);
  },
);
