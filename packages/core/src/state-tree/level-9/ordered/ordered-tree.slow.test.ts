// Seeded writes, checkpoints, crashes and transfers, compared with a sorted map.

import { hash as sha } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { savedTransfer } from "../../../replica/checkpoints/forms/tree-form.ts";
import { indexLeft } from "../../../replica/checkpoints/transfer/left-nodes.ts";
import { TreeCollecting } from "../../../replica/checkpoints/transfer/tree-collecting.ts";
import { TreeSnapshot } from "../../../replica/checkpoints/transfer/tree-snapshot.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { FetchNodes, StatePages } from "../../../wire/peers/state-transfer.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { findDamage } from "../../damage.ts";
import { DamagedStateError, HotNodes } from "../../hot-nodes.ts";
import type { Branch } from "../../node.ts";
import { Sealing } from "../../sealing.ts";
import { StateTree } from "../../state-tree.ts";
import { keyOfText, textOfKey } from "../../text-keys.ts";
import { numberOf } from "../../totals.ts";
import { PAGE_BYTES_MAX } from "../page-fit.ts";
import { orderedProofOf, verifyOrderedProof } from "../proof.ts";

const hash = (bytes: Uint8Array): string => sha("sha256", bytes, "binary");
const keyOf = (text: string): Uint8Array => keyOfText(text).slice();
const padded = (number: number): string => String(number).padStart(6, "0");
type Write = readonly [key: string, value: string | null];
type Draw = (below: number) => number;

