// What the samples of the key-value store hold, by the version that wrote them.
import { expect } from "vitest";
import { startGateway, untilReady } from "../../support/clusters/gateway-process.ts";
import { done } from "../../support/releases/samples.ts";
import { until } from "../../support/until.ts";
import { hashOf, type Scene, summaryOf, take, type Untyped } from "./scene.ts";

/** Calls a method of etcd's JSON API. */
type Etcd = (path: string, body: object) => Promise<Untyped>;

const FIRST_KEYS = { alpha: "second", empty: "", "schlüssel mit ä": "value of schlüssel mit ä" };
const isLoad = ({ key }: { key: string }): boolean => key.startsWith("load-");
/** Whether a leased key still exists depends on the day on which the test runs. */
const isListed = ({ key }: { key: string }): boolean => !/^(load-|workers\/)/.test(key);

function loadOf(count: number): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`load-${at}`, `${at}`.padEnd(64, ".")]),
  );
}

function valuesOf(entries: readonly Untyped[]): Record<string, unknown> {
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

async function withEtcd({ directory, samples }: Scene, use: (etcd: Etcd) => Promise<void>): Promise<void> {
  const gateway = await startGateway(
    "--dir",
    directory,
    "--key",
    samples.at("org.key"),
    "--etcd",
    "127.0.0.1:0",
  );
  try {
    await untilReady(gateway);
    const addresses = (): string[] => gateway.command.stdout.match(/127\.0\.0\.1:\d+/g) ?? [];
    await until("etcd's port is open", () => addresses().length > 1);
    await use(async (path, body) => {
      const answer = await fetch(`http://${addresses()[1]}/v3/${path}`, {
        method: "POST",
        body: JSON.stringify(body),
      });
      return answer.json();
    });
  } finally {
    await gateway.command.interrupt();
  }
}

/** The keys below `end` at a revision, as `contents.json` has them, with long values by their digests. */
async function etcdState(
  etcd: Etcd,
  revision: string,
  end: string,
  encoding: BufferEncoding = "latin1",
): Promise<unknown[][]> {
  const { kvs = [] } = await etcd("kv/range", { key: btoa("\0"), range_end: btoa(end), revision });
  return kvs.map(({ key, value = "", create_revision, mod_revision, version }: Untyped) => {
    const bytes = Buffer.from(value, "base64");
    const text = bytes.length > 100 ? `${bytes.length} bytes, ${hashOf(bytes).slice(0, 16)}` : `${bytes}`;
    return [
      Buffer.from(key, "base64").toString(encoding),
      text,
      ...[create_revision, mod_revision, version].map(Number),
    ];
  });
}

const withoutLeases = (state: unknown[][]): unknown[][] => state.map((entry) => entry.slice(0, 5));

export async function checkStore1(scene: Scene): Promise<void> {
  const db = await scene.connect();
  const entries = await take(db.entries({ as: "bytes" }));
  expect(entries.filter(isLoad).map(({ value }) => value.length)).toEqual(Array(2_000).fill(64));
  const named = entries
    .filter((each) => !isLoad(each))
    .map(({ key, value }) => [key, `${Buffer.from(value)}`]);
  expect(Object.fromEntries(named)).toEqual({ ...FIRST_KEYS, "a/b c%d": "value of a/b c%d" });
  expect(await db.put("alpha", "third")).toBe(true);
}

export async function checkStore2(scene: Scene): Promise<void> {
  const db = await scene.connect();
  expect(valuesOf(await take(db.entries()))).toEqual({ ...FIRST_KEYS, counter: "209", ...loadOf(2_000) });
  expect(await db.put("alpha", "third")).toBe(true);
}

async function checkListed(scene: Scene, loaded: number): Promise<void> {
  const { state, sample, isRestored } = scene;
  const db = await scene.connect();
  const entries = await take(db.entries());
  expect(entries.filter(isListed)).toMatchObject(state.entries.filter(isListed));
  expect(valuesOf(entries.filter(isLoad))).toEqual(loadOf(loaded));
  if (!isRestored)
    expect(await take(db.watch({ after: 1 }), sample.events.length)).toMatchObject(sample.events);
  expect(await db.put("alpha", "third")).toBe(true);
}

export function checkStore3(scene: Scene): Promise<void> {
  return checkListed(scene, 500);
}

export async function checkStore4(scene: Scene): Promise<void> {
  await checkListed(scene, 300);
  const reader = await scene.connect("carol.key");
  expect(await reader.get("jobs/1")).toBe("new");
  await expect(reader.put("jobs/1", "mine")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  await expect(scene.connect("bob.key").then((db) => db.get("jobs/1"))).rejects.toMatchObject({
    code: "NOT_ADMITTED",
  });
  if (scene.isRestored) return;
  await withEtcd(scene, async (etcd) => {
    for (const [revision, state] of Object.entries<unknown[][]>(scene.sample.etcd.states)) {
      const found = await etcdState(etcd, revision, "\0", "utf8");
      expect(found.filter(([key]) => !isLoad({ key: `${key}` }))).toEqual(withoutLeases(state));
    }
  });
}

export async function checkStore5(scene: Scene): Promise<void> {
  const { states, deletion, leases } = scene.sample;
  await withEtcd(scene, async (etcd) => {
    const unleased = (state: unknown[][]) =>
      state.filter(([key]) => !leases.some((each: Untyped) => each.key === key));
    const newest = withoutLeases(states[scene.state.etcdRevision]);
    expect(unleased(await etcdState(etcd, "0", "\0"))).toEqual(unleased(newest));
    if (scene.isRestored) return;
    for (const [revision, state] of Object.entries<unknown[][]>(states))
      expect(await etcdState(etcd, revision, "~")).toEqual(withoutLeases(state));
    const deleted = {
      key: btoa("~"),
      range_end: btoa("\0"),
      count_only: true,
      revision: deletion.etcdRevision - 1,
    };
    expect(await etcd("kv/range", deleted)).toMatchObject({ count: `${deletion.count}` });
    for (const { id, key, seconds } of leases)
      expect(await etcd("lease/timetolive", { ID: id, keys: true })).toMatchObject({
        grantedTTL: `${seconds}`,
        keys: [btoa(key)],
      });
  });
  const db = await scene.connect("tenant.key");
  const put = (): Promise<boolean> => db.put("tenant/b", "t".repeat(3_000));
  await expect(put()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
  expect([await db.delete("tenant/a"), await put()]).toEqual([true, false]);
}

const changesOf = (changes: readonly Untyped[]): unknown[] =>
  changes.map(({ type, key, value, revision }) => [type, key, value, revision]);

/** The replicas keep an idempotency key for a week, after which its call may execute again. */
export async function expectReplayed(call: Untyped, value: unknown, until: number): Promise<void> {
  const answer = await call.withReplayed();
  if (answer.replayed || Date.now() < until) expect(answer).toMatchObject({ value, replayed: true });
}

export async function checkStore6(scene: Scene): Promise<void> {
  const { sample, state, directory } = scene;
  const db = await scene.connect("org.key");
  const entries = (await take(db.entries())).filter(({ key }) => key !== sample.lease.key);
  expect(summaryOf(entries.map(({ key, value }) => [key, value]))).toEqual(state.entries);
  await expectReplayed(db.put("once/library", "one", { idempotencyKey: "by-library" }), false, sample.until);
  if (scene.isRestored) return;
  expect(summaryOf(changesOf(await take(db.watch({ after: 1 }), sample.revision - 1))).digest).toBe(
    sample.changes,
  );
  expect(JSON.parse(await done("quota", "--dir", directory, "--json"))).toMatchObject(sample.quota);
}

export async function checkStore9(scene: Scene): Promise<void> {
  const { sample, state } = scene;
  const db = await scene.connect("org.key");
  const entries = (await take(db.entries({ as: "bytes" }))).filter(({ key }) => !key.startsWith("short/"));
  const rows = entries.map((each) => [
    each.key,
    hashOf(each.value),
    each.createRevision,
    each.modRevision,
    each.version,
  ]);
  expect(summaryOf(rows)).toEqual(state.entries);
  await expectReplayed(db.put("once", "one", { idempotencyKey: "once" }), false, sample.once.until);
  if (scene.isRestored) return;
  expect(summaryOf(changesOf(await take(db.watch({ after: 1 }), sample.changes.count)))).toEqual(
    sample.changes,
  );
  await withEtcd(scene, async (etcd) => {
    for (const [revision, value] of Object.entries<string>(sample.etcd.versions))
      expect((await etcd("kv/range", { key: btoa("etcd/a"), revision })).kvs).toMatchObject([
        { value: btoa(value) },
      ]);
  });
}
