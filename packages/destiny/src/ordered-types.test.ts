// `npm run types` checks the types, and the lines that must not compile.
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  type Collection,
  type CollectionIndex,
  type CollectionOf,
  collection,
  command,
  defineService,
  duplicateKey,
  type IndexedCollection,
  type IndexedCollectionOf,
  type OrderedCollection,
  type Range,
  revertTo,
} from "./index.ts";
import { testService } from "./testing.ts";

const Line = z.object({ item: z.string(), cents: z.int(), fee: z.int().optional() });
type Line = z.infer<typeof Line>;
type LineKey = [string, number];

const collections = {
  days: collection<number>().withKey("number"),
  lines: collection(Line)
    .withKey(["string", "number"])
    .withSums("cents")
    .withIndexes({
      byItem: { key: ({ item }, [order]) => [order, item], unique: true },
      byFee({ fee }, key) {
        expectTypeOf(key).toEqualTypeOf<LineKey>();
        return [fee ?? null, key[1]];
      },
    })
    .withSums("fee"),
};

const totalOf = (lines: OrderedCollection<Line, LineKey, "cents">): number => lines.sum("cents");
const sizeOf = (lines: OrderedCollection<Line, LineKey>): number => lines.count();

const v1 = defineService({
  name: "bills",
  collections,
  refusals: [duplicateKey],
  commands: {
    add: command(Line, ({ lines }, line) => {
      lines.insert(["a", sizeOf(lines)], line);
      return totalOf(lines);
    }),
    mistakes({ lines, days }) {
      // @ts-expect-error: a part is missing
      lines.get(["a"]);
      // @ts-expect-error: the first part is a text
      lines.keys({ prefix: [1] });
      // @ts-expect-error: the key is a number
      days.has("1");
      // @ts-expect-error: a number has no prefix
      days.keys({ prefix: 1 });
      // @ts-expect-error: the field is not summed
      lines.sum("item");
      // @ts-expect-error: a count has no limit
      lines.count({ limit: 1 });
      // @ts-expect-error: the index has texts
      lines.index("byItem").count({ prefix: [1] });
      // @ts-expect-error: the collection has no index
      days.index("byItem");
      // @ts-expect-error: the field is no number
      collection(Line).withSums("item");
    },
  },
  queries: { list: ({ lines }) => lines.page({ prefix: ["a"] }) },
});

test("keys have their declared types in results and in the tested state", async () => {
  const tested = testService(v1);
  const alice = tested.client("alice");
  expect(await alice.add({ item: "nut", cents: 3 })).toBe(3);
  await expect(alice.mistakes()).rejects.toThrow("a key in lines");
  expectTypeOf((await alice.list()).next).toEqualTypeOf<LineKey | undefined>();
  const { lines, days } = tested.state;
  expectTypeOf([...lines.entries()]).toEqualTypeOf<[LineKey, Line][]>();
  expectTypeOf([...lines.index("byFee").keys({ prefix: [null] })]).toEqualTypeOf<LineKey[]>();
  expectTypeOf([...days.keys({ from: 1 })]).toEqualTypeOf<number[]>();
  expectTypeOf(lines).not.toHaveProperty("insert");
  expect(lines.index("byItem").sum("fee", { equals: ["a", "nut"] })).toBe(0);
});

test("conversions get the declared keys", async () => {
  const v2 = defineService({
    name: "bills",
    version: 2,
    previous: v1,
    convertsFrom: 1,
    collections,
    commands: {},
    convertEach: {
      lines(line, key) {
        expectTypeOf(key).toEqualTypeOf<LineKey>();
        return { ...line, fee: key[1] + 7 };
      },
    },
  });
  const v3 = revertTo(v1, {
    version: 3,
    previous: v2,
    convertsFrom: 2,
    convert: ({ days }, before) => days.insert(1, before.lines.sum("fee")),
  });
  const tested = testService(v1);
  await tested.client("alice").add({ item: "nut", cents: 3 });
  expect(tested.upgrade(v2).upgrade(v3).state.days.get(1)).toBe(7);
});

test("the narrower types of collections have no totals, and fit a definition", async () => {
  type Listing = "entries" | "keys" | "page";
  expectTypeOf<keyof Collection<number>>().toEqualTypeOf<
    Listing | "size" | "get" | "has" | "set" | "delete"
  >();
  expectTypeOf<keyof CollectionIndex<number>>().toEqualTypeOf<Listing>();
  expectTypeOf<Range["prefix" | "from" | "to"]>().toEqualTypeOf<string | undefined>();
  const plain: CollectionOf<number> = collection<number>();
  const indexed: IndexedCollectionOf<number, { up: number }> = collection<number>().withIndexes({
    up: (n) => n,
  });
  type State = { plain: Collection<number>; indexed: IndexedCollection<number, { up: number }> };
  const count = (state: State): number => state.plain.size + [...state.indexed.index("up").keys()].length;
  const narrow = defineService({ name: "narrow", collections: { plain, indexed }, commands: { count } });
  expect(await testService(narrow).client("alice").count()).toBe(0);
});
