import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { collection, defineService, internal } from "./index.ts";
import { testService } from "./testing.ts";

const Bid = z.object({ price: z.int().max(9), tags: z.array(z.string().trim()).default([]) });

const v1 = defineService({
  name: "tender",
  collections: { bids: collection(Bid).withIndexes({ byPrice: (bid) => bid.price }) },
  initial({ bids }) {
    for (const price of [1, 9]) bids.set(`b${price}`, { price, tags: [] });
  },
  commands: {
    put: ({ bids }, bid: object) => bids.set("new", bid as never),
    raise({ bids }) {
      expectTypeOf(bids.get("")).toEqualTypeOf<{ price: number; tags: string[] } | undefined>();
      for (const [, bid] of bids.entries()) bid.price += 1;
    },
    plan: (_state, _, { schedule, now }) => schedule(now + 1_000, "close", 7),
    close: internal(() => undefined),
  },
});

const v2 = (bids: object, more: object = {}) =>
  defineService({
    name: "tender",
    version: 2,
    previous: v1,
    convertsFrom: 1,
    collections: { bids },
    commands: {},
    ...more,
  });

test.each([
  [{ price: "1", tags: [] }, "price: Invalid input"],
  [{ price: 1, tags: [], note: "" }, "value.note: the schema lacks this member"],
  [{ price: 1 }, "value.tags: is missing"],
  [{ price: 1, tags: [" a"] }, "value.tags[0]: the schema would change it"],
])("set refuses %j", async (bid, why) => {
  await expect(testService(v1).client("alice").put(bid)).rejects.toThrow(
    `the entry "new" of bids does not fit its schema: ${why}`,
  );
});

test("a change in place is checked, and undoes its command", async () => {
  const tested = testService(v1);
  await expect(tested.client("alice").raise()).rejects.toThrow('"b9" of bids does not fit');
  expect(tested.state.bids.get("b1")?.price).toBe(1);
});

const cheap = collection(Bid.extend({ price: z.int().max(5) }));
const untyped = collection<Record<string, number>>();
const same = { bids: (bid: unknown) => bid };
const emptied = untyped.withIndexes({ byPrice: (bid) => bid["cents"] });
const failing = untyped.withIndexes({ other: (bid) => (bid["price"] === 9 ? Number.NaN : 1) });

test.each([
  ['"b9" of bids does not fit its schema: price', v2(cheap)],
  ['"b9" of bids: the result does not fit the schema', v2(cheap, { convertEach: same })],
  ["the index byPrice of bids would lose all its entries", v2(emptied)],
  ['the index other failed for the entry "b9"', v2(failing)],
])("an upgrade is refused: %s", (why, next) => {
  expect(() => testService(v1).upgrade(next)).toThrow(why);
});

test.each([
  ["convert", v2(cheap, { convert: ({ bids }: { bids: Map<string, unknown> }) => bids.delete("b9") })],
  ["repairEach", v2(cheap, { convertEach: same, repairEach: { bids: () => ({ price: 5, tags: [] }) } })],
])("an upgrade succeeds with %s", (_, next) => {
  expect(() => testService(v1).upgrade(next)).not.toThrow();
});

test("an upgrade is refused until a scheduled command with an unfit argument has run", async () => {
  const tested = testService(v1);
  await tested.client("alice").plan();
  const commands = { close: internal(z.string(), () => undefined) };
  const next = v2(collection(Bid), { commands, fromPrevious: "unchanged" });
  expect(() => tested.upgrade(next)).toThrow("the argument of the scheduled command close does not fit");
  tested.advance(1_000);
  tested.upgrade(next);
});
