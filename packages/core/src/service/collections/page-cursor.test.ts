import { expect, test } from "vitest";
import { defineService } from "../defining/define-service.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { collection } from "./collection.ts";

const definition = defineService({
  name: "numbers",
  collections: {
    numbers: collection<number>().withIndexes({
      up: (value) => [0, value],
      twice: (value) => [0, 2 * value],
    }),
  },
  initial({ numbers }) {
    for (const value of [1, 2, 3]) numbers.set(`k${value}`, value);
  },
  commands: {},
  queries: {
    page: ({ numbers }, [index, range]: [string | null, unknown]) =>
      (index === null ? numbers : numbers.index(index as "up")).page(range as never),
  },
});

function page(level: number, index: string | null, range: object): { entries: unknown; next: string } {
  const service = definition.create();
  service.state.setFeatureLevel?.(level);
  return decodeJson(service.query(definition.query("page", [index, { limit: 1, ...range }]))) as never;
}

const FROM = { from: [0, 1] };

test.each<[string, string | null, object, string]>([
  ["another index", "twice", FROM, "another index, range or direction"],
  ["the other direction", "up", { ...FROM, reverse: true }, "another index, range or direction"],
  ["another prefix", "up", { ...FROM, prefix: [0] }, "another index, range or direction"],
  ["a range without its bound", "up", {}, "another index, range or direction"],
  ["a later range", "up", { from: [0, 2] }, "outside the range"],
  ["the collection", null, {}, "belongs to an index"],
])("an index's cursor is refused by %s from level 5", (_, index, range, message) => {
  const second = (level: number) => () =>
    page(level, index, { ...range, after: page(level, "up", FROM).next });
  expect(second(5)).toThrow(message);
  expect(second(4)).not.toThrow();
});

test("a cursor of either level continues at level 5, also with another limit and a bound that has moved", () => {
  const cursors = [4, 5].map((level) => page(level, "up", { to: [0, 9] }).next);
  expect(cursors[0]).toBe("n8 nbff  k1");
  for (const after of cursors)
    expect(page(5, "up", { to: [0, 3], limit: 5, after }).entries).toEqual([["k2", 2]]);
});

test("a cursor that was cut is refused", () => {
  expect(() => page(5, "up", { after: page(5, "up", {}).next.slice(0, -1) })).toThrow("after belongs to");
});

test.each([{ prefix: "j" }, { from: "k2" }, { to: "k1" }])(
  "a collection's page %j refuses a key outside it from level 5",
  (range) => {
    expect(() => page(5, null, { ...range, after: "k1" })).toThrow("outside the range");
    expect(() => page(4, null, { ...range, after: "k1" })).not.toThrow();
    expect(() => page(5, null, { ...range, after: "" })).not.toThrow();
  },
);

test("a descending page of a collection refuses an empty after from level 5", () => {
  expect(page(4, null, { reverse: true, after: "" }).entries).toEqual([]);
  expect(() => page(5, null, { reverse: true, after: "" })).toThrow("no key follows an empty after");
});

test.each<[string | null, object, object, unknown]>([
  ["up", FROM, { from: [0, 3] }, [["k3", 3]]],
  ["up", { to: [0, 9], reverse: true }, { to: [0, 2] }, [["k1", 1]]],
  ["up", { to: [0, 9] }, { to: [0, 1] }, []],
  [null, { from: "k1" }, { from: "k3" }, [["k3", 3]]],
  [null, { to: "k9", reverse: true }, { to: "k2" }, [["k1", 1]]],
])("a page of %s, %j continues with the bound %j at levels 4 and 6", (index, range, moved, entries) => {
  for (const level of [4, 6])
    expect(page(level, index, { ...range, ...moved, after: page(level, index, range).next }).entries).toEqual(
      entries,
    );
});

test("a key without the range's prefix is refused at level 6 too", () => {
  expect(() => page(6, null, { prefix: "j", after: "k1" })).toThrow("outside the range");
});
