import { hash } from "node:crypto";
import { TreeMachine } from "@destiny/testkit/state/tree-machine";
import { seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test, vi } from "vitest";
import { present } from "../../kernel/invariant.ts";
import { Random } from "../../kernel/random.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { OrderedEntries } from "../entries.ts";
import { HOT_BYTES_MAX, HotNodes } from "../hot-nodes.ts";
import { Branch, type Node } from "../node.ts";
import { MemoryNodes } from "../node-store.ts";
import { prove, verifyProof } from "../proof.ts";
import { StateTree } from "../state-tree.ts";
import { encodeAmounts, numberOf } from "../totals.ts";
import { ORDERED_PART } from "../tree-content.ts";
import { TreeHashing } from "../tree-hashing.ts";
import { STEP_COSTS } from "./moving-tree.ts";

const SCANNED_PART = 4;
const PARTS = [1, SCANNED_PART, SCANNED_PART, 11, ORDERED_PART, ORDERED_PART];
const KEYS_PER_PART = 900;
const LENGTHS = [0, 10, 10, 100, 100, 300, 1_500, 5_000];

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const bytesOf = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** A tree with a store of its own. */
class Holder {
  tree: StateTree;
  nodes: HotNodes;
  /** The ids that captures have reported as replaced. */
  readonly dropped = new Set<number>();
  readonly store = new MemoryNodes();
  readonly #cacheBytes: number;

  constructor(cacheBytes: number) {
    this.#cacheBytes = cacheBytes;
    this.nodes = new HotNodes(digestOf, this.store, cacheBytes);
    this.tree = new StateTree(this.nodes, rulesOf({ featureLevel: 9 }));
  }

  hashTree(): Branch {
    const { root, replaced } = this.tree.capture();
    new TreeHashing(root, this.nodes).advance(Number.POSITIVE_INFINITY);
    for (const node of replaced) this.dropped.add(typeof node === "number" ? node : node.id);
    return root;
  }

