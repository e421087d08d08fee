// Seeded writes, checkpoints, crashes and transfers, compared with a sorted map.

import { hash as sha } from "node:crypto";
import { type Draw, drawsOf, TreeMachine } from "@destiny/testkit/state/tree-machine";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { indexLeft } from "../replica/checkpoints/transfer/left-nodes.ts";
import type { TreeCollecting } from "../replica/checkpoints/transfer/tree-collecting.ts";
import { FetchNodes } from "../wire/peers/state-transfer.ts";
import { decodeUtf8, encodeUtf8 } from "../wire/utf8.ts";
import { findDamage } from "./damage.ts";
import { DamagedStateError } from "./hot-nodes.ts";
import { type Branch, type Child, PAGE_BYTES_MAX } from "./node.ts";
import { keyOfText, textOfKey } from "./text-keys.ts";
import { numberOf } from "./totals.ts";

const hash = (bytes: Uint8Array): string => sha("sha256", bytes, "binary");
const keyOf = (text: string): Uint8Array => keyOfText(text).slice();
const padded = (number: number): string => String(number).padStart(6, "0");
type Write = readonly [key: string, value: string | null];

const LEVELS = [9, 10];

class Machine extends TreeMachine {
  write(writes: readonly Write[]): boolean[] {
    return writes.map(([key, value]) => {
      const { ordered } = this.tree;
      this.nodes.reuseEvicted();
      return value === null ? ordered.delete(keyOf(key)) : ordered.put(keyOf(key), encodeUtf8(value));
    });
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

function expectEqual({ tree }: Machine, model: ReadonlyMap<string, string>, draw: Draw): void {
  const { ordered } = tree;
  const header = tree.sortedEntries === undefined ? 6 : 5;
  const keys = [...model.keys()].sort();
  const read = (key: string) => ((value) => value && decodeUtf8(value))(ordered.get(keyOf(key)));
  expect([...keys, anyKey(draw)].filter((key) => read(key) !== model.get(key))).toEqual([]);
  expect(ordered.bytes).toBe(
    [...model].reduce((sum, [k, v]) => sum + header + keyOfText(k).length + v.length, 0),
  );
  for (let count = 0; count < 6; count += 1) {
    const [low = "", high = ""] = [anyKey(draw), keys[draw(keys.length)] ?? ""].sort();
    const inside = keys.filter((key) => low <= key && key < high);
    const range = { from: keyOf(low), to: keyOf(high), reverse: count % 2 === 0, limit: 1 + draw(100) };
    const expected = (range.reverse ? inside.toReversed() : inside).slice(0, range.limit);
    expect(ordered.keys(range).map((key) => textOfKey(key))).toEqual(expected);
    const total = ordered.total(range.from, range.to);
    const sum = inside.reduce((sum, key) => sum + Number(/^=(.*?);/.exec(model.get(key) ?? "")?.[1] ?? 0), 0);
    expect([total.count, numberOf(total.sums[0])]).toEqual([inside.length, sum]);
  }
}

const CASES = LEVELS.flatMap((level) => testSeeds([1]).map((seed) => [level, seed]));

test.each(CASES)(
  "equals a sorted map whatever the cache, checkpoints and crashes, level %i, seed %i",
  (level, seed) => {
    const draw = drawsOf(seed);
    const calm = new Machine(level);
    const troubled = new Machine(level, 20_000);
    const follower = new Machine(level, 200_000);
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
      troubled.checkpoint(rest.map((write) => () => troubled.write([write])));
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
  },
);

/** Four runs of rising keys, which grow in turn. */
function filled(level: number): Machine {
  const machine = new Machine(level);
  machine.write(Array.from({ length: 8_000 }, (_, at) => [`${at % 4}/${padded(at)}`, "=1;".padEnd(150)]));
  machine.checkpoint();
  machine.restart();
  return machine;
}

test.each(LEVELS)("rising keys fill their pages, and deletions give the pages back, level %i", (level) => {
  const machine = filled(level);
  const fill = ({ length, pages }: Branch): number => length / pages / PAGE_BYTES_MAX;
  expect(fill(machine.checkpoint())).toBeGreaterThan(0.88);
  const numbers = Array.from({ length: 8_000 }, (_, at) => at).filter((at) => at % 11 > 0);
  machine.write(numbers.map((at) => [`${at % 4}/${padded(at)}`, null]));
  expect(fill(machine.checkpoint())).toBeGreaterThan(0.4);
});

test.each(LEVELS)("a total reads two paths, and no other page, level %i", (level) => {
  const { tree, nodes } = filled(level);
  const { count, sums } = tree.ordered.total(keyOf("0/000100"), keyOf("3"));
  expect([count, numberOf(sums[0])]).toEqual([5_975, 5_975]);
  expect(nodes.bytes).toBeLessThan(40_000);
});

test.each(LEVELS)(
  "a transfer fetches only what differs, although positions have shifted, level %i",
  (level) => {
    const source = filled(level);
    const behind = filled(level);
    source.write(Array.from({ length: 20 }, (_, at) => [`!${padded(at)}`, "v".repeat(3_000)]));
    source.checkpoint();
    const { complete, written } = behind.fetch(source);
    expect([complete, written.length < 30]).toEqual([true, true]);
  },
);

test.each(LEVELS)(
  "a restarted transfer finds the branches that the first attempt has left, level %i",
  (level) => {
    const source = filled(level);
    const wiped = new Machine(level);
    const { written, root } = wiped.fetch(source);
    const { digest, id } = (wiped.nodes.peekChildren(root).at(-1) as Child).node;
    expect(indexLeft(wiped.disk, written, hash).get(digest as string)).toBe(id);
  },
);

test.each([
  { level: 9, page: [16, "\xf0\x00"], noChild: [8, "\xff"], belowPage: [20, "\xf0\x00\x00"] },
  { level: 10, page: [10, "\0\0"], noChild: [5, "\xf8"], belowPage: [15, "\0\0"] },
] as const)(
  "a request for a child that a branch lacks, or for too many bytes, gets no answer, level $level",
  (places) => {
    const source = filled(places.level);
    const ask = ([depth, path]: readonly [number, string], count: number) =>
      source.answer(new FetchNodes({ seq: 1, ticket: 1, places: Array(count).fill({ depth, path }) }));
    expect(ask(places.page, 2)?.pieces).toHaveLength(2);
    expect([ask(places.noChild, 1), ask(places.belowPage, 1), ask(places.page, 1_024)]).toEqual([
      null,
      null,
      null,
    ]);
  },
);

test.each([
  [9, 4],
  [9, 7],
  [10, 8],
  [10, 9],
])("at level %i, a read and the check of the disk find a damaged node with the tag %i", (level, tag) => {
  const machine = filled(level);
  const { disk, saved } = machine;
  const [id, bytes] = [...disk.nodes].findLast(([at, each]) => each[0] === tag && at !== saved?.id) as [
    number,
    Uint8Array,
  ];
  bytes[50] = ~(bytes[50] as number);
  expect([...findDamage(disk, (saved as Branch).id, { hash, seen: new Set() })]).toEqual([id]);
  const restarted = (): unknown => {
    machine.restart();
    return machine.tree.ordered.get(keyOf("3/007999"));
  };
  expect(restarted).toThrow(DamagedStateError);
});
