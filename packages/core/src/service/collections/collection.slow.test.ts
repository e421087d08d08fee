import { hash } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import * as fc from "fast-check";
import { expect, expectTypeOf, test } from "vitest";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import { StateTree } from "../../state-tree/state-tree.ts";
import { type DefinedService, defineService } from "../defining/define-service.ts";
import type { OrderedCollection } from "../interface/collection-types.ts";
import type { Service } from "../interface/service.ts";
import { collection } from "./collection.ts";

type Step =
  { readonly set: string; readonly value: number } | { readonly delete: string } | { readonly fail: true };

/** Runs several steps as one command, and can be asked for everything. */
const store = defineService({
  name: "store",
  collections: { numbers: collection<number>() },
  commands: {
    run: ({ numbers }, { steps }: { steps: Step[] }) =>
      steps.map((step) => {
        if ("set" in step) return numbers.set(step.set, step.value);
        if ("delete" in step) return numbers.delete(step.delete);
        throw new Error("as it was told");
      }).length,
    /** Changes the collection while it goes through it. */
    thin: ({ numbers }, { reverse }: { reverse: boolean }) => {
      const seen: string[] = [];
      for (const key of numbers.keys({ reverse })) {
        seen.push(key);
        if (seen.length > 1_000) break;
        for (const next of [...numbers.keys(reverse ? { to: key, reverse } : { from: `${key}\0` })].slice(
          0,
          2,
        ))
          numbers.delete(next);
      }
      return seen;
    },
  },
  queries: {
    all: ({ numbers }, range?: { prefix?: string; from?: string; to?: string; reverse?: boolean }) => [
      ...numbers.entries(range),
    ],
    size: ({ numbers }) => numbers.size,
    get: ({ numbers }, { key }: { key: string }) => (numbers.has(key) ? numbers.get(key) : "none"),
    cheat: ({ numbers }) => numbers.set("a", 1),
  },
});

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
/** Moves the state into a tree, as a replica does. */
function inTree(service: Service): StateTree {
  const tree = new StateTree(new HotNodes(digestOf, new ModelDisk(), 1));
  service.state.moveInto?.(new PartEntries(tree, Part.Map));
  return tree;
}
const contentOf = (tree: StateTree): string[] =>
  [...tree.entries()].map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`).sort();
type Commands<Defined> = Defined extends DefinedService<infer C, infer Q> ? C & Q : never;
function ask(service: Service, name: keyof Commands<typeof store>, args?: unknown): unknown {
  const isQuery = ["all", "size", "get", "cheat"].includes(name);
  const bytes = new TextEncoder().encode(JSON.stringify(args === undefined ? [name] : [name, args]));
  return store.decode(name, isQuery ? service.query(bytes) : service.apply(bytes));
}

const key = fc.oneof(
  fc.string({ unit: fc.constantFrom("a", "b", "é", "\u{1f600}", "\uffff", "\0"), maxLength: 4 }),
  fc.nat(400).map((i) => `key/${i}/${"x".repeat(i % 90)}`),
);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 60, arbitrary: fc.record({ set: key, value: fc.nat(9) }) },
  { weight: 40, arbitrary: fc.record({ delete: key }) },
  { weight: 1, arbitrary: fc.constant({ fail: true as const }) },
);

test("collections are ordered maps, and a command that throws changes nothing, whatever form the state has", async () => {
  const ranges = fc.record({ prefix: key, from: key, to: key, reverse: fc.boolean() }, { requiredKeys: [] });
  await fc.assert(
    fc.property(fc.array(fc.array(step, { maxLength: 60 }), { maxLength: 30 }), ranges, (commands, range) => {
      const flat = store.create();
      const other = store.create();
      const tree = inTree(other);
      let model = new Map<string, number>();
      for (const steps of commands) {
        const next = new Map(model);
        for (const each of steps) {
          if ("set" in each) next.set(each.set, each.value);
          if ("delete" in each) next.delete(each.delete);
        }
        const before = contentOf(tree);
        if (steps.some((each) => "fail" in each)) {
          for (const service of [flat, other]) expect(() => ask(service, "run", { steps })).toThrow("told");
          expect(contentOf(tree)).toEqual(before);
          continue;
        }
        for (const service of [flat, other]) expect(ask(service, "run", { steps })).toBe(steps.length);
        model = next;
      }
      const sorted = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
      const { prefix = "", from = "", to, reverse } = range;
      const expected = sorted.filter(
        ([each]) => each.startsWith(prefix) && each >= from && (to === undefined || each < to),
      );
      for (const service of [flat, other]) {
        expect(ask(service, "all")).toEqual(sorted);
        expect(ask(service, "all", range)).toEqual(reverse ? expected.reverse() : expected);
        if (reverse) expected.reverse();
        expect(ask(service, "size")).toBe(model.size);
        for (const [each, value] of sorted) expect(ask(service, "get", { key: each })).toBe(value);
        expect(ask(service, "get", { key: "nobody" })).toBe("none");
      }
    }),
    { numRuns: 60 },
  );
});

test("deleted entries leave no data, also with thousands of keys", () => {
  const service = store.create();
  const tree = inTree(service);
  const keys = Array.from({ length: 5_000 }, (_, i) => `${(i * 7_919) % 5_000}`.padStart(5, "0"));
  for (let i = 0; i < keys.length; i += 100)
    ask(service, "run", { steps: keys.slice(i, i + 100).map((set) => ({ set, value: 1 })) });
  expect(ask(service, "all", { from: "04998" })).toHaveLength(2);
  for (let i = 0; i < keys.length; i += 100)
    ask(service, "run", { steps: keys.slice(i, i + 100).map((each) => ({ delete: each })) });
  expect(ask(service, "all")).toEqual([]);
  expect(contentOf(tree)).toEqual([expect.stringContaining("##={")]);
});

test("an iteration over a changing collection skips deleted entries and repeats none", () => {
  for (const reverse of [false, true]) {
    const service = store.create();
    const keys = Array.from({ length: 300 }, (_, i) => String(1_000 + i));
    ask(service, "run", { steps: keys.map((set) => ({ set, value: 1 })) });
    const seen = (reverse ? keys.toReversed() : keys).filter((_, i) => i % 3 === 0);
    expect(ask(service, "thin", { reverse })).toEqual(seen);
    expect(ask(service, "size")).toBe(100);
  }
});

test("an exceeded limit or an invalid key or value throws a message, and changes nothing", () => {
  const service = store.create();
  const tree = inTree(service);
  const run = (set: unknown, value: unknown) => () => ask(service, "run", { steps: [{ set, value }] });
  expect(run("é".repeat(513), 1)).toThrow("a key in numbers has 1026 bytes, and may have 1024");
  expect(run("a", "x".repeat(262_080))).toThrow(
    "a value in numbers has 262082 bytes of JSON, and may have 262080",
  );
  expect(run(5, 1)).toThrow("a key in numbers is text: for numbers and lists");
  expect(run("a", undefined)).toThrow("undefined is not plain data");
  expect(() => ask(service, "cheat")).toThrow("a query does not change the state");
  expect([...tree.entries()]).toEqual([]);
  run("\0".repeat(1_024), "x".repeat(262_078))(); // What is allowed fits.
  run("é".repeat(512), 1)();
  expect(ask(service, "size")).toBe(2);
});

test("a new cluster can begin with entries, and names have a form", () => {
  const bank = defineService({
    name: "bank",
    collections: { accounts: collection<{ balance: number }>() },
    initial: ({ accounts }) => accounts.set("alice", { balance: 100 }),
    commands: {
      close({ accounts }, { owner }: { owner: string }) {
        expectTypeOf(accounts).toEqualTypeOf<OrderedCollection<{ balance: number }>>();
        // @ts-expect-error a balance is a number
        if (accounts.size < 0) accounts.set(owner, { balance: "1" });
        return accounts.delete(owner);
      },
    },
    queries: { balance: ({ accounts }, { of }: { of: string }) => accounts.get(of)?.balance },
  });
  const service = bank.create();
  expect(bank.decode("balance", service.query(bank.query("balance", { of: "alice" })))).toBe(100);
  expect(bank.decode("close", service.apply(bank.command("close", { owner: "alice" })))).toBe(true);
  expect(bank.decode("balance", service.query(bank.query("balance", { of: "alice" })))).toBeNull();
  const wrong = defineService({ name: "a", collections: { "a:b": collection<number>() }, commands: {} });
  expect(() => wrong.create()).toThrow("leave out colons");
});
