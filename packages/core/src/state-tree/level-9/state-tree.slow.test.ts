import { hash } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { rulesOf } from "../../kernel/rules.ts";
import { DecodeError } from "../../wire/reader.ts";
import { DamagedStateError, HotNodes } from "../hot-nodes.ts";
import { type Branch, PAGE_BYTES_MAX } from "../node.ts";
import { MemoryNodes } from "../node-store.ts";
import { pagesOf, StateTree } from "../state-tree.ts";
import { TreeHashing } from "../tree-hashing.ts";
import { checkPage, entriesOf } from "./page-bytes.ts";

const RUNS = { numRuns: 50 };

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
/** A few keys whose paths begin alike, so that small trees are deep as well. */
const crowded = (bytes: Uint8Array): string => {
  const digest = digestOf(bytes);
  return (bytes[0] ?? 0) % 2 === 0 ? `\0\0\0${digest.slice(3)}` : digest;
};

/** Memory that holds next to nothing: whatever can be let go is. */
const cold = (hashing = digestOf, disk = new ModelDisk()): HotNodes => new HotNodes(hashing, disk, 1);

const trieIn = (nodes: HotNodes): StateTree => new StateTree(nodes, rulesOf({ featureLevel: 9 }));

const key = fc.uint8Array({ maxLength: 2 });
/** Sizes around what fits into a page. */
const value = fc
  .record({ length: fc.constantFrom(0, 1, 40, 1_300, 2_010, 4_020, 9_000), fill: fc.nat(255) })
  .map(({ length, fill }) => new Uint8Array(length).fill(fill));
const change = fc.record({ key, value: fc.option(value, { freq: 3 }) });
const history = fc.array(change, { maxLength: 80 });

const name = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

function play(
  tree: StateTree,
  twin: Map<string, Uint8Array>,
  steps: readonly { key: Uint8Array; value: Uint8Array | null }[],
): void {
  for (const step of steps) {
    const existed = twin.has(name(step.key));
    if (step.value === null) {
      expect(tree.delete(step.key)).toBe(existed);
      twin.delete(name(step.key));
    } else {
      expect(tree.put(step.key, step.value)).toBe(existed);
      twin.set(name(step.key), step.value);
    }
  }
}

function hashTree(tree: StateTree, nodes: HotNodes): { root: Branch; digest: string; written: number } {
  const { end } = nodes;
  const { root } = tree.capture();
  const hashing = new TreeHashing(root, nodes);
  while (!hashing.advance(1)) expect(hashing.done).toBe(false);
  return { root, digest: hashing.digest, written: nodes.end - end };
}

/** Long values are compared by their digests. */
const listOf = (entries: Iterable<readonly [string, Uint8Array]>): string[] =>
  [...entries].map(([hex, bytes]) => `${hex} ${digestOf(bytes)}`).sort();
const contentOf = (tree: StateTree): string[] =>
  listOf([...tree.entries()].map((entry) => [name(entry.key), entry.value] as const));

test("is a map", async () => {
  await fc.assert(
    fc.property(history, history, fc.constantFrom(digestOf, crowded), (first, more, hashing) => {
      const nodes = cold(hashing);
      const tree = trieIn(nodes);
      const twin = new Map<string, Uint8Array>();
      play(tree, twin, first);
      hashTree(tree, nodes);
      play(tree, twin, more);
      for (const step of [...first, ...more]) {
        const found = tree.get(step.key);
        const expected = twin.get(name(step.key));
        expect(found === undefined).toBe(expected === undefined);
        if (found !== undefined && expected !== undefined) expect(Buffer.compare(found, expected)).toBe(0);
      }
      expect(contentOf(tree)).toEqual(listOf(twin));
    }),
    RUNS,
  );
});

test("the tree's shape depends on its entries, and not on the order of changes", async () => {
  await fc.assert(
    fc.property(history, fc.constantFrom(digestOf, crowded), (steps, hashing) => {
      const nodes = cold(hashing);
      const others = cold(hashing);
      const tree = trieIn(nodes);
      const twin = new Map<string, Uint8Array>();
      play(tree, twin, steps.slice(0, 40));
      hashTree(tree, nodes);
      play(tree, twin, steps.slice(40));
      const again = trieIn(others);
      for (const [hex, bytes] of [...twin].reverse()) again.put(Buffer.from(hex, "hex"), bytes);
      expect(hashTree(again, others).digest).toBe(hashTree(tree, nodes).digest);
    }),
    RUNS,
  );
});

