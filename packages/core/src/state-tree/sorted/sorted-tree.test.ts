import { TreeMachine } from "@destiny/testkit/state/tree-machine";
import { expect, test } from "vitest";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { DecodeError } from "../../wire/reader.ts";
import { PAGE_BYTES_MAX } from "../node.ts";
import { checkPage } from "../node-formats.ts";
import type { SortedEntries } from "../sorted-entries.ts";

const keyOf = (part: number, number: number): Uint8Array => Uint8Array.of(part, number >> 8, number);

function filled(count = 600): TreeMachine {
  const machine = new TreeMachine(10);
  for (let number = 0; number < count; number += 1)
    machine.tree.put(keyOf(Part.Map, number), new Uint8Array(100));
  machine.checkpoint();
  return machine;
}

test("a put of an equal value and the deletion of an absent key change no node", () => {
  const machine = filled();
  const { saved, tree } = machine;
  expect([tree.put(keyOf(Part.Map, 7), new Uint8Array(100)), tree.delete(keyOf(5, 7))]).toEqual([
    true,
    false,
  ]);
  expect(machine.checkpoint()).toBe(saved);
});

test("a checkpoint writes only the changed page and the branches above it", () => {
  const machine = filled(3_000);
  const { end } = machine.nodes;
  machine.tree.put(keyOf(Part.Map, 7), new Uint8Array(99));
  machine.checkpoint();
  expect(machine.nodes.end - end).toBe(3);
});

test("a long value is not written again when its neighbours come and go", () => {
  const machine = new TreeMachine(10);
  const { tree } = machine;
  tree.put(keyOf(1, 5), new Uint8Array(100_000));
  const longIds = (): number[] => {
    machine.checkpoint();
    return [...machine.disk.nodes].filter(([, { length }]) => length > PAGE_BYTES_MAX).map(([id]) => id);
  };
  const ids = longIds();
  for (const number of [4, 6]) tree.put(keyOf(1, number), Uint8Array.of(1));
  expect(longIds()).toEqual(ids);
  for (const number of [4, 6]) tree.delete(keyOf(1, number));
  expect([longIds(), machine.saved?.pages]).toEqual([ids, 1]);
});

test("a value that is not brief outlasts changes to other keys of its page", () => {
  const { tree } = new TreeMachine(10);
  tree.put(keyOf(1, 2), Uint8Array.of(2));
  const value = tree.get(keyOf(1, 2));
  tree.put(keyOf(1, 1), new Uint8Array(20).fill(1));
  expect(value).toEqual(Uint8Array.of(2));
});

test("a scan finds each key of its part once, in portions that the other parts do not change", () => {
  const portionsOf = ({ tree }: TreeMachine, start = new Uint8Array(0)): number[][] => {
    const portions: number[][] = [];
    for (let position: Uint8Array | null = start; position !== null;) {
      const { entries, next } = tree.viewOf(Part.Map).scan(position);
      portions.push(entries.map(({ key: [high = 0, low = 0] }) => 256 * high + low));
      position = next;
    }
    return portions;
  };
  const portions = portionsOf(filled());
  expect([portions.length, portions.flat()]).toEqual([
    17,
    Array.from({ length: 600 }, (_, number) => number),
  ]);
  const crowded = new TreeMachine(10);
  for (const part of [3, 5]) crowded.tree.put(keyOf(part, 0), new Uint8Array(2_000));
  for (let number = 599; number >= 0; number -= 1)
    crowded.tree.put(keyOf(Part.Map, number), new Uint8Array(100));
  expect(portionsOf(crowded)).toEqual(portions);
  // A position of level 9 has the part in its first four bits.
  expect(portionsOf(crowded, new Uint8Array(32).fill(0x48))).toEqual(portions);
});

test("the watchers see each write through the sorted entries before it happens, and may write themselves", () => {
  const { tree } = new TreeMachine(10);
  const entries = new PartEntries(tree, Part.Map);
  const seen: unknown[] = [];
  for (const [name, map] of [
    ["map", entries],
    ["ordered", tree.ordered],
  ] as const)
    map.onWrite = (key, value) => {
      seen.push([name, ...key, value?.[0], map.get(key)?.[0]]);
      tree.put(keyOf(1, seen.length), new Uint8Array(9));
    };
  const sorted = entries.sorted() as SortedEntries;
  for (const part of [Part.Map, 15]) {
    const bytes = Uint8Array.of(part, 7, 8);
    sorted.put({ bytes, keyStart: 0, valueStart: 2, end: 3 }, sorted.find(bytes, 0, 2));
    const found = sorted.find(bytes, 0, 2);
    sorted.delete(found, found);
  }
  expect(seen).toEqual(
    ["map", "ordered"].flatMap((name) => [
      [name, 7, 8, undefined],
      [name, 7, undefined, 8],
    ]),
  );
  expect([...tree.entries()].map(({ key }) => key[0])).toEqual([1, 1, 1, 1]);
});

test("a page has its entries, their starts and their count", () => {
  const machine = new TreeMachine(10);
  machine.tree.put(Uint8Array.of(2), Uint8Array.of(7, 7));
  machine.tree.put(Uint8Array.of(1), new Uint8Array(0));
  machine.checkpoint();
  expect([...(machine.disk.nodes.get(1) as Uint8Array)]).toEqual([
    8, 1, 0, 1, 1, 0, 2, 7, 7, 1, 0, 4, 0, 2, 0,
  ]);
});

test.each([
  ["no count", [8, 0]],
  ["bytes without an entry", [8, 5, 0, 0]],
  ["a count beyond its size", [8, 1, 0, 1, 1, 0, 9, 0]],
  ["a gap before the first entry", [8, 0, 1, 0, 1, 2, 0, 1, 0]],
  ["a key beyond its entry", [8, 2, 0, 1, 1, 0, 1, 0]],
  ["a start beyond the entries", [8, 1, 0, 1, 1, 0, 2, 1, 0, 99, 0, 2, 0]],
  ["equal keys", [8, 1, 0, 1, 1, 0, 1, 1, 0, 4, 0, 2, 0]],
])("a page with %s is refused", (_, bytes) => {
  expect(() => checkPage(Uint8Array.from(bytes))).toThrow(DecodeError);
});
