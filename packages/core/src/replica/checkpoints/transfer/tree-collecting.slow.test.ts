import { hash } from "node:crypto";
import { encodeFrame } from "@destiny/protocols/frames";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { rulesOf } from "../../../kernel/rules.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import type { Branch } from "../../../state-tree/node.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { pagesOf, StateTree } from "../../../state-tree/state-tree.ts";
import { TreeHashing } from "../../../state-tree/tree-hashing.ts";
import { Anchor } from "../../../wire/peers/anchor.ts";
import type { Message } from "../../../wire/peers/messages.ts";
import { CheckpointProof } from "../../../wire/peers/progress.ts";
import { FetchNodes, NODES_BYTES_MAX, StatePages } from "../../../wire/peers/state-transfer.ts";
import { type Task, TreeCollecting } from "./tree-collecting.ts";
import { TreeSnapshot } from "./tree-snapshot.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
/** Of all trees here, those of the source and ours. */
const nodes = new HotNodes(digestOf, new MemoryNodes(), 100_000);

function hashed(tree: StateTree): Branch {
  const { root } = tree.capture();
  new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
  return root;
}

/** Keys of all parts that a state can have. */
const key = (i: number): Uint8Array => utf8(`${String.fromCharCode(64 + (i % 16))} ${i}`);

function treeOf(count: number, length = 200): StateTree {
  const tree = new StateTree(nodes);
  for (let i = 0; i < count; i += 1) tree.put(key(i), new Uint8Array(length).fill(i));
  return tree;
}

function anchorOf(root: Branch, seq = 8): Anchor {
  const proof = new CheckpointProof({ seq, root: "r".repeat(32), aggregate: new Uint8Array(48) });
  return new Anchor({ proof, part: new Uint8Array(1), pageCount: 2, path: [root.digest as string] });
}

/** What a correct replica with this state answers; null if it refuses. */
function answer(root: Branch, request: Message, source = nodes): StatePages | null {
  const effects: Effect[] = [];
  const port = new Port({ push: (effect) => void effects.push(effect) }, ROOT);
  if (!new TreeSnapshot(root, source).answer(1, request as FetchNodes, port)) return null;
  const [effect] = effects;
  return effect?.type === "send" ? (effect.message as StatePages) : null;
}

/** Asks a correct replica for everything, and returns how many bytes came. */
function fetchAll(
  collecting: TreeCollecting,
  root: Branch,
  {
    most = Number.POSITIVE_INFINITY,
    first = [collecting.opening],
    source = nodes,
  }: { source?: HotNodes; most?: number; first?: Task[] } = {},
): number {
  const tasks = [...first];
  let bytes = 0;
  for (let task = tasks.shift(); task !== undefined && bytes < most; task = tasks.shift()) {
    const pages = answer(root, collecting.request(task, 1), source) as StatePages;
    const { culprit, next } = collecting.take(task, pages, 1);
    expect(culprit).toBeNull();
    expect(collecting.has(task)).toBe(true);
    for (const piece of pages.pieces) bytes += piece.length;
    tasks.push(...next);
  }
  return bytes;
}

const contentOf = (root: Branch): string[] => {
  const tree = new StateTree(nodes);
  tree.adopt(root);
  return [...tree.entries()].map(({ key, value }) => `${key} ${digestOf(value)}`).sort();
};

test("a whole tree comes from its root down, in requests of bounded size", () => {
  const root = hashed(treeOf(5_000));
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes, own: null, before: null });
  expect(collecting.progress).toEqual({ done: 0, of: 0 });
  fetchAll(collecting, root);
  expect(collecting.complete).toBe(true);
  expect(collecting.progress).toEqual({ done: root.pages, of: root.pages });
  expect(contentOf(collecting.root)).toEqual(contentOf(root));
  // What a checkpoint says that it has: a page that is not among these would be deleted.
  const numbers = new Set(collecting.numbers);
  expect([...pagesOf(nodes, collecting.root)].every(({ id }) => numbers.has(id))).toBe(true);
  expect(numbers.has(collecting.root.id)).toBe(true);
});

test("three changes among five thousand entries fetch only three pages and their paths", () => {
  const tree = treeOf(5_000);
  const own = hashed(tree);
  for (const i of [7, 77, 777]) tree.put(key(i), new Uint8Array(200).fill(i + 1));
  const root = hashed(tree);
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes, own, before: null });
  expect(fetchAll(collecting, root)).toBeLessThan(30_000);
  expect(collecting.progress).toEqual({ done: 3, of: 3 });
  expect(contentOf(collecting.root)).toEqual(contentOf(root));
  expect(collecting.numbers).toBeNull(); // It has nodes that did not come.
});

test("every place of a tree that has come has a node of its own, those without entries too", () => {
  // Only a trie has several empty pages.
  const rules = rulesOf({ featureLevel: 9 });
  const own = hashed(new StateTree(nodes, rules));
  const tree = new StateTree(nodes, rules);
  for (let i = 0; i < 500; i += 1) tree.put(utf8(`${i % 2 === 0 ? "A" : "G"} ${i}`), new Uint8Array(200));
  const root = hashed(tree);
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes, own, before: null });
  fetchAll(collecting, root);
  const ids = [...pagesOf(nodes, collecting.root)].map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
});

test("nodes that were fetched for an older state are reused for a newer one", () => {
  const tree = treeOf(12_000);
  const old = hashed(tree);
  const first = new TreeCollecting({ anchor: anchorOf(old), nodes, own: null, before: null });
  const half = fetchAll(first, old, { most: 600_000 });
  expect(first.complete).toBe(false);
  tree.put(key(7), new Uint8Array(200).fill(99));
  const root = hashed(tree);
  const second = new TreeCollecting({ anchor: anchorOf(root, 16), nodes, own: null, before: first });
  expect(fetchAll(second, root)).toBeLessThan(root.length * 1.1 - half + 50_000);
  expect(contentOf(second.root)).toEqual(contentOf(root));
});

