import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, onTestFinished, test, vi } from "vitest";
import { openEtcdServer } from "../etcd-server.ts";
import { EtcdStore } from "../etcd-store.ts";
import { EtcdImport } from "./etcd-import.ts";
import { EtcdSource } from "./etcd-source.ts";

// A second store stands in for etcd. tests/programs/kubernetes.test.ts imports from a real one.

const ALL = { key: btoa("\0"), range_end: btoa("\0") };
const ID = "7587869753155541507";

async function openStore() {
  const memory = new StoreInMemory();
  const bed = await GatewayBed.open(memory, { featureLevel: 5 });
  const context = { ...bed.context, deadlineMillis: 60_000 };
  const listen = { host: "127.0.0.1", port: 0 };
  const server = await openEtcdServer({ ...context, listen, callsMax: 16, unexpected: () => undefined });
  onTestFinished(async () => void (await Promise.all([server.close(), bed.close()])));
  const url = `http://127.0.0.1:${server.port}`;
  const ask = async (path: string, body: object) => {
    const request = { method: "POST", headers: { Connection: "close" }, body: JSON.stringify(body) };
    return JSON.parse(await (await fetch(`${url}/v3/${path}`, request)).text());
  };
  return { memory, url, ask, store: new EtcdStore(context) };
}

/** `during` runs once, when the import has read its first page. */
async function prepare(during?: readonly [string, object]) {
  const [from, to] = [await openStore(), await openStore()];
  await from.store.ask({ type: "skip", revision: 9_000 }, "done");
  await from.ask("lease/grant", { ID, TTL: 600 });
  await from.ask("kv/put", { key: btoa("\xff"), value: btoa("leased"), lease: ID });
  await from.ask("kv/put", { key: btoa("a") });
  const source = new EtcdSource(from.url, 60_000);
  onTestFinished(() => source.close());
  if (during !== undefined)
    vi.spyOn(source, "grantedTtl").mockImplementationOnce((id) =>
      from.ask(...during).then(() => source.grantedTtl(id)),
    );
  return { from, to, run: (replaces = false) => new EtcdImport(source, to.store).run(replaces) };
}

test("an import copies several pages with binary keys and leases, above the source's revision, and compacts", async () => {
  const { from, to, run } = await prepare();
  for (const page of "bcd") {
    const keys = Array.from({ length: 100 }, (_, index) => btoa(page + index));
    await from.ask("kv/txn", { success: keys.map((key) => ({ request_put: { key, value: key } })) });
  }
  const { revision, ...counts } = await run();
  expect(counts).toEqual({ keys: 302, leases: 1, expired: 0 });
  const { header, kvs } = await from.ask("kv/range", ALL);
  const higher = expect.toSatisfy((text: string) => Number(text) > Number(header.revision));
  expect((await to.ask("kv/range", ALL)).kvs).toEqual(
    kvs.map((kv: object) => ({ ...kv, create_revision: higher, mod_revision: higher })),
  );
  expect(await to.ask("lease/timetolive", { ID })).toMatchObject({ grantedTTL: "600" });
  expect((await to.ask("kv/range", { ...ALL, revision: revision - 1 })).error).toContain("compacted");
});

test.each([
  ["kv/put", 'the key "a" was written', 2],
  ["kv/deleterange", "keys were deleted", 1],
])(
  "%s during an import fails it, and only an import that replaces may follow",
  async (path, message, keys) => {
    const { to, run } = await prepare([path, { key: btoa("a") }]);
    await expect(run()).rejects.toThrow(message);
    await expect(run()).rejects.toThrow("the store is not empty");
    expect(await run(true)).toMatchObject({ keys, leases: 1 });
    expect((await to.ask("kv/range", ALL)).kvs).toHaveLength(keys);
  },
);

test("an import leaves out the keys of a lease that ends meanwhile", async () => {
  const { run } = await prepare(["lease/revoke", { ID }]);
  expect(await run()).toMatchObject({ keys: 1, leases: 0, expired: 1 });
});

test("an import at feature level 4 is refused before it deletes a key", async () => {
  const { to, run } = await prepare();
  to.memory.featureLevel = 4;
  await to.ask("kv/put", { key: btoa("kept") });
  await expect(run(true)).rejects.toThrow("feature level 5");
  expect((await to.ask("kv/range", ALL)).kvs).toMatchObject([{ key: btoa("kept") }]);
});
