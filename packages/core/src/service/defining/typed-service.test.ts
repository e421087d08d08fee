// biome-ignore-all lint/suspicious/noAssignInExpressions: these idioms are what is tested.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { collection } from "../collections/collection.ts";
import { COLLECTION_LIMITS } from "../collections/limits.ts";
import type { Service } from "../interface/service.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { defineService } from "./define-service.ts";

// biome-ignore lint/suspicious/noExplicitAny: these tests run arbitrary functions as commands.
type Free = any;

/** Runs any function as a command or query of a service with this kind of state. */
function start(state: object) {
  let next: (state: Free) => unknown;
  const run = (each: unknown): unknown => next(each);
  const definition = { name: "any", ...state, commands: { command: run }, queries: { query: run } };
  const service: Service = defineService(definition as Free).create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return {
    command(body: typeof next): unknown {
      next = body;
      return decodeJson(service.apply(encodeJson(["command"])));
    },
    query(body: typeof next): unknown {
      next = body;
      return decodeJson(service.query(encodeJson(["query"])));
    },
  };
}

const ITEMS = { collections: { items: collection() } };

test("a change after an assignment counts", () => {
  const expected = ["first"];
  const plain = start({ initial: () => ({}) });
  plain.command((state) => (state.list ??= []).push("first"));
  expect(plain.query((state) => state.list)).toEqual(expected);

  const fill = ({ items }: Free, key = "initial"): void => {
    const list: string[] = [];
    items.set(key, list);
    list.push("first");
  };
  const stored = start({ ...ITEMS, initial: fill });
  stored.command((state) => fill(state, "command"));
  expect(stored.query(({ items }) => [items.get("initial"), items.get("command")])).toEqual([
    expected,
    expected,
  ]);
});

test("a command does to a collection what it does to a Map, or fails and changes nothing", async () => {
  const statements: ((items: Free, key: string, held: Free[]) => unknown)[] = [
    (items, key, held) => held.push(items.get(key) ?? { n: 0 }),
    (items, key, held) => void items.set(key, held.at(-1)),
    (items, key) => void items.set(key, { n: 7 }),
    (items, key) => items.delete(key),
    (items, key, held) => [items.get(key) === held.at(-1), items.get(key)?.n ?? null, items.size],
    (_items, _key, held) => (held.at(-1).n += 1),
    (_items, _key, held) => held.reverse().length,
    (items) => [...items.entries()].map(([, value]: Free) => (value.n += 2)).length,
  ];
  const program = fc.array(fc.tuple(fc.constantFrom(...statements), fc.constantFrom("a", "b", "c")));
  await fc.assert(
    fc.property(fc.array(fc.tuple(program, fc.boolean()), { maxLength: 5 }), (commands) => {
      const service = start(ITEMS);
      let model: Free = {};
      for (const [steps, fails] of commands) {
        const run = (items: Free, held = [{ n: 1 }]) =>
          steps.map(([step, key]) => step(items, key, held) ?? null);
        if (fails) {
          expect(() => service.command(({ items }) => [run(items), Number.NaN])).toThrow("NaN");
        } else {
          const map = new Map(Object.entries(model));
          expect(service.command(({ items }) => run(items))).toEqual(run(map));
          model = decodeJson(encodeJson(Object.fromEntries(map)));
        }
        expect(service.query(({ items }) => Object.fromEntries(items.entries()))).toEqual(model);
      }
    }),
    { numRuns: 150 },
  );
});

test("values of a collection are frozen in a query, and once a command has read 16 MiB", () => {
  const change = ({ items }: Free): unknown => items.get("0").push(1);
  const service = start(ITEMS);
  service.command(({ items }) => items.set("0", []));
  expect(() => service.query(change)).toThrow(TypeError);
  const large = "x".repeat(250_000);
  const keys = Array.from(
    { length: Math.ceil(COLLECTION_LIMITS.openBytesMax / large.length) },
    (_, index) => `k${index}`,
  );
  service.command(({ items }) => keys.map((key) => items.set(key, [large])).length);
  const frozen = service.command(({ items }) => keys.filter((key) => Object.isFrozen(items.get(key))));
  expect(frozen).toEqual(keys.slice(-1));
});

test.each<[string, object, (state: Free) => Free]>([
  ["plain data", { initial: () => ({ item: { n: 1 } }) }, (state) => state.item],
  [
    "collections",
    { ...ITEMS, initial: ({ items }: Free) => items.set("a", { n: 1 }) },
    ({ items }) => items.get("a"),
  ],
  [
    "its own snapshots",
    { initial: () => ({ n: 1 }), snapshot: encodeJson, restore: decodeJson },
    (state) => state,
  ],
])("a command that writes after await does not change a state of %s", async (_kind, state, itemOf) => {
  const service = start(state);
  const late = async (item: Free): Promise<void> => {
    await null;
    item.n = 2;
  };
  expect(() => service.command((each) => late(itemOf(each)))).toThrow("must not be async");
  service.command((each) => void late(itemOf(each)).catch(() => undefined));
  await new Promise((resolve) => setTimeout(resolve));
  expect(service.query((each) => itemOf(each).n)).toBe(1);
});

test("async functions are refused by the types and by a replica", () => {
  const commands = {
    add: async () => {
      throw new Error("too little");
    },
  };
  const queries = { sum: async (state: { readonly sum: number }) => state.sum };
  // @ts-expect-error commands and queries must not be async
  const till = defineService({ name: "till", initial: () => ({ sum: 0 }), commands, queries });
  const refused = (): unknown => till.create().state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  expect(refused).toThrow(ConfigurationError);
  expect(refused).toThrow('the service "till" has async functions (add, sum)');
});

test("a function whose result has the type any or unknown is accepted", () => {
  const loose = defineService({
    name: "loose",
    initial: () => ({ text: "1" }),
    commands: { parse: (state) => JSON.parse(state.text), hide: (state): unknown => state.text },
  });
  expect(decodeJson(loose.create().apply(loose.command("parse")))).toBe(1);
});
