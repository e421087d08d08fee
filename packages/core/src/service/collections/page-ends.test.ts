// Ranges that end at a cursor.
import { expect, test } from "vitest";
import { Random } from "../../kernel/random.ts";
import { OLDEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { defineService } from "../defining/define-service.ts";
import type { CollectionPage } from "../interface/collection-types.ts";
import type { KeyRange } from "../interface/state-observer.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { collection } from "./collection.ts";

const COUNT = 30;
const groupOf = (number: number): string => "abc"[number % 3] as string;

const definition = defineService({
  name: "numbers",
  collections: {
    texts: collection<number>().withIndexes({ byGroup: (number) => [groupOf(number), number % 4] }),
    lists: collection<number>().withKey(["string", "number"]),
  },
  initial({ texts, lists }) {
    for (let number = 0; number < COUNT; number += 1) {
      texts.set(groupOf(number) + number, number);
      lists.set([groupOf(number), number], number);
    }
  },
  commands: {},
  queries: {
    page: (state, [name, range]: [string, never]) =>
      (name === "byGroup" ? state.texts.index(name) : state[name as "texts"]).page(range),
    count: ({ texts }, range: never) => texts.count(range),
  },
});

const service = definition.create();
const page = (name: string, range: object, of = service): CollectionPage<number, unknown> =>
  decodeJson(of.query(definition.query("page", [name, range as never]))) as never;

const RANGES = [
  ["texts", {}],
  ["texts", { prefix: "b" }],
  ["lists", { prefix: ["c"] }],
  ["lists", { from: ["a", 9], to: ["c", 9] }],
  ["byGroup", {}],
  ["byGroup", { prefix: ["b"] }],
] as const;

test.each(RANGES)(
  "%s, %j: a page has the entries between its cursors, in both directions",
  (name, bounds) => {
    const random = new Random(1);
    for (const reverse of [false, true]) {
      const range = { ...bounds, reverse };
      const { entries } = page(name, range);
      const cursorAfter = (limit: number): unknown => page(name, { ...range, limit }).next;
      for (let trial = 0; trial < 12; trial += 1) {
        const [start = 0, end = 0] = [0, 0].map(() => 1 + random.below(entries.length - 1));
        const [after, until] = [cursorAfter(start), cursorAfter(end)];
        const size = Math.max(0, end - start);
        const middle = size < 2 ? null : cursorAfter(start + (size >> 1));
        expect(page(name, { ...range, after, until })).toEqual({
          entries: entries.slice(start, end),
          more: false,
          span: { after, until, size, middle },
        });
      }
    }
  },
);

test("more is about the range up to until, and only a range with until has a span", () => {
  expect(page("texts", { until: "a15", limit: 2 })).toMatchObject({ more: true, next: "a12" });
  expect(page("texts", { until: "a15", limit: 3 }).more).toBe(false);
  expect(page("texts", { until: null }).span).toMatchObject({ after: null, until: null, size: COUNT });
  expect(page("texts", { after: "a0" })).not.toHaveProperty("span");
});

test.each([
  [{ after: "a12", until: "a21" }, ["a12\0", "a21\0"]],
  [{ after: "a21", until: "a12", reverse: true }, ["a12", "a21"]],
])("the page %j depends only on its own range", (range, bounds) => {
  const [observed, read] = [definition.create(), [] as KeyRange[]];
  page("texts", {}, observed);
  const nothing = (): void => undefined;
  observed.state.observe?.({
    read: nothing,
    readAll: () => expect.unreachable(),
    wrote: nothing,
    wroteKey: nothing,
    readRange: (_, from, to) => read[read.push({ from, to }) - 1],
  });
  page("texts", range, observed);
  expect(read.map(({ from, to }) => [from, to])).toEqual([bounds]);
});

test("a cursor that does not fit is refused by its name", () => {
  const ofIndex = page("byGroup", { limit: 1 }).next;
  const refusals: [string, object, string][] = [
    ["texts", { until: 7 }, "until must be a string"],
    ["texts", { until: ofIndex }, "until belongs to an index"],
    ["texts", { until: "c2", prefix: "b" }, "until lies outside the range"],
    ["lists", { until: "c2" }, "a key in lists is [string, number]"],
    ["byGroup", { until: "c2" }, "until must be the next of a page of this index"],
    ["byGroup", { until: ofIndex, reverse: true }, "until belongs to another index, range or direction"],
    ["byGroup", { until: String(ofIndex).slice(10), prefix: ["b"] }, "until lies outside the range"],
  ];
  for (const [name, range, message] of refusals) expect(() => page(name, range)).toThrow(message);
  expect(() => service.query(definition.query("count", { until: "b" } as never))).toThrow(
    'no option "until"',
  );
});

test.each(["texts", "lists", "byGroup"])("at feature level 9, a range of %s has no until", (name) => {
  const old = definition.create();
  old.state.setFeatureLevel?.(OLDEST_FEATURE_LEVEL);
  for (const until of [null, "b"])
    expect(() => page(name, { until }, old)).toThrow(/no option "until", only .*reverse, after, limit$/);
});
