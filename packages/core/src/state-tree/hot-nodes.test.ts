import { hash } from "node:crypto";
import { expect, test, vi } from "vitest";
import { DamagedStateError, HotNodes } from "./hot-nodes.ts";
import type { Branch, Page } from "./node.ts";
import { MemoryNodes } from "./node-store.ts";
import { StateTree } from "./state-tree.ts";
import { TreeHashing } from "./tree-hashing.ts";

const KEYS = Array.from({ length: 200 }, (_, index) => Uint8Array.of(1, index));
const valueFor = (key: Uint8Array, round: number): Uint8Array =>
  new Uint8Array(2_500).fill((key[1] as number) + round);

/** A tree with a page for each key, and a cache for a fifth of those pages. */
function largeTree() {
  const store = new MemoryNodes();
  const nodes = new HotNodes((bytes) => hash("sha256", bytes, "binary"), store, 200_000);
  const tree = new StateTree(nodes);
  const writeAll = (round: number) => {
    for (const key of KEYS) tree.put(key, valueFor(key, round));
    const { root } = tree.capture();
    new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
    nodes.reuseEvicted();
    return root;
  };
  return { store, nodes, tree, writeAll, first: writeAll(0) };
}

const keysThatDiffer = (values: readonly (Uint8Array | undefined)[]): Uint8Array[] =>
  KEYS.filter((key, index) => Buffer.compare(values[index] ?? key, valueFor(key, 0)) !== 0);

test("cached pages share a few buffers, and those that are read from the disk take the frames of evicted ones", () => {
  const { nodes, tree } = largeTree();

  const values = [...KEYS, ...KEYS].map((key) => {
    nodes.reuseEvicted();
    return tree.get(key, true) as Uint8Array;
  });

  const buffers = [...new Set(values.map(({ buffer }) => buffer))];
  const frames = values.map(({ buffer, byteOffset }) => `${buffers.indexOf(buffer)} ${byteOffset >> 12}`);
  expect(buffers.length).toBeLessThan(10);
  expect(new Set(frames).size).toBeLessThan(KEYS.length / 2);
});

test("a saved page is read from the store after the next page has taken its frame", () => {
  const { nodes, tree, writeAll, first } = largeTree();

  writeAll(1);
  tree.adopt(nodes.rootAt(first.id));

  expect(keysThatDiffer(KEYS.map((key) => tree.get(key)))).toEqual([]);
});

test("pages that are divided, joined, discarded or never saved give their frames back", () => {
  const { nodes, tree, first } = largeTree();
  const sizes = Array.from({ length: 6 }, (_, round) => {
    for (const [index, key] of [...KEYS, ...KEYS].entries()) {
      const value = new Uint8Array(index < KEYS.length ? 100 : 2_500).fill(round);
      tree.put(key, value);
      tree.ordered.put(key, value);
      if (index % 150 === 0) tree.capture();
    }
    tree.adopt(nodes.rootAt(first.id));
    return nodes.memory.usedBytes;
  });

  expect(sizes.at(-1)).toBe(sizes[2]);
});

test("hashing gives the same digest when the store hashes pages later, or never", () => {
  const digestOf = (bytes: Uint8Array) => hash("sha256", bytes, "binary");
  const digests = [0, 1, 1_000].map((turns) => {
    const waiting: (() => void)[] = [];
    const store = Object.assign(new MemoryNodes(), {
      hashPages(pages: readonly Uint8Array[], done: (digests: string[]) => void) {
        const computed = pages.map(digestOf);
        waiting.push(() => done(computed));
      },
    });
    const nodes = new HotNodes(digestOf, store, 200_000);
    const tree = new StateTree(nodes);
    for (const key of KEYS) tree.put(key, valueFor(key, 0));
    const hashing = new TreeHashing(tree.capture().root, nodes);
    for (const [index, key] of KEYS.entries()) {
      tree.put(key, valueFor(key, 1));
      nodes.reuseEvicted();
      hashing.advance(10_000);
      if (index < turns) for (const answer of waiting.splice(0).reverse()) answer();
    }
    expect(hashing.done).toBe(turns === 1_000);
    hashing.advance(Number.POSITIVE_INFINITY);
    return hashing.digest;
  });

  expect(digests).toEqual(new Array(3).fill(largeTree().first.digest));
});

test.each([true, false])("a view outlasts the eviction of its page (brief: %s)", (isBrief) => {
  const { nodes, tree } = largeTree();

  const values = KEYS.map((key) => {
    if (!isBrief) nodes.reuseEvicted();
    return tree.get(key, isBrief);
  });

  expect(keysThatDiffer(values)).toEqual([]);
});

