import { encodeImportStep } from "@destiny/core/key-value/etcd/import-step";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { BearerToken } from "../../http/bearer-token.ts";
import { openEtcdServer } from "../etcd-server.ts";
import { EtcdStore } from "../etcd-store.ts";
import { KvService } from "../kv-service.ts";
import { abandonImport, EtcdImport } from "./etcd-import.ts";
import { EtcdSource } from "./etcd-source.ts";
import { ImportTarget } from "./import-target.ts";

// A second store stands in for etcd. tests/programs/kubernetes.soak.test.ts imports from a real one.

const ALL = { key: btoa("\0"), range_end: btoa("\0") };
const ID = "7587869753155541507";
const A = { key: btoa("a") };
const LEASED = { key: btoa("\xff"), value: btoa("leased"), lease: ID };
const int64 = (value: number) => ({ toNumber: () => value, toString: () => `${value}` });

// As in etcd 3.7, a range with `keys_only` has no leases.
beforeEach(() => {
  const { range } = KvService.prototype;
  vi.spyOn(KvService.prototype, "range").mockImplementation(async function (this: KvService, request, call) {
    const response: { kvs?: object[] } = await range.call(this, request, call);
    return request.keysOnly
      ? { ...response, kvs: response.kvs?.map((kv) => ({ ...kv, lease: 0 })) }
      : response;
  });
});

afterEach(() => void vi.restoreAllMocks());

async function openStore(token?: BearerToken) {
  const memory = new StoreInMemory();
  const bed = await GatewayBed.open(memory);
  const context = { ...bed.context, deadlineMillis: 60_000 };
  const listen = { host: "127.0.0.1", port: 0 };
  const server = await openEtcdServer({
    ...context,
    listen,
    token,
    callsMax: 16,
    unexpected: () => undefined,
  });
  onTestFinished(async () => void (await Promise.all([server.close(), bed.close()])));
  const url = `http://127.0.0.1:${server.port}`;
  const ask = async (path: string, body: object) => {
    const request = { method: "POST", headers: { Connection: "close" }, body: JSON.stringify(body) };
    return JSON.parse(await (await fetch(`${url}/v3/${path}`, request)).text());
  };
  return { memory, url, ask, context };
}

/** Both stores have data. */
async function prepare() {
  const from = await openStore();
  const to = await openStore();
  const backend = {
    ...to.context.backend,
    events: { ...to.context.backend.events, cluster: "d".repeat(32) },
  };
  const store = new EtcdStore({ ...to.context, backend });
  await new EtcdStore(from.context).ask({ type: "skip", revision: 9_000 }, "done");
  await from.ask("lease/grant", { ID, TTL: 600 });
  await from.ask("kv/put", LEASED);
  await from.ask("kv/put", A);
  await to.ask("kv/put", { key: btoa("kept") });
  const source = new EtcdSource(from.url, 60_000);
  onTestFinished(() => source.close());
  const options = { replaces: true, shareBytes: 1_000_000, signal: new AbortController().signal };
  const run = async (more = {}) =>
    new EtcdImport(source, await ImportTarget.open(store), { ...options, ...more }).run();
  /** Acts when the next import has checked the source, and read its first page for the copy. */
  const duringCopy = (act: () => unknown): void => {
    const real = source.grantedTtl.bind(source);
    vi.spyOn(source, "grantedTtl")
      .mockImplementationOnce(real)
      .mockImplementationOnce((id) => Promise.resolve(act()).then(() => real(id)));
  };
  return { from, to, backend, store, source, options, run, duringCopy };
}

test("an import copies several pages with binary keys and leases, above the source's revision, and compacts", async () => {
  const { from, to, run } = await prepare();
  for (const page of "bcd") {
    const keys = Array.from({ length: 100 }, (_, index) => btoa(page + index));
    await from.ask("kv/txn", { success: keys.map((key) => ({ request_put: { key, value: key } })) });
  }
  const { revision, ...counts } = await run();
  expect(counts).toEqual({ keys: 302, leases: 1, expired: 0, deleted: 1, shortenedLeases: 0 });
  const { header, kvs } = await from.ask("kv/range", ALL);
  const higher = expect.toSatisfy((text: string) => Number(text) > Number(header.revision));
  expect((await to.ask("kv/range", ALL)).kvs).toEqual(
    kvs.map((kv: object) => ({ ...kv, create_revision: higher, mod_revision: higher })),
  );
  expect(await to.ask("lease/timetolive", { ID })).toMatchObject({ grantedTTL: "600" });
  expect((await to.ask("kv/range", { ...ALL, revision: revision - 1 })).error).toContain("compacted");
});

