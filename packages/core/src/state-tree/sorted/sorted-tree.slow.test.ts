// Seeded writes through positions, checkpoints, crashes and transfers, compared with a plain sorted map.
import { type Draw, drawsOf, TreeMachine } from "@destiny/testkit/state/tree-machine";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { Branch, type Node } from "../node.ts";
import { checkPage } from "../node-formats.ts";
import type { EntryBytes, Position, SortedEntries } from "../sorted-entries.ts";
import { pagesOf } from "../state-tree.ts";
import { addTo, amountsIn, NO_SUMS } from "../totals.ts";
import { ENTRY_BYTES, KEY_BYTES_MAX } from "./sorted-page.ts";

/** Keys and values are texts with one character for each byte. A value of null deletes. */
type Write = readonly [key: string, value: string | null];
type Model = Map<string, string>;

const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
const sortedOf = ({ tree }: TreeMachine): SortedEntries => tree.sortedEntries as SortedEntries;
const find = (sorted: SortedEntries, key: string): Position =>
  sorted.find(bytesOf(`<${key}>`), 1, 1 + key.length);
const keyAt = (at: Position | null) =>
  at === null ? undefined : textOf(at.bytes.subarray(at.keyStart, at.valueStart));

function entryOf([key, value]: Write): EntryBytes {
  const bytes = bytesOf(`<${key}${value ?? ""}>`);
  return { bytes, keyStart: 1, valueStart: 1 + key.length, end: bytes.length - 1 };
}

/** Searches all keys before it writes any, as a command does. */
function writeAtPositions(machine: TreeMachine, writes: readonly Write[]): void {
  const sorted = sortedOf(machine);
  const positions = writes.map(([key]) => find(sorted, key));
  for (const [at, write] of writes.entries())
    sorted[write[1] === null ? "delete" : "put"](entryOf(write), positions[at] as Position);
  machine.nodes.reuseEvicted();
}

function writeByKeys({ tree }: TreeMachine, writes: readonly Write[]): void {
  for (const [key, value] of writes)
    if (value === null) tree.delete(bytesOf(key));
    else tree.put(bytesOf(key), bytesOf(value));
}

const PARTS = [1, 4, 15];
const AMOUNTS = [0, 1, -7, 0.1, -12.34, 0.1 + 0.2, 1e-7, -3e-25, 2 ** 53 - 1, 1 - 2 ** 53, 123_456_789_012.5];

function anyKey(draw: Draw, stems: readonly string[]): string {
  return `${String.fromCharCode(PARTS[draw(PARTS.length)] as number)}${stems[draw(stems.length)]}${draw(900)}`;
}

/** Each value has a mark that no other has. */
function anyValue(draw: Draw): string {
  if (draw(20) === 0) return "";
  const amounts = Array.from({ length: draw(draw(30) === 0 ? 17 : 3) }, () => AMOUNTS[draw(AMOUNTS.length)]);
  const length = draw(60) === 0 ? draw(80_000) : draw(draw(9) === 0 ? 4_200 : 200);
  return `${amounts.length > 0 ? `=${amounts.join()};` : ""}[${draw(2 ** 31)}]`.padEnd(length, "v");
}

/** The state grows, changes, loses runs of keys and, once, all. */
function anyWrites(draw: Draw, model: Model, round: number, stems: readonly string[]): Write[] {
  const keys = [...model.keys()].sort();
  if (round === 7) return keys.map((key): Write => [key, null]).sort(() => draw(3) - 1);
  if (round % 3 === 2)
    return keys
      .slice(draw(keys.length >> 1))
      .slice(0, 500)
      .map((key) => [key, null]);
  return Array.from({ length: 700 }, (): Write => {
    const known = keys[draw(keys.length)];
    if (known === undefined || draw(4) > 0)
      return [anyKey(draw, stems), draw(30) > 0 ? anyValue(draw) : null];
    return [known, [null, model.get(known) as string, anyValue(draw)][draw(3)] ?? null];
  });
}

function commandsOf(draw: Draw, writes: readonly Write[]): Write[][] {
  const rest = [...writes];
  const commands: Write[][] = [];
  while (rest.length > 0) commands.push(rest.splice(0, 1 + draw(40)));
  return commands;
}