test("pages hold what fits, and two neighbours never what would fit into one", async () => {
  await fc.assert(
    fc.property(history, (steps) => {
      const nodes = cold(crowded);
      const tree = trieIn(nodes);
      play(tree, new Map(), steps);
      for (const page of pagesOf(nodes, tree.capture().root)) {
        const bytes = nodes.peek(page);
        expect(bytes.length <= PAGE_BYTES_MAX || [...entriesOf(bytes)].length === 1).toBe(true);
      }
    }),
    RUNS,
  );
});

test("an old root stays what it was", async () => {
  await fc.assert(
    fc.property(history, history, (steps, more) => {
      const nodes = cold();
      const tree = trieIn(nodes);
      const twin = new Map<string, Uint8Array>();
      play(tree, twin, steps);
      const { root } = tree.capture();
      const then = new Map(twin);
      play(tree, twin, more);
      const old = trieIn(nodes);
      old.adopt(root);
      expect(contentOf(old)).toEqual(listOf(then));
    }),
    RUNS,
  );
});

test("the entries whose keys begin with a byte are found without the others", async () => {
  await fc.assert(
    fc.property(history, (steps) => {
      const tree = trieIn(cold());
      const twin = new Map<string, Uint8Array>();
      play(tree, twin, steps);
      for (const first of [0, 4, 16, 255]) {
        const expected = [...twin].filter(([hex]) => Buffer.from(hex, "hex")[0] === first);
        const found = [...tree.part(first)].map((entry) => [name(entry.key), entry.value] as const);
        expect(listOf(found)).toEqual(listOf(expected));
      }
    }),
    RUNS,
  );
});

test("hashing costs what has changed: one entry of many thousands is one page and the way to it", () => {
  const nodes = cold();
  const tree = trieIn(nodes);
  for (let i = 0; i < 20_000; i += 1) tree.put(utf8(`account/${i}`), new Uint8Array(100).fill(i));
  expect(hashTree(tree, nodes).written).toBeGreaterThan(500);
  expect(hashTree(tree, nodes).written).toBe(0);
  tree.put(utf8("account/7"), new Uint8Array(100).fill(7)); // The same value.
  expect(hashTree(tree, nodes).written).toBe(0);
  tree.put(utf8("account/7"), new Uint8Array(100).fill(8));
  expect(hashTree(tree, nodes).written).toBeLessThan(6);
});

test("memory holds no more than it may, and the disk gives back the rest", () => {
  const disk = new ModelDisk();
  const nodes = new HotNodes(digestOf, disk, 200_000);
  const tree = trieIn(nodes);
  for (let i = 0; i < 10_000; i += 1) tree.put(utf8(`account/${i}`), new Uint8Array(100).fill(i));
  const { root } = hashTree(tree, nodes);
  expect(root.length).toBeGreaterThan(1_000_000);
  for (let i = 0; i < 10_000; i += 1) {
    expect(tree.get(utf8(`account/${i}`))?.[0]).toBe(i % 256);
    expect(nodes.bytes).toBeLessThanOrEqual(200_000);
  }
  const again = new HotNodes(digestOf, disk, 200_000);
  const loaded = trieIn(again);
  loaded.adopt(again.rootAt(root.id));
  expect(again.bytes).toBeLessThan(10_000);
  expect(contentOf(loaded)).toEqual(contentOf(tree));
  expect(hashTree(loaded, again).digest).toBe(root.digest);
});