function drawsOf(seed: number): Draw {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** A tree on a disk that keeps only the last checkpoint. */
class Machine {
  readonly disk = new ModelDisk();
  nodes!: HotNodes;
  tree!: StateTree;
  saved: Branch | null = null;
  readonly #cacheBytes: number | undefined;

  constructor(cacheBytes?: number) {
    this.#cacheBytes = cacheBytes;
    this.restart();
  }

  restart(rootId = this.saved?.id): void {
    this.nodes = new HotNodes(hash, this.disk, this.#cacheBytes);
    this.tree = new StateTree(this.nodes);
    this.saved = rootId === undefined ? null : this.nodes.rootAt(rootId);
    if (this.saved !== null) this.tree.adopt(this.saved);
  }

  write(writes: readonly Write[]): boolean[] {
    return writes.map(([key, value]) => {
      const { ordered } = this.tree;
      this.nodes.reuseEvicted();
      return value === null ? ordered.delete(keyOf(key)) : ordered.put(keyOf(key), encodeUtf8(value));
    });
  }

  /** `meanwhile` is written while the checkpoint is being sealed. */
  checkpoint(meanwhile: readonly Write[] = []): Branch {
    const { root, replaced } = this.tree.capture();
    const sealing = new Sealing(root, this.nodes);
    for (const write of meanwhile) sealing.advance(this.write([write]).length);
    sealing.advance(Number.POSITIVE_INFINITY);
    const dropped = replaced.map((node) => (typeof node === "number" ? node : node.id));
    this.disk.save(1, { nodes: { end: this.nodes.end, dropped } });
    this.saved = root;
    return root;
  }

  answer(request: FetchNodes): StatePages | null {
    const effects: Effect[] = [];
    const port = new Port({ push: (effect) => void effects.push(effect) }, ROOT);
    new TreeSnapshot(this.saved as Branch, this.nodes).answer(1, request, port);
    return effects[0]?.type === "send" ? (effects[0].message as StatePages) : null;
  }

  /** Fetches a peer's checkpoint with at most this many requests. Each answer first comes with a wrong byte. */
  fetch(peer: Machine, before: TreeCollecting | null = null, requests = 1e6): TreeCollecting {
    const anchor = { seq: 1, path: [peer.saved?.digest] } as unknown as Anchor;
    const collecting = new TreeCollecting({ anchor, nodes: this.nodes, own: this.saved, before });
    const tasks = [collecting.opening];
    for (let count = 0, task = tasks.pop(); task && count < requests; count += 1, task = tasks.pop()) {
      const answer = peer.answer(collecting.request(task, 1) as FetchNodes) as StatePages;
      const pieces = answer.pieces.map((piece) => piece.with(-1, ~(piece.at(-1) as number)));
      expect(collecting.take(task, new StatePages({ seq: 1, ticket: 1, pieces }), 1).culprit).toBe(1);
      tasks.push(...(collecting.take(task, answer, 1).next as typeof tasks));
    }
    return collecting;
  }

  install(collected: TreeCollecting): void {
    this.disk.save(1, savedTransfer(new Uint8Array(1), collected, this.saved, this.nodes));
    this.restart(collected.root.id);
  }

  expectExactlyItsNodes(): void {
    const seen = new Set<number>();
    expect([...findDamage(this.disk, (this.saved as Branch).id, { hash, seen })]).toEqual([]);
    expect(this.disk.nodes.size).toBe(seen.size);
  }
}

const STEMS = ["", "a", "a\0", "é", "\u{1f600}", "\uffff", "long".repeat(300)];
const anyKey = (draw: Draw): string => `${STEMS[draw(STEMS.length)]}${draw(2_000)}`;

function anyWrites(draw: Draw, keys: readonly string[], round: number): Write[] {
  const value = () =>
    `${draw(3) ? `=${(draw(99) - 49) / 4};` : ""}${"v".repeat(draw(draw(40) ? 400 : 20_000))}`;
  if (round === 9) return keys.map((key) => [key, null]);
  if (round % 4 === 3)
    return keys
      .slice(draw(keys.length))
      .slice(0, 900)
      .map((key) => [key, null]);
  return Array.from({ length: 700 }, (_, at): Write => {
    const known = keys[draw(keys.length)] ?? "";
    if (round % 4 === 2) return [known, draw(2) ? value() : null];
    return [at % 3 ? anyKey(draw) : `rising${padded(700 * round + at)}`, value()];
  });
}

function expectEqual({ tree: { ordered } }: Machine, model: ReadonlyMap<string, string>, draw: Draw): void {
  const keys = [...model.keys()].sort();
  const read = (key: string) => ((value) => value && decodeUtf8(value))(ordered.get(keyOf(key)));
  expect([...keys, anyKey(draw)].filter((key) => read(key) !== model.get(key))).toEqual([]);
  expect(ordered.bytes).toBe([...model].reduce((sum, [k, v]) => sum + 6 + keyOfText(k).length + v.length, 0));
  for (let count = 0; count < 6; count += 1) {
    const [low = "", high = ""] = [anyKey(draw), keys[draw(keys.length)] ?? ""].sort();
    const inside = keys.filter((key) => low <= key && key < high);
    const range = { from: keyOf(low), to: keyOf(high), reverse: count % 2 === 0, limit: 1 + draw(100) };
    const expected = (range.reverse ? inside.toReversed() : inside).slice(0, range.limit);
    expect(ordered.keys(range).map(textOfKey)).toEqual(expected);
    const total = ordered.total(range.from, range.to);
    const sum = inside.reduce((sum, key) => sum + Number(/^=(.*?);/.exec(model.get(key) ?? "")?.[1] ?? 0), 0);
    expect([total.count, numberOf(total.sums[0])]).toEqual([inside.length, sum]);
  }
}

const SEEDS = testSeeds([1]);

test.each(SEEDS)("equals a sorted map whatever the cache, checkpoints and crashes, seed %i", (seed) => {
  const draw = drawsOf(seed);
  const calm = new Machine();
  const troubled = new Machine(20_000);
  const follower = new Machine(200_000);
  const model = new Map<string, string>();
  let unfinished: TreeCollecting | null = null;
  for (let round = 0; round < 13; round += 1) {
    const writes = anyWrites(draw, [...model.keys()].sort(), round);
    const existed = writes.map(([key, value]) => {
      const had = model.delete(key);
      if (value !== null) model.set(key, value);
      return had;
    });
    for (const { tree } of [calm, troubled]) tree.put(Uint8Array.of(14 - round), new Uint8Array(900));
    expect(calm.write(writes)).toEqual(existed);

    const rest = writes.splice(draw(writes.length));
    troubled.write(writes);
    troubled.checkpoint(rest);
    if (draw(2) === 0) {
      troubled.restart();
      troubled.write(rest);
    }
    expectEqual(troubled, model, draw);
    expect(troubled.checkpoint().digest).toBe(calm.checkpoint().digest);
    troubled.expectExactlyItsNodes();

    unfinished = follower.fetch(troubled, unfinished, round % 3 === 1 ? 2 + draw(3) : undefined);
    if (!unfinished.complete) continue;
    follower.install(unfinished);
    unfinished = null;
    follower.expectExactlyItsNodes();
    expectEqual(follower, model, draw);
  }
});

/** Four runs of rising keys, which grow in turn. */
function filled(): Machine {
  const machine = new Machine();
  machine.write(Array.from({ length: 8_000 }, (_, at) => [`${at % 4}/${padded(at)}`, "=1;".padEnd(150)]));
  machine.checkpoint();
  machine.restart();
  return machine;
}

test("rising keys fill their pages, and deletions give the pages back", () => {
  const machine = filled();
  const fill = ({ length, pages }: Branch): number => length / pages / PAGE_BYTES_MAX;
  expect(fill(machine.checkpoint())).toBeGreaterThan(0.88);
  const numbers = Array.from({ length: 8_000 }, (_, at) => at).filter((at) => at % 11 > 0);
  machine.write(numbers.map((at) => [`${at % 4}/${padded(at)}`, null]));
  expect(fill(machine.checkpoint())).toBeGreaterThan(0.4);
});

test("a total reads two paths, and no other page", () => {
  const { tree, nodes } = filled();
  const { count, sums } = tree.ordered.total(keyOf("0/000100"), keyOf("3"));
  expect([count, numberOf(sums[0])]).toEqual([5_975, 5_975]);
  expect(nodes.bytes).toBeLessThan(40_000);
});

test("a transfer fetches only what differs, although positions have shifted", () => {
  const source = filled();
  const behind = filled();
  source.write(Array.from({ length: 20 }, (_, at) => [`!${padded(at)}`, "v".repeat(3_000)]));
  source.checkpoint();
  const { complete, written } = behind.fetch(source);
  expect([complete, written.length < 30]).toEqual([true, true]);
});

test("a restarted transfer finds the branches that the first attempt has left", () => {
  const source = filled();
  const wiped = new Machine();
  const { written, root } = wiped.fetch(source);
  const { digest, id } = wiped.nodes.cellsOf(root).at(-1) as Branch;
  expect(indexLeft(wiped.disk, written, hash).get(digest as string)).toBe(id);
});

test("a request for a child that a branch lacks, or for too many bytes, gets no answer", () => {
  const source = filled();
  const ask = (depth: number, path: string, count: number) =>
    source.answer(new FetchNodes({ seq: 1, ticket: 1, places: Array(count).fill({ depth, path }) }));
  expect(ask(16, "\xf0\x00", 2)?.pieces).toHaveLength(2);
  expect([ask(8, "\xff", 1), ask(20, "\xf0\x00\x00", 1), ask(16, "\xf0\x00", 1_024)]).toEqual([
    null,
    null,
    null,
  ]);
});

test.each([4, 7])("a damaged node with the tag %i is found by a read and by the check of the disk", (tag) => {
  const { disk, tree, saved } = filled();
  const [id, bytes] = [...disk.nodes].findLast(([, each]) => each[0] === tag) as [number, Uint8Array];
  bytes[50] = ~(bytes[50] as number);
  expect([...findDamage(disk, (saved as Branch).id, { hash, seen: new Set() })]).toEqual([id]);
  expect(() => tree.ordered.get(keyOf("3/007999"))).toThrow(DamagedStateError);
});

test("a proof shows a value or its absence, and no other path passes for it", () => {
  const { nodes, saved } = filled();
  const pathTo = (key: string) => orderedProofOf(nodes, saved as Branch, keyOf(key));
  const open = (path: Uint8Array[], key: string) =>
    verifyOrderedProof(path, keyOf(key), { top: nodes.peek(saved as Branch), hash });
  expect(open(pathTo("1/000001"), "1/000001")).toHaveLength(150);
  expect(open(pathTo("1/000002"), "1/000002")).toBeUndefined();
  for (const path of [[], pathTo("2"), pathTo("1/000001").slice(0, -1)])
    expect(() => open(path, "1/000001")).toThrow("a proof of another ordered tree");
});