  /** Continues at level 10, with nothing in memory. */
  restart(): void {
    const { id } = this.hashTree();
    this.nodes = new HotNodes(digestOf, Object.assign(this.store, { end: this.nodes.end }), this.#cacheBytes);
    this.tree = new StateTree(this.nodes, rulesOf({ featureLevel: 10 }));
    this.tree.adopt(this.nodes.rootAt(id));
  }
}

/** A name is a key as a text, with the byte of its part. */
function placeOf(
  tree: StateTree,
  name: string,
): [Pick<OrderedEntries, "get" | "put" | "delete">, Uint8Array] {
  const key = bytesOf(name);
  return key[0] === ORDERED_PART ? [tree.ordered, key.subarray(1)] : [tree, key];
}

function readFrom(tree: StateTree, name: string): string | undefined {
  const [map, key] = placeOf(tree, name);
  const value = map.get(key);
  return value && textOf(value);
}

function writeTo(tree: StateTree, name: string, value: string | undefined): boolean {
  const [map, key] = placeOf(tree, name);
  return value === undefined ? map.delete(key) : map.put(key, bytesOf(value));
}

function drawName(random: Random, part = PARTS[random.below(PARTS.length)] as number): string {
  return `${String.fromCharCode(part)}${random.below(KEYS_PER_PART).toString(7)}`;
}

function drawValue(random: Random): string {
  return encodeAmounts([random.below(100)]) + "x".repeat(LENGTHS[random.below(LENGTHS.length)] as number);
}

function compareRange({ tree }: Holder, model: ReadonlyMap<string, string>, random: Random): void {
  const [from = "", to = ""] = [0, 1].map(() => drawName(random, ORDERED_PART)).sort();
  const inside = [...model.keys()].filter((name) => name >= from && name < to).sort();
  const bounds = { from: bytesOf(from.slice(1)), to: bytesOf(to.slice(1)) };
  const { count, sums } = tree.ordered.total(bounds.from, bounds.to);
  const sum = inside.reduce((all, name) => all + Number.parseInt(model.get(name)?.slice(1) ?? "", 10), 0);
  expect([count, numberOf(sums[0])]).toEqual([inside.length, sum]);
  const [reverse, limit] = [random.chance(0.5), 1 + random.below(60)];
  const expected = (reverse ? inside.toReversed() : inside).slice(0, limit).map((name) => name.slice(1));
  expect(tree.ordered.keys({ ...bounds, reverse, limit }).map(textOf)).toEqual(expected);
}

function idsBelow(nodes: HotNodes, node: Node): number[] {
  const children = node instanceof Branch ? nodes.peekChildren(node) : [];
  return [node.id, ...children.flatMap((child) => idsBelow(nodes, child.node))];
}

test.for(seedsFrom(1, 2))(
  "is a sorted map whose digest depends on no cache, capture or restart (seed %i)",
  (seed) => {
    const random = new Random(seed);
    const model = new Map<string, string>();
    const steady = new Holder(HOT_BYTES_MAX);
    const shaken = new Holder(1);
    const write = (name: string, value: string | undefined): void => {
      for (const each of [steady, shaken]) expect(writeTo(each.tree, name, value)).toBe(model.has(name));
      if (value === undefined) model.delete(name);
      else model.set(name, value);
    };
    for (let count = 0; count < 3_000; count += 1) write(drawName(random), drawValue(random));

    // A scan begins at level 9, and must find each key that is never deleted.
    const unscanned = new Set(model.keys().filter((name) => name.charCodeAt(0) === SCANNED_PART));
    let position: Uint8Array | null = new Uint8Array(0);
    const scan = (): void => {
      if (position === null) return;
      const { entries, next } = shaken.tree.viewOf(SCANNED_PART).scan(position);
      for (const { key } of entries) unscanned.delete(String.fromCharCode(SCANNED_PART) + textOf(key));
      position = next;
    };
    scan();
    for (const each of [steady, shaken]) each.restart();

    let steps = 0;
    for (let isLast = false; !isLast; steps += 1) {
      isLast = steady.tree.move === undefined;
      expect(steady.tree.sortedEntries !== undefined).toBe(isLast);
      for (let count = 0; count < 60; count += 1) {
        const name = drawName(random);
        const value = random.chance(0.3) ? undefined : drawValue(random);
        write(name, value);
        if (value === undefined) unscanned.delete(name);
        const other = drawName(random);
        expect(readFrom(shaken.tree, other)).toBe(model.get(other));
        writeTo(shaken.tree, other, model.get(other));
        if (random.chance(0.1)) compareRange(shaken, model, random);
        if (random.chance(seed % 2 === 0 ? 0.1 : 0.9)) scan();
        if (random.chance(0.05)) shaken.hashTree();
        if (random.chance(0.05)) shaken.restart();
        shaken.nodes.reuseEvicted();
      }
      const listed = [...shaken.tree.part(SCANNED_PART)].map(({ key, value }) => [
        textOf(key),
        textOf(value),
      ]);
      expect(listed.sort()).toEqual(
        [...model].filter(([name]) => name.charCodeAt(0) === SCANNED_PART).sort(),
      );
      for (const each of [steady, shaken]) each.tree.move?.step();
      expect(shaken.tree.move?.progress).toEqual(steady.tree.move?.progress);
      if (isLast || random.chance(0.5)) expect(shaken.hashTree().digest).toBe(steady.hashTree().digest);
    }
    expect(steps).toBeGreaterThan(5);
    while (position !== null) scan();
    expect([...unscanned]).toEqual([]);
    expect([...shaken.tree.entries()].map(({ key, value }) => [textOf(key), textOf(value)])).toEqual(
      [...model].sort(([a], [b]) => (a < b ? -1 : 1)),
    );

    // Every node that was ever saved is either in the new tree or has been dropped.
    for (const each of [steady, shaken]) {
      const kept = idsBelow(each.nodes, each.hashTree());
      const all = Array.from({ length: each.nodes.end - 1 }, (_, index) => index + 1);
      expect(kept.sort((a, b) => a - b)).toEqual(all.filter((id) => !each.dropped.has(id)));
    }
  },
);

test("each checkpoint of the move can be fetched over any earlier one, and proves its entries", () => {
  const random = new Random(1);
  const model = new Map<string, string>();
  const old = new TreeMachine(9);
  const write = ({ tree }: TreeMachine, name: string): void => {
    model.set(name, drawValue(random));
    writeTo(tree, name, model.get(name));
  };
  for (let count = 0; count < 1_500; count += 1) write(old, drawName(random));
  old.checkpoint();
  const [source, follower, sleeper] = [0, 1, 2].map(() => {
    const machine = new TreeMachine(10);
    machine.install(machine.fetch(old));
    return machine;
  }) as [TreeMachine, TreeMachine, TreeMachine];
  const catchUp = (machine: TreeMachine): void => {
    machine.install(machine.fetch(source));
    machine.expectExactlyItsNodes();
    expect(machine.tree.move?.progress).toEqual(source.tree.move?.progress);
  };
  while (source.tree.move !== undefined) {
    for (let count = 0; count < 20; count += 1) write(source, drawName(random));
    source.tree.move.step();
    const root = source.checkpoint();
    source.expectExactlyItsNodes();
    catchUp(follower);
    const names = Array.from({ length: 20 }, () => drawName(random));
    const keys = names.map(bytesOf);
    const { proof } = prove(follower.nodes, follower.saved as Branch, keys);
    const values = verifyProof(proof, keys, { root: root.digest as string, hash: digestOf });
    expect(values.map((value) => value && textOf(value))).toEqual(names.map((name) => model.get(name)));
  }
  catchUp(sleeper);
});

test.for([SCANNED_PART, ORDERED_PART])(
  "each step of part %i is bounded, and passes nothing that has moved",
  (part) => {
    const holder = new Holder(HOT_BYTES_MAX);
    const entryCost = part === ORDERED_PART ? STEP_COSTS.orderedEntry : STEP_COSTS.hashedEntry;
    const perStep = Math.ceil(STEP_COSTS.max / (entryCost + 100));
    for (let number = 0; number < 12 * perStep; number += 1)
      writeTo(holder.tree, `${String.fromCharCode(part)}${number}`, "x".repeat(100));
    const reads: number[] = [];
    for (holder.restart(); holder.tree.move !== undefined; holder.restart()) {
      const { tree } = holder;
      const move = present(tree.move, "a move");
      const [size, { remainingBytes }] = [tree.bytesOf(part), move.progress];
      const read = vi.spyOn(holder.store, "read");
      move.step();
      reads.push(read.mock.calls.length);
      read.mockRestore();
      expect(remainingBytes - (tree.move?.progress.remainingBytes ?? 0)).toBeLessThan(120 * perStep);
      expect(tree.bytesOf(part)).toBeLessThan(size);
    }
    expect(reads.length).toBeGreaterThanOrEqual(12);
    // Hashed entries also read the pages of the new tree, which grows.
    expect(Math.max(...reads)).toBeLessThan(part === ORDERED_PART ? 1.5 * (reads[0] ?? 0) : perStep);
  },
);