test("a node that the disk lost, or gives back as something else, is found out, and nothing goes on after it", () => {
  const nodesOf = (spoil: (disk: ModelDisk) => void): (() => void) => {
    const disk = new ModelDisk();
    const nodes = cold(digestOf, disk);
    const tree = trieIn(nodes);
    for (let i = 0; i < 500; i += 1) tree.put(utf8(`account/${i}`), new Uint8Array(100).fill(i));
    hashTree(tree, nodes);
    expect(() => nodes.check()).not.toThrow();
    spoil(disk);
    expect(() => contentOf(tree)).toThrow(DamagedStateError);
    return () => nodes.check();
  };
  expect(nodesOf(({ nodes }) => nodes.clear())).toThrow(DamagedStateError);
  expect(
    nodesOf(({ nodes }) => {
      for (const [id, bytes] of nodes) nodes.set(id, bytes.with(-1, 255 - (bytes.at(-1) ?? 0)));
    }),
  ).toThrow(DamagedStateError);
  expect(
    nodesOf(({ nodes }) => {
      for (const [id, bytes] of nodes) if (bytes.length > 2_000) nodes.set(id, nodes.get(1) ?? bytes);
    }),
  ).toThrow(DamagedStateError);
});

test("pages in any second spelling are refused", () => {
  const nodes = cold();
  const tree = trieIn(nodes);
  tree.put(utf8("a"), utf8("1"));
  tree.put(utf8("b"), utf8("2"));
  const pages = [...pagesOf(nodes, tree.capture().root)].map((page) => nodes.peek(page));
  const [page = new Uint8Array(0)] = pages.filter(({ length }) => length > 1);
  expect(() => checkPage(page)).not.toThrow();
  for (const bad of [
    new Uint8Array(0),
    page.subarray(1),
    page.subarray(0, -1),
    Buffer.concat([page, page.subarray(1)]),
  ]) {
    expect(() => checkPage(bad)).toThrow(DecodeError);
  }
});

test("the digest of a state, which no release may change", () => {
  const nodes = cold();
  const tree = trieIn(nodes);
  for (let i = 0; i < 300; i += 1) tree.put(utf8(`key ${i}`), new Uint8Array(i).fill(i));
  expect(Buffer.from(hashTree(tree, nodes).digest, "latin1").toString("hex")).toMatchInlineSnapshot(
    `"0f3f530595ae15e44b83e1d380a3f82a1fa84ab029d9e72d303226c3380cd880"`,
  );
});

test.each<[string, (tree: StateTree) => Uint8Array | undefined, boolean]>([
  ["get", (tree) => tree.get(utf8("\x02z")), true],
  ["entries", (tree) => [...tree.entries()].at(-1)?.value, true],
  ["scan", (tree) => tree.viewOf(2).scan(new Uint8Array()).entries.at(-1)?.value, true],
  ["a brief get", (tree) => tree.get(utf8("\x02z"), true), false],
])("a value outlasts the moves within its page, unless it is brief: %s", (_, read, lasts) => {
  const tree = trieIn(cold());
  tree.put(utf8("\x02z"), utf8("kept"));
  for (const change of [() => tree.put(utf8("\x02a"), utf8("other")), () => tree.delete(utf8("\x02a"))]) {
    const view = read(tree);
    change();
    expect(tree.get(utf8("\x02z"), true)?.buffer === view?.buffer).toBe(!lasts);
    if (lasts) expect(view).toEqual(utf8("kept"));
  }
});

test("a checkpoint stays readable while later pages take the buffers of its pages", async () => {
  await fc.assert(
    fc.property(history, history, fc.constantFrom(1, 20_000, 1e6), (first, more, bytesMax) => {
      const nodes = new HotNodes(digestOf, new MemoryNodes(), bytesMax);
      const tree = trieIn(nodes);
      const older = trieIn(nodes);
      const twin = new Map<string, Uint8Array>();
      play(tree, twin, first);
      older.adopt(hashTree(tree, nodes).root);
      const saved = listOf(twin);
      play(tree, twin, more);
      expect([contentOf(older), contentOf(tree)]).toEqual([saved, listOf(twin)]);
    }),
    RUNS,
  );
});

test("a long value is copied once, however often its page is divided", () => {
  const tree = trieIn(cold(crowded));
  const copies = vi.spyOn(Uint8Array.prototype, "set");
  for (let i = 0; i < 100; i += 1) tree.put(Uint8Array.of(2, i % 50), new Uint8Array(10_000 * (1 + i)));
  const long = copies.mock.calls.filter(([source]) => source.length >= 10_000).length;
  copies.mockRestore();
  expect(long).toBe(100);
  expect(tree.bytesOf(2)).toBe([...tree.entries()].reduce((sum, each) => sum + 8 + each.value.length, 0));
});
