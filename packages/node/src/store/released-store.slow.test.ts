import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { STATE_KINDS } from "@destiny/core/frames";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { JoinedPages } from "@destiny/core/replica/checkpoints/released/joined-pages";
import { ReplicatedState } from "@destiny/core/replica/checkpoints/released/replicated-state";
import { ClientTable } from "@destiny/core/replica/state/clients/client-table";
import type { PagedState } from "@destiny/core/service/interface/service";
import { EMPTY_PAGE, findEntry, withEntry } from "@destiny/core/state-tree/page-bytes";
import { fromDigest, toDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { afterEach, beforeEach, expect, test } from "vitest";
import { rememberedIn } from "../host/signer/embedded-folder.ts";
import { Store } from "./store.ts";

const RELEASED = join(import.meta.dirname, "released/8165f3d");
/** Of its log, after that checkpoint. */
const RECORDS = 67;

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "store-released-"));
  for (const part of ["data", "signer"]) mkdirSync(join(dir, part), { mode: 0o700 });
  for (const [packed, path] of [
    ["data.mdb.br", "data/data.mdb"],
    ["journal.br", "signer/journal"],
  ] as const) {
    writeFileSync(join(dir, path), brotliDecompressSync(readFileSync(join(RELEASED, packed))));
  }
  for (const name of ["anchor", "signer.json"]) copyFileSync(join(RELEASED, name), join(dir, "signer", name));
  chmodSync(join(dir, "signer/signer.json"), 0o600);
});

afterEach(() => {
  rmSync(dir, { recursive: true });
});

/** As a replica does it. */
function open(): Promise<Store> {
  const { cluster } = JSON.parse(readFileSync(join(RELEASED, "signer.json"), "utf8")) as { cluster: string };
  return Store.open({
    dir: join(dir, "data"),
    cluster: toDigest(Buffer.from(cluster, "hex")),
    replica: 1,
    historyBytesMax: 1e9,
    keptKinds: STATE_KINDS,
    failed: () => {},
    recall: async () => rememberedIn(join(dir, "signer")),
  });
}

/** The table of keys, which has one page: as it is. */
function members(): PagedState {
  let page = new Uint8Array(0);
  const load = ([loaded]: readonly Uint8Array[]): void => {
    page = Uint8Array.from(loaded ?? []);
  };
  return { pageCount: 1, takeDirty: () => [0], page: () => page, load };
}

test("store and signer of 8165f3d open whole, and go on in the format of today", async () => {
  for (const added of [0, 1]) {
    const store = await open();
    const saved = store.loadCheckpoint();
    expect(saved?.seq).toBe(192);
    const pages = Array.from(
      { length: saved?.pageCount ?? 0 },
      (_, index) => saved?.page(index) ?? new Uint8Array(0),
    );
    const service = new KeyValue();
    const state = new ReplicatedState(digestOf, {
      clients: new JoinedPages(new ClientTable(3, 1), members()),
      service: service.state,
    });
    const { root } = state.seal(state.load(pages));
    expect(Buffer.from(fromDigest(root)).toString("hex")).toMatch(/^c60d4631c06e/);
    expect(service.state.get("load-0")).toHaveLength(64);
    expect([...store.records()]).toHaveLength(RECORDS + added);

    store.append({ instance: 0, kind: 1, seq: 1_000_000 }, Uint8Array.of(1));
    await store.whenDurable(store.barrier());
    await store.close();
  }
});

test("nodes that 8f80fe1 wrote, all of them whole, are there, and later ones are differences to them", async () => {
  const path = join(dir, "nodes");
  mkdirSync(path, { mode: 0o700 });
  for (const name of ["data.mdb", "nodes.dat"]) {
    const packed = readFileSync(join(RELEASED, "../8f80fe1", `${name}.br`));
    writeFileSync(join(path, name), brotliDecompressSync(packed));
  }
  const openNodes = (): Promise<Store> =>
    Store.open({
      dir: path,
      cluster: "c".repeat(32),
      replica: 1,
      historyBytesMax: 1e6,
      failed: (failure) => {
        throw failure;
      },
    });
  const withKeys = (keys: readonly number[], id: number, page: Uint8Array): Uint8Array =>
    keys.reduce((bytes, each) => {
      const key = Uint8Array.of(4, each);
      return withEntry(bytes, findEntry(bytes, key), { key, value: new Uint8Array(500).fill(id + each) });
    }, page);
  const before = (id: number): Uint8Array => withKeys([1, 3, 5, 7], id, EMPTY_PAGE);
  const after = (id: number): Uint8Array => withKeys([4], id, before(id));
  const isThere = (store: Store, id: number, page: Uint8Array): boolean =>
    Buffer.compare(store.nodes.read(id) ?? new Uint8Array(0), page) === 0;
  const ids = Array.from({ length: 60 }, (_, at) => 31 + at);

  const store = await openNodes();
  expect([store.loadCheckpoint()?.seq, store.nodes.end, store.nodes.left]).toEqual([2, 91, []]);
  expect(ids.filter((id) => !isThere(store, id, before(id)))).toEqual([]);
  for (const id of ids) store.nodes.write(id + 60, after(id), id);
  const checkpoint = { seq: 3, cut: [], meta: new Uint8Array(0), pages: [], pageCount: 1 };
  store.saveCheckpoint({ ...checkpoint, nodes: { end: 151, dropped: ids } });
  await expect.poll(() => ids.filter((id) => store.nodes.read(id) !== undefined)).toEqual([]);
  await store.close();

  const again = await openNodes();
  expect(ids.filter((id) => !isThere(again, id + 60, after(id)))).toEqual([]);
  await again.close();
});