type Prepared = Awaited<ReturnType<typeof prepare>>;

const withEntry =
  (keyBytes: number, valueBytes: number) =>
  ({ source }: Prepared) =>
    vi.spyOn(source, "entries").mockImplementation(async function* () {
      yield {
        key: Buffer.alloc(keyBytes, "k"),
        value: Buffer.alloc(valueBytes),
        lease: int64(0),
        modRevision: int64(1),
      };
    });
const GRANT = encodeEtcdRequest({
  type: "lease",
  request: { type: "grant", ttlMillis: 9_000 },
  chosen: BigInt(ID),
});

test.each<[string, (prepared: Prepared) => unknown]>([
  ["this same store", ({ backend, from }) => Object.assign(backend, { events: from.context.backend.events })],
  ["the store is not empty", ({ options }) => Object.assign(options, { replaces: false })],
  ["a key may have 1024 bytes", withEntry(1_025, 0)],
  ['the key "k": etcdserver: request is too large', withEntry(1, 2_000_000)],
  ["the quota is", ({ to }) => Object.assign(to.memory.size, { quotaBytes: 50 })],
  ["the share of --key is", ({ options }) => Object.assign(options, { shareBytes: 5 })],
  // The stored events are a part of the room already.
  ["enlarge the disks", ({ to }) => Object.assign(to.memory.size, { countedBytes: 9, diskRoomBytes: 9 })],
  ["another key has the lease", ({ to }) => to.memory.apply(GRANT, "o".repeat(32))],
  [
    "may not write all keys",
    ({ to }) => to.memory.service.restrict([{ clients: "anyone", read: [""], write: ["a"] }]),
  ],
  [
    "was written",
    ({ from, source }) =>
      vi.spyOn(source, "grantedTtl").mockImplementation(() => from.ask("kv/put", A).then(() => int64(60))),
  ],
])("an import is refused before any change: %s", async (cause, arrange) => {
  const prepared = await prepare();
  arrange(prepared);
  const before = prepared.to.memory.dump();
  await expect(prepared.run()).rejects.toThrow(cause);
  expect(prepared.to.memory.dump()).toEqual(before);
});

test.each([
  ["kv/put", A, 'the key "a" was written', 2],
  ["kv/deleterange", A, "keys were deleted", 1],
  ["kv/deleterange", LEASED, "keys were deleted", 1],
])(
  "%s of %j during the copy leaves the store closed until an import ends",
  async (path, body, cause, keys) => {
    const { from, to, run, duringCopy } = await prepare();
    duringCopy(() => from.ask(path, body));
    await expect(run()).rejects.toThrow(new RegExp(`${cause}.* serves no calls`));
    for (const call of ["kv/range", "kv/put", "maintenance/status"])
      expect(await to.ask(call, A)).toMatchObject({
        code: 14,
        error: expect.stringContaining("import is unfinished"),
      });
    expect(() => to.memory.query(encodeGet("a"))).toThrow("import is unfinished");
    expect(() => to.memory.apply(encodePut("a", Uint8Array.of()))).toThrow("import is unfinished");
    expect(await run()).toMatchObject({ keys });
    expect((await to.ask("kv/range", ALL)).kvs).toHaveLength(keys);
  },
);

test("without --replace, a key that a client writes during the checks ends the import, and stays", async () => {
  const { to, source, options, run } = await prepare();
  options.replaces = false;
  await to.ask("kv/deleterange", ALL);
  vi.spyOn(source, "grantedTtl").mockImplementationOnce(() =>
    to.ask("kv/put", { key: btoa("late") }).then(() => int64(60)),
  );
  await expect(run()).rejects.toThrow(/not empty.*Nothing was changed/);
  expect((await to.ask("kv/range", ALL)).kvs).toMatchObject([{ key: btoa("late") }]);
});

