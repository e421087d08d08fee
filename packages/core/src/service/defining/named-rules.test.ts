import { expect, test } from "vitest";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { collection } from "../collections/collection.ts";
import { REREAD_VALUES_MAX } from "../storage/lookups.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { Convertible, pagesOf } from "../versions/convertible.ts";
import { lineOf, type ServiceVersion } from "../versions/versions.ts";
import { buildService } from "./define-service.ts";

// biome-ignore lint/suspicious/noExplicitAny: these tests vary all members of a definition.
type Free = any;

const EARLIER = ["0.4", "0.5", "0.6"];

function define(members: object = {}): ServiceVersion {
  const collections = { items: collection() };
  const queries = { get: ({ items }: Free, key: string) => items.get(key) };
  return buildService({ name: "s", collections, commands: {}, queries, ...members } as Free);
}

test.each([undefined, "0.7"])("a definition with the rules %s runs, and says what it has named", (rules) => {
  const version = define({ rules, initial: ({ items }: Free) => items.insert("a", 1) });
  expect([version.rules, version.create().rules]).toEqual([rules, rules]);
  expect(version.callLimits?.workMax).toBe(200_000);
  expect(define({ rules, version: 2 }).inPlace?.follows).toEqual({ name: "s", version: "1" });
});

test("unknown rules are refused", () => {
  expect(() => define({ rules: "0.8" })).toThrow('there are no rules "0.8": delete rules');
});

test.each(EARLIER)("a version with the rules %s is not created, and not converted to or from", (rules) => {
  const first = define();
  const earlier = define({ rules, version: 2, previous: first });
  const refusal = new RegExp(`version 2 of s names the rules "${rules}".*destiny migrate --check`);
  expect(() => earlier.create()).toThrow(refusal);
  const line = lineOf(define({ version: 3, previous: earlier }));
  expect(() => new Convertible(first.create(), line).prepare("3")).toThrow(refusal);
  expect(define({ rules, version: 2 }).inPlace).toBeUndefined();
});

test.each([...EARLIER, undefined])("a predecessor with the rules %s still converts entries", (rules) => {
  const first = define({ initial: ({ items }: Free) => items.set("a", 1) });
  const converting = { version: 2, previous: first, convertEach: { items: (old: number) => 10 * old } };
  const stored = first.create();
  new Convertible(stored, [first, define(converting)]).prepare("2")();
  const service = define({ version: 3, previous: define({ ...converting, rules }) }).create();
  service.state.load(pagesOf(stored.state));
  expect(decodeJson(service.query(encodeJson(["get", "a"])))).toBe(10);
});

test.each<[string, object]>([
  ["an empty convertEach", { convertEach: {} }],
  ["an ignored argument", { collections: { items: (collection as Free)("ignored") } }],
  ["a long name of a collection", { collections: { ["n".repeat(201)]: collection() } }],
])("a stored predecessor without rules and with %s loads", (_, members) => {
  const next = define({ version: 3, previous: define({ version: 2, ...members }) });
  expect(() => next.create()).not.toThrow();
});

test("the values of the provisional state are not frozen, and those of the first state are", () => {
  const shared = { runs: 0 };
  const initial = ({ items }: Free): void => {
    shared.runs += 1;
    items.set("a", shared);
  };
  const service = define({ initial }).create();
  expect(Object.isFrozen(shared)).toBe(false);
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  expect([shared.runs, Object.isFrozen(shared)]).toEqual([2, true]);
});

test("the values of convert are not frozen, and all its lookups see every change in place", () => {
  const collections = { items: collection<Free>().withIndexes({ byName: ({ name }) => name }) };
  const first = define({ collections });
  const held = { name: "old" };
  let found: unknown;
  const convert = ({ items }: Free): void => {
    const find = (name: string) => [...items.index("byName").keys({ equals: name })];
    items.set("held", held);
    for (let at = 0; at < 2 * Math.sqrt(REREAD_VALUES_MAX); at += 1)
      items.set(`${at}`, { name: find("none").length });
    held.name = "new";
    found = find("new");
  };
  const next = define({ version: 2, previous: first, collections, convert });
  new Convertible(first.create(), [first, next]).prepare("2");
  expect([found, Object.isFrozen(held)]).toEqual([["held"], false]);
});