test("a wrong node is its sender's fault, and nothing of it counts", () => {
  const root = hashed(treeOf(100));
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes, own: null, before: null });
  const { opening } = collecting;
  const good = answer(root, collecting.request(opening, 1)) as StatePages;
  const [bytes = new Uint8Array(0)] = good.pieces;
  const place = { seq: 8, ticket: 1 };
  const flipped = bytes.slice();
  flipped[9] = (flipped[9] ?? 0) ^ 1;
  for (const bad of [
    new StatePages({ ...place, pieces: [flipped] }),
    new StatePages({ ...place, pieces: [bytes.subarray(1)] }),
    new StatePages({ ...place, pieces: [] }),
    new StatePages({ ...place, pieces: [bytes, bytes] }),
  ]) {
    expect(collecting.take(opening, bad, 3)).toEqual({ culprit: 3, next: [] });
    expect(collecting.has(opening)).toBe(false);
  }
  const { next } = collecting.take(opening, good, 1);
  const [pages, ...others] = next as [Task];
  const honest = answer(root, collecting.request(pages, 2)) as StatePages;
  const wrong = honest.pieces.with(1, honest.pieces[0] as Uint8Array);
  const after = collecting.take(pages, new StatePages({ ...place, pieces: wrong }), 2);
  expect(after.culprit).toBe(2);
  expect(collecting.complete).toBe(false);
  fetchAll(collecting, root, { first: [pages, ...others, ...after.next] });
  expect(contentOf(collecting.root)).toEqual(contentOf(root));
});

test("the driver's digests of an answer replace the hashing, and no copy of the answer has them", () => {
  const root = hashed(treeOf(100));
  const ours = new HotNodes(() => expect.unreachable(), new MemoryNodes());
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes: ours, own: null, before: null });
  const pages = answer(root, collecting.request(collecting.opening, 1)) as StatePages;
  pages.pieceDigests = ["d".repeat(32)];
  expect(collecting.take(collecting.opening, pages, 3).culprit).toBe(3);
  pages.pieceDigests = pages.pieces.map(digestOf);
  expect(collecting.take(collecting.opening, pages, 1).culprit).toBeNull();
  expect(new StatePages(pages).pieceDigests).toBeUndefined();
});

test("a full answer is a frame of at most 1 MiB", () => {
  const root = hashed(treeOf(12_000));
  const ours = new HotNodes(digestOf, new MemoryNodes());
  const collecting = new TreeCollecting({
    anchor: anchorOf(root),
    nodes: ours,
    own: null,
    before: null,
  });
  const tasks = [collecting.opening];
  let longest = 0;
  for (const task of tasks) {
    const pages = answer(root, collecting.request(task, 1)) as StatePages;
    longest = Math.max(longest, encodeFrame(ROOT, pages).length);
    tasks.push(...collecting.take(task, pages, 1).next);
  }
  expect(longest).toBeGreaterThan(1_000_000);
  expect(longest).toBeLessThanOrEqual(1_048_576);
});

test("a request for unknown nodes or for too many gets nothing", () => {
  const root = hashed(treeOf(3_000, 1_000));
  const asking = (places: FetchNodes["places"]): StatePages | null =>
    answer(root, new FetchNodes({ seq: 8, ticket: 1, places }));
  expect(asking([{ depth: 0, path: "" }])?.pieces).toHaveLength(1);
  expect(asking([{ depth: 1, path: "\0" }])).toBeNull();
  expect(asking([{ depth: 250, path: "\0".repeat(32) }])).toBeNull();
  const collecting = new TreeCollecting({
    anchor: anchorOf(root),
    nodes,
    own: null,
    before: null,
  });
  const { next } = collecting.take(
    collecting.opening,
    answer(root, collecting.request(collecting.opening, 1)) as StatePages,
    1,
  );
  const branches = next.flatMap((task) => (collecting.request(task, 1) as FetchNodes).places);
  const many = Array.from(
    { length: 1_024 },
    (_, i) => branches[i % branches.length] as FetchNodes["places"][0],
  );
  const bytes = asking(many)?.pieces.reduce((sum, piece) => sum + piece.length, 0) ?? 0;
  expect(bytes).toBeLessThanOrEqual(NODES_BYTES_MAX);
});

test("neither side holds what is transferred, and the source names each node to its disk before it reads it", () => {
  const disk = new MemoryNodes();
  const writer = new HotNodes(digestOf, disk);
  const tree = new StateTree(writer);
  for (let i = 0; i < 3_000; i += 1) tree.put(key(i), new Uint8Array(500));
  const { root: written } = tree.capture();
  new TreeHashing(written, writer).advance(Number.POSITIVE_INFINITY);

  let named = [written.id];
  const unnamed: number[] = [];
  const source = new HotNodes(digestOf, {
    end: writer.end,
    left: [],
    isBehind: false,
    write: () => expect.unreachable(),
    prefetch: (ids) => {
      named = [...ids];
    },
    read: (id) => {
      if (!named.includes(id)) unnamed.push(id);
      return disk.read(id);
    },
  });
  const root = source.rootAt(written.id);
  const held = source.bytes;
  const ours = new HotNodes(digestOf, new MemoryNodes());
  const collecting = new TreeCollecting({ anchor: anchorOf(root), nodes: ours, own: null, before: null });
  expect(fetchAll(collecting, root, { source })).toBeGreaterThan(1_500_000);
  expect(collecting.complete).toBe(true);
  expect([unnamed, source.bytes, ours.bytes]).toEqual([[], held, 0]);
});