function expectRange(machine: TreeMachine, model: Model, [from, to]: readonly [string, string]): void {
  const keys = [...model.keys()].sort();
  const sorted = sortedOf(machine);
  const total = { count: 0, sums: NO_SUMS };
  for (const key of keys.filter((each) => from <= each && each < to))
    addTo(total, 1, key[0] === "\x0f" ? amountsIn(bytesOf(model.get(key) as string)) : NO_SUMS);
  expect(sorted.total(bytesOf(from), bytesOf(to), true)).toEqual(total);
  expect(keyAt(sorted.step(find(sorted, from), false))).toBe(keys.find((key) => key > from));
  expect(keyAt(sorted.step(find(sorted, to), true))).toBe(keys.findLast((key) => key < to));
}

function expectEqual(machine: TreeMachine, model: Model): void {
  const { tree } = machine;
  const sorted = sortedOf(machine);
  const keys = [...model.keys()].sort();
  let at = find(sorted, "\xff");
  const wrong = keys.toReversed().filter((key) => {
    at = sorted.step(at, true) as Position;
    return textOf(at.bytes.subarray(at.keyStart, at.end)) !== key + model.get(key) || keyAt(at) !== key;
  });
  expect([wrong, sorted.step(at, true)]).toEqual([[], null]);
  for (const part of PARTS) {
    const own = keys.filter((key) => key.charCodeAt(0) === part);
    const size = own.reduce(
      (sum, key) => sum + ENTRY_BYTES + key.length + (model.get(key) as string).length,
      0,
    );
    expect(tree.bytesOf(part)).toBe(size);
    expect([...tree.part(part)].map(({ key }) => textOf(key)).join()).toBe(own.join());
  }
}

/** Checks each node, and returns the height. */
function heightOf(machine: TreeMachine, node: Node, isRoot = false): number {
  if (!(node instanceof Branch)) return 0;
  const children = machine.nodes.peekChildren(node);
  const heights = new Set(children.map((child) => heightOf(machine, child.node)));
  const [below = 0] = heights;
  expect([heights.size, children.length >= (isRoot && below === 0 ? 1 : 2)]).toEqual([1, true]);
  return below + 1;
}

/** A page has no byte of a value that was replaced or deleted. */
function expectOnlyLiveBytes(machine: TreeMachine, model: Model): void {
  const marksIn = (text: string): string[] => text.match(/\[\d{5,}\]/g) ?? [];
  const pages = [...pagesOf(machine.nodes, machine.saved as Branch)].map((page) => machine.nodes.peek(page));
  for (const page of pages) checkPage(page);
  expect(pages.map(textOf).flatMap(marksIn).sort()).toEqual([...model.values()].flatMap(marksIn).sort());
}

const STEMS = {
  short: ["", "a", "a\0", "ab", "\xff"],
  long: ["", "k".repeat(900), "k".repeat(KEY_BYTES_MAX - 4), "m".repeat(3_000)],
};
const CASES = testSeeds([1]).flatMap((seed) => [["short", seed] as const, ["long", seed] as const]);

test.each(CASES)(
  "equals a sorted map, with digests that depend only on the writes: %s keys, seed %i",
  (kind, seed) => {
    const draw = drawsOf(seed);
    const [calm, troubled, follower] = [
      new TreeMachine(10),
      new TreeMachine(10, 1),
      new TreeMachine(10, 300_000),
    ];
    const model: Model = new Map();
    const anyRange = () => [anyKey(draw, STEMS[kind]), anyKey(draw, STEMS[kind])].sort() as [string, string];
    for (let round = 0; round < 9; round += 1) {
      const writes = anyWrites(draw, model, round, STEMS[kind]);
      writeByKeys(calm, writes);
      const commands = commandsOf(draw, writes).map((command) => () => {
        writeAtPositions(troubled, command);
        for (const [key, value] of command) value === null ? model.delete(key) : model.set(key, value);
        if (draw(8) === 0) expectRange(troubled, model, anyRange());
      });
      for (const command of commands.splice(0, draw(commands.length))) command();
      troubled.checkpoint(commands);
      const root = troubled.checkpoint();
      expect(root.digest).toBe(calm.checkpoint().digest);
      troubled.expectExactlyItsNodes();
      if (draw(2) === 0) troubled.restart();

      follower.install(follower.fetch(troubled));
      follower.expectExactlyItsNodes();
      expectEqual(follower, model);
      expectRange(follower, model, anyRange());
      expectOnlyLiveBytes(follower, model);
      expect(2 ** heightOf(follower, follower.saved as Branch, true)).toBeLessThanOrEqual(
        Math.max(2, root.pages),
      );
    }
  },
);
