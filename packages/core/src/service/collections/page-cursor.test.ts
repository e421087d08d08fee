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

function page(index: string | null, range: object): { entries: unknown; next: string } {
  const service = definition.create();
  return decodeJson(service.query(definition.query("page", [index, { limit: 1, ...range }]))) as never;
}

const FROM = { from: [0, 1] };

test.each<[string, string | null, object, string]>([
  ["another index", "twice", FROM, "another index, range or direction"],
  ["the other direction", "up", { ...FROM, reverse: true }, "another index, range or direction"],
  ["another prefix", "up", { ...FROM, prefix: [0] }, "another index, range or direction"],
  ["a range without its bound", "up", {}, "another index, range or direction"],
  ["the collection", null, {}, "belongs to an index"],
])("an index's cursor is refused by %s", (_, index, range, message) => {
  expect(() => page(index, { ...range, after: page("up", FROM).next })).toThrow(message);
});

test("a cursor continues with another limit and a bound that has moved, also if it is only a row", () => {
  for (const after of [page("up", { to: [0, 9] }).next, "n8 nbff  k1"])
    expect(page("up", { to: [0, 3], limit: 5, after }).entries).toEqual([["k2", 2]]);
});

test("a cursor that was cut is refused", () => {
  expect(() => page("up", { after: page("up", {}).next.slice(0, -1) })).toThrow("after belongs to");
});

test("a descending page of a collection refuses an empty after", () => {
  expect(() => page(null, { reverse: true, after: "" })).toThrow("no key follows an empty after");
});

test.each<[string | null, object, object, unknown]>([
  ["up", FROM, { from: [0, 3] }, [["k3", 3]]],
  ["up", { to: [0, 9], reverse: true }, { to: [0, 2] }, [["k1", 1]]],
  ["up", { to: [0, 9] }, { to: [0, 1] }, []],
  [null, { from: "k1" }, { from: "k3" }, [["k3", 3]]],
  [null, { to: "k9", reverse: true }, { to: "k2" }, [["k1", 1]]],
])("a page of %s, %j continues with the bound %j", (index, range, moved, entries) => {
  expect(page(index, { ...range, ...moved, after: page(index, range).next }).entries).toEqual(entries);
});

test("a key without the range's prefix is refused", () => {
  expect(() => page(null, { prefix: "j", after: "k1" })).toThrow("outside the range");
  expect(() => page(null, { prefix: "j", after: "" })).not.toThrow();
});