test("pages that are read once evict neither often used pages nor the branches above them", () => {
  const { store, nodes, tree } = largeTree();
  const often = KEYS.slice(0, 8);
  const others = KEYS.slice(8);
  const read = vi.spyOn(store, "read");
  const readsForOftenUsed = (): number => {
    let count = 0;
    for (const [index, key] of others.entries()) {
      tree.get(key);
      read.mockClear();
      tree.get(often[index % often.length] as Uint8Array);
      count += read.mock.calls.length;
    }
    return count;
  };
  readsForOftenUsed();
  const { hits, misses } = nodes.usage;

  expect(readsForOftenUsed()).toBe(0);
  expect(nodes.usage).toMatchObject({ hits: hits + others.length, misses: misses + others.length });
  expect(nodes.usage.bytes).toBeLessThanOrEqual(200_000);
});

test("the old versions of a small state do not fill a large cache", () => {
  const nodes = new HotNodes((bytes) => hash("sha256", bytes, "binary"), new MemoryNodes(), 2 ** 30);
  const tree = new StateTree(nodes);
  const sizes = Array.from({ length: 12 }, (_, round) => {
    const hashing = new TreeHashing(tree.capture().root, nodes);
    // These pages are replaced before they are saved.
    for (const key of KEYS) tree.put(key, valueFor(key, round));
    hashing.advance(Number.POSITIVE_INFINITY);
    return nodes.bytes;
  });

  expect(sizes[11]).toBe(sizes[6]);
});

/** A saved tree on a store with checksums, opened with an empty cache, and the number of bytes hashed since. */
function reopened(change: (page: Uint8Array) => Uint8Array = (page) => page) {
  const { store, first } = largeTree();
  const read = store.read.bind(store);
  const hashed = { bytes: 0 };
  const digestOf = (bytes: Uint8Array) => {
    hashed.bytes += bytes.length;
    return hash("sha256", bytes, "binary");
  };
  const nodes = new HotNodes(digestOf, Object.assign(store, { hasChecksums: true }));
  const tree = new StateTree(nodes);
  const root = nodes.rootAt(first.id);
  tree.adopt(root);
  const branch = nodes.peekChildren(root)[2]?.node as Branch;
  nodes.loadBranch(branch);
  const page = branch.children()[2]?.node as Page;
  store.read = (id) => (id === page.id ? change(read(id) as Uint8Array) : read(id));
  hashed.bytes = 0;
  return { nodes, tree, page, hashed };
}

test("nodes from a store with checksums are not hashed for the replica's own reads", () => {
  const { tree, hashed } = reopened();

  expect([...tree.entries()]).toHaveLength(KEYS.length);
  expect(keysThatDiffer(KEYS.map((key) => tree.get(key)))).toEqual([]);
  expect(hashed.bytes).toBe(0);
});

test.each([true, false])(
  "a wrong page with a sound checksum never leaves the replica (cached: %s)",
  (isCached) => {
    const { nodes, page } = reopened((bytes) => bytes.with(100, 255));

    if (isCached) nodes.loadPage(page);

    expect(() => nodes.peekVerified(page)).toThrow(DamagedStateError);
  },
);

test("a page of another length than its parent names is damage, whatever its checksum", () => {
  const { nodes, page } = reopened((bytes) => bytes.subarray(1));

  expect(() => nodes.loadPage(page)).toThrow(DamagedStateError);
});

test("the slabs of deleted entries are discarded, and the cache counts those that are left", () => {
  const discardMemory = vi.fn((slab: Uint8Array) => void slab.fill(0));
  const store = Object.assign(new MemoryNodes(), { discardMemory });
  const nodes = new HotNodes((bytes) => hash("sha256", bytes, "binary"), store, 2 ** 30);
  const tree = new StateTree(nodes);
  const keys = Array.from({ length: 3_000 }, (_, index) => Uint8Array.of(1, index % 256, index >> 8));
  const save = (): number => {
    new TreeHashing(tree.capture().root, nodes).advance(Number.POSITIVE_INFINITY);
    nodes.reuseEvicted();
    expect(nodes.memory.slabBytes).toBeLessThan(nodes.bytes + 2 ** 21);
    return nodes.memory.slabBytes;
  };
  for (const key of keys) tree.put(key, valueFor(key, 0));
  const full = save();

  const kept = keys.filter((key, index) => index % 20 === 0 || !tree.delete(key));

  expect(save()).toBeLessThan(full / 4);
  expect(discardMemory.mock.calls.length * 65_536).toBeGreaterThanOrEqual(0.75 * full);
  expect(kept.every((key) => Buffer.compare(tree.get(key) ?? key, valueFor(key, 0)) === 0)).toBe(true);
});

test("changed pages beyond 64 MiB take the room of cached ones", () => {
  const { nodes, tree } = largeTree();
  const value = new Uint8Array(2 ** 20);
  const missesOfLastKey = (): number => {
    const { misses } = nodes.usage;
    nodes.reuseEvicted();
    tree.get(KEYS.at(-1) as Uint8Array);
    return nodes.usage.misses - misses;
  };

  const misses = Array.from({ length: 65 }, (_, index) => {
    tree.put(Uint8Array.of(2, index), value);
    return missesOfLastKey();
  });

  expect([misses[62], misses[64]]).toEqual([0, 1]);
  expect(nodes.changedBytesMax).toBe(2 ** 26 + 100_000);
});
