import { expect, expectTypeOf, test } from "vitest";
import { collection, defineService } from "./index.ts";
import { type TestedService, testService } from "./testing.ts";

test("testService gives a plain state as a typed and frozen copy", async () => {
  const list = defineService({
    name: "list",
    initial: () => ({ items: [] as string[] }),
    commands: { add: ({ items }, item: string) => items.push(item) },
  });
  const tested = testService(list);
  // Programs for earlier versions name this type without the state.
  const timeOf = <C, Q, E>({ now }: TestedService<C, Q, E>): number => now;
  expect(timeOf(tested)).toBe(tested.now);
  const before = tested.state;
  await tested.client("ada").add("one");
  expectTypeOf(before.items).toEqualTypeOf<readonly string[]>();
  expect(() => (tested.state.items as string[]).push("two")).toThrow(TypeError);
  expect([before, tested.state]).toStrictEqual([{ items: [] }, { items: ["one"] }]);
});

test("testService gives collections that read by key and index, cannot write, and follow an upgrade", async () => {
  const first = defineService({
    name: "prices",
    collections: { prices: collection<{ euros: number }>().withIndexes({ byEuros: ({ euros }) => euros }) },
    commands: { put: ({ prices }, euros: number) => prices.set(`p${euros}`, { euros }) },
  });
  const tested = testService(first);
  const { prices } = tested.state;
  for (const euros of [10, 9]) await tested.client("ada").put(euros);
  expectTypeOf(prices.get("p9")?.euros).toEqualTypeOf<number | undefined>();
  expect([prices.size, ...prices.keys(), ...prices.index("byEuros").keys()]).toEqual([
    2,
    "p10",
    "p9",
    "p9",
    "p10",
  ]);
  // @ts-expect-error: the collection has no `set`.
  expect(() => prices.set("p1", { euros: 1 })).toThrow(TypeError);
  expect(() => Object.assign(prices.get("p9") ?? {}, { euros: 1 })).toThrow(TypeError);

  const second = defineService({
    name: "prices",
    version: 2,
    previous: first,
    convertsFrom: 1,
    collections: { prices: collection<{ cents: number }>() },
    convertEach: { prices: ({ euros }) => ({ cents: euros * 100 }) },
    commands: {},
  });
  expect(tested.upgrade(second, { steps: 0 }).state.prices.get("p9")?.cents).toBe(900);
});
