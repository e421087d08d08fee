import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Entry } from "../../state-tree/entries.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";
import { intervalOf, intervalOfPrefix, NO_BYTES } from "../bytes.ts";
import { PendingWrites, RecordKind } from "../pending-writes.ts";
import { OrderedKeys } from "./ordered-keys.ts";

/** Long keys make a tree of several levels from few keys. */
const keyOf = (n: number): string =>
  n === 0
    ? ""
    : String(n)
        .padStart(3, "0")
        .padEnd(n % 4 === 0 ? 1024 : 400, ".");
const number = fc.nat(150);
const change = fc.record({
  from: number,
  count: fc.nat(60),
  stride: fc.constantFrom(1, 7, 150),
  isPut: fc.boolean(),
});
const look = fc.record({ from: number, to: number, count: fc.nat(40), reverse: fc.boolean() });

test("the tree lists what a sorted array lists while it grows and shrinks, and leaves no node behind", async () => {
  const revisionLog = fc.property(
    fc.array(fc.tuple(change, look), { maxLength: 12, size: "max" }),
    (rounds) => {
      const { tree } = new StoreInMemory();
      const model = new Set<string>();
      const operate = (run: (keys: OrderedKeys) => void): void => {
        const writes = new PendingWrites(tree);
        run(new OrderedKeys(writes, RecordKind.IndexNode));
        writes.commit();
      };
      for (const [{ from, count, stride, isPut }, seen] of rounds) {
        const changed = Array.from({ length: count }, (_, i) => keyOf((from + i * stride) % 151));
        operate((keys) => {
          for (const key of changed) {
            if (isPut) keys.set(encodeUtf8(key), encodeUtf8(key.slice(0, 3)));
            else keys.delete(encodeUtf8(key));
          }
        });
        for (const key of changed) model[isPut ? "add" : "delete"](key);
        operate((keys) => expectListing(keys, model, seen));
      }
      operate((keys) => {
        for (const key of model) keys.delete(encodeUtf8(key));
      });
      // Only the entry that names the root may remain.
      expect([...tree.entries()].length).toBeLessThanOrEqual(1);
    },
  );
  await fc.assert(revisionLog, { numRuns: 40 });
});

test("adding and taking many keys at once leaves the same entries as one key at a time", async () => {
  const revisionLog = fc.property(fc.array(change, { maxLength: 12, size: "max" }), (rounds) => {
    const single = new StoreInMemory();
    const batched = new StoreInMemory();
    for (const { from, count, stride, isPut } of rounds) {
      const writes = [new PendingWrites(single.tree), new PendingWrites(batched.tree)] as const;
      const one = new OrderedKeys(writes[0], RecordKind.IndexNode);
      const many = new OrderedKeys(writes[1], RecordKind.IndexNode);
      const entries = Array.from({ length: count }, (_, i) => encodeUtf8(keyOf((from + i * stride) % 151)))
        .filter((key) => (one.get(key) === undefined) === isPut)
        .map((key) => ({ key, value: key.slice(0, 3) }));
      (isPut ? addToBoth : takeFromBoth)(one, many, entries);
      expect(many.list(intervalOfPrefix(NO_BYTES), 999)).toEqual(one.list(intervalOfPrefix(NO_BYTES), 999));
      for (const each of writes) each.commit();
    }
  });
  await fc.assert(revisionLog, { numRuns: 15 });
});

function addToBoth(one: OrderedKeys, many: OrderedKeys, entries: readonly Entry[]): void {
  for (const { key, value } of entries) one.set(key, value);
  many.addAll(entries);
}

function takeFromBoth(one: OrderedKeys, many: OrderedKeys, entries: readonly Entry[]): void {
  for (const { key } of entries) one.delete(key);
  const taken: Uint8Array[] = [];
  many.takeAll(
    entries.map(({ key }) => key),
    (_, value) => taken.push(value) > 0,
  );
  expect(taken).toEqual(entries.map(({ value }) => value));
}

function expectListing(
  keys: OrderedKeys,
  model: ReadonlySet<string>,
  seen: { from: number; to: number; count: number; reverse: boolean },
): void {
  const from = keyOf(seen.from);
  const to = keyOf(seen.to);
  const within = [...model]
    .filter((key) => key >= from && key < to)
    .sort((a, b) => (a < b === seen.reverse ? 1 : -1));
  const listed = keys.list(intervalOf({ prefix: "", from, to }), seen.count, seen.reverse);
  expect(listed.map(({ value }) => decodeUtf8(value))).toEqual(
    within.slice(0, seen.count).map((key) => key.slice(0, 3)),
  );
  expect([...model].filter((key) => keys.get(encodeUtf8(key)) === undefined)).toEqual([]);
  expect(keys.list(intervalOf({ prefix: "", from: "", to: null }), 1000).length).toBe(model.size);
}
