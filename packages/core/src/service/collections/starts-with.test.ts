import { expect, test } from "vitest";
import { OLDEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { agreedRandom } from "../calling/agreed-random.ts";
import { defineService } from "../defining/define-service.ts";
import type { Range } from "../interface/collection-types.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { collection } from "./collection.ts";

type Key = [tenant: string, name: string, number: number];

const people = defineService({
  name: "people",
  collections: {
    people: collection<{ age: number }>()
      .withKey(["string", "string", "number"])
      .withSums("age")
      .withIndexes({ byName: (_, key) => key }),
    texts: collection<number>(),
    numbers: collection<number>().withKey("number"),
  },
  commands: {
    add({ people }, keys: Key[]) {
      for (const key of keys) people.set(key, { age: key[2] });
    },
  },
  queries: {
    read({ people }, { reverse, ...bounds }: Pick<Range<Key>, "startsWith" | "to" | "reverse">) {
      return [people, people.index("byName") as never as typeof people].map((source) => {
        const keys: Key[] = [];
        for (let after: Key | null | undefined = null; after !== undefined;) {
          const page = source.page({ ...bounds, reverse: reverse === true, after, limit: 7 });
          keys.push(...page.entries.map(([key]) => key));
          after = page.next as Key | undefined;
        }
        return { keys, count: source.count(bounds), sum: source.sum("age", bounds) };
      });
    },
    list(state, [name, range]: [string, never]) {
      return [...(name === "byName" ? state.people.index(name) : state[name as "people"]).keys(range)];
    },
  },
});

const LETTERS = ["a", "b", " ", "!", "\0", "~", "ü", "\ud7ff", "\u{1f600}", "\u{10ffff}", "\ue000", "\uffff"];
const compareTexts = (one: string, other: string): number => Number(one > other) - Number(one < other);

test.each(["one", "two"])(
  "startsWith selects as in a sorted list, and prefix only whole parts (seed %s)",
  (seed) => {
    const random = agreedRandom(seed.padEnd(32), 0);
    const below = (count: number): number => Math.floor(random() * count);
    const textOf = (length: number): string =>
      Array.from({ length }, () => LETTERS[below(LETTERS.length)]).join("");
    const tenant = (): string => ["a", "ab", "a "][below(3)] as string;
    const keys = Array.from({ length: 300 }, (_, at): Key => [tenant(), textOf(below(4)), at]);
    keys.sort((a, b) => compareTexts(a[0], b[0]) || compareTexts(a[1], b[1]) || a[2] - b[2]);
    const service = people.create();
    service.apply(people.command("add", keys));
    for (let count = 0; count < 60; count += 1) {
      const [first, beginning, reverse] = [tenant(), textOf(below(3)), below(2) === 0];
      const isOfTenant = count > 3;
      const found = keys.filter((key) =>
        isOfTenant ? key[0] === first && key[1].startsWith(beginning) : key[0].startsWith(first),
      );
      const sum = found.reduce((sum, key) => sum + key[2], 0);
      const expected = { keys: reverse ? found.toReversed() : found, count: found.length, sum };
      const range = { startsWith: isOfTenant ? ([first, beginning] as const) : ([first] as const), reverse };
      expect(decodeJson(service.query(people.query("read", range)))).toEqual([expected, expected]);
      const whole = people.query("list", ["people", { prefix: [first, beginning] } as never]);
      expect(decodeJson(service.query(whole))).toEqual(
        found.filter((key) => key[0] === first && key[1] === beginning),
      );
    }
  },
);

test.each<[string, unknown, string]>([
  ["people", { startsWith: "a" }, "a range of people: startsWith: give a list that ends with a text"],
  ["people", { startsWith: [] }, "give a list that ends with a text"],
  ["people", { startsWith: ["a", "b", "c"] }, "is the beginning of [string, string, number]"],
  ["people", { startsWith: ["a"], prefix: ["a"] }, "give startsWith or prefix, not both"],
  ["byName", { startsWith: ["a", 1] }, "startsWith: give a list that ends with a text"],
  ["byName", { startsWith: ["a"], equals: "a" }, "give startsWith or equals, not both"],
  ["byName", { startsWith: ["a"], prefix: [] }, "give startsWith or prefix, not both"],
  ["texts", { startsWith: ["a"] }, "startsWith is for keys that are lists"],
  ["numbers", { startsWith: ["a"] }, "startsWith is for keys that are lists"],
])("a range of %s with %j is refused", (name, range, message) => {
  expect(() => people.create().query(people.query("list", [name, range as never]))).toThrow(message);
});

test.each([
  ["people", ""],
  ["texts", ""],
  ["byName", "equals, "],
])("at feature level 9, a range of %s has no startsWith", (name, first) => {
  const service = people.create();
  service.state.setFeatureLevel?.(OLDEST_FEATURE_LEVEL);
  expect(() => service.query(people.query("list", [name, { startsWith: ["a"] } as never]))).toThrow(
    `there is no option "startsWith", only ${first}prefix, from, to, reverse, after, limit`,
  );
});