test.each([
  [false, 0, "3"],
  [true, 1, "2"],
])(
  "with replaces %s, a key written after the checks makes %i deletions",
  async (replaces, deleted, count) => {
    const { to, source, store, options } = await prepare();
    await to.ask("kv/deleterange", ALL);
    const target = await ImportTarget.open(store);
    const begin = target.begin.bind(target);
    target.begin = (revision) => to.ask("kv/put", { key: btoa("late") }).then(() => begin(revision));
    expect(await new EtcdImport(source, target, { ...options, replaces }).run()).toMatchObject({ deleted });
    expect((await to.ask("kv/range", ALL)).count).toBe(count);
  },
);

test("an abandoned import cannot go on, and a store that serves cannot be abandoned", async () => {
  const { to, store, run, duringCopy } = await prepare();
  await expect(abandonImport(store)).rejects.toThrow("Nothing was changed");
  duringCopy(() => abandonImport(store));
  await expect(run()).rejects.toThrow("has taken the place");
  expect(Object.keys(await to.ask("kv/range", ALL))).toEqual(["header"]);
});

test("only a command of a client that may write all keys closes the store", () => {
  const memory = new StoreInMemory();
  const begin = encodeImportStep("begin", 1, encodeEtcdRequest({ type: "size" }));
  expect(() => memory.query(begin)).toThrow("would change the state");
  memory.service.restrict([{ clients: "anyone", read: [""], write: ["a"] }]);
  expect(() => memory.apply(begin)).toThrow("ACCESS_DENIED");
  expect(memory.service.isImporting).toBe(false);
});

test.each(["before", "during"])(
  "an import leaves out only the keys of a lease that ends in etcd %s the copy",
  async (moment) => {
    const { from, to, source, run } = await prepare();
    await from.ask("lease/grant", { ID: "7", TTL: 600 });
    await from.ask("kv/put", { key: btoa("ending"), lease: "7" });
    // The import asks for each of the two leases before the copy, and again when it copies the lease's first key.
    const grantedTtl = source.grantedTtl.bind(source);
    let questions = 0;
    vi.spyOn(source, "grantedTtl").mockImplementation(async (id) => {
      if (`${id}` === "7") questions += 1;
      if (questions === (moment === "before" ? 1 : 2)) await from.ask("lease/revoke", { ID: "7" });
      return grantedTtl(id);
    });
    expect(await run()).toMatchObject({ keys: 2, leases: 1, expired: 1 });
    expect((await to.ask("kv/range", ALL)).kvs).toMatchObject([A, LEASED]);
  },
);

test("keys that expire in the store before the import ends do not count as copied", async () => {
  const { to, source, run } = await prepare();
  const head = await source.head();
  vi.spyOn(source, "head").mockImplementation(() =>
    Promise.resolve(head).finally(() => to.memory.advance(601_000)),
  );
  expect(await run()).toMatchObject({ keys: 1, leases: 0, expired: 1 });
});

test("a lease of two years stops the import, unless it may be shortened", async () => {
  const { to, source, run } = await prepare();
  vi.spyOn(source, "grantedTtl").mockResolvedValue(int64(63_072_000));
  await expect(run()).rejects.toThrow(/--accept long-leases.*Nothing was changed/);
  expect(await run({ shortensLeases: true })).toMatchObject({ keys: 2, shortenedLeases: 1 });
  expect(await to.ask("lease/timetolive", { ID })).toMatchObject({ grantedTTL: "31536000" });
});

test("more keys than one range visits are counted and replaced", async () => {
  const { to, run } = await prepare();
  for (let page = 0; page < 101; page += 1) {
    const keys = Array.from({ length: 100 }, (_, index) => Buffer.from(`${page}/${index}`));
    to.memory.apply(
      encodeEtcdRequest({ type: "puts", puts: keys.map((key) => ({ key, value: key, lease: 0 })) }),
    );
  }
  expect(await run()).toMatchObject({ keys: 2, deleted: 10_101 });
  expect((await to.ask("kv/range", ALL)).count).toBe("2");
});

test("the source logs in again when its token has expired", async () => {
  const token = new BearerToken("secret");
  const source = new EtcdSource((await openStore(token)).url, 60_000, {
    user: { name: "root", password: "secret" },
  });
  onTestFinished(() => source.close());
  const head = await source.head();
  const matches = vi.spyOn(token, "matches").mockReturnValueOnce(false);
  expect(await source.head()).toEqual(head);
  expect(matches).toHaveBeenCalledTimes(3);
});
