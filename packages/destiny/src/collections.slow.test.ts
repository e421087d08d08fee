// `npm run types` checks the types in this file.
import { describe, expect, expectTypeOf, test } from "vitest";
import {
  type CollectionPage,
  collection,
  defineService,
  indexBuilding,
  type Range,
  revertTo,
} from "./index.ts";
import { type TestedService, testService } from "./testing.ts";

type Task = { owner: string; due: number };

const byOwner = ({ owner }: Task) => owner;
const tasks = defineService({
  name: "tasks",
  collections: {
    tasks: collection<Task>().withIndexes({ byOwner, byDue: ({ owner, due }) => [owner, due] }),
  },
  commands: {
    set: ({ tasks }, [key, task]: [string, Task]) => tasks.set(key, task),
    handOver({ tasks }, [key, owner]: [string, string]) {
      Object.assign(tasks.get(key) ?? {}, { owner });
      return [...tasks.index("byOwner").keys({ equals: owner })];
    },
    postpone({ tasks }, owner: string) {
      for (const [key, task] of tasks.index("byDue").entries({ prefix: [owner] }))
        tasks.set(key, { ...task, due: task.due + 10 });
    },
  },
  queries: {
    page: ({ tasks }, range: Range) => tasks.page(range),
    due: ({ tasks }, range: unknown) => tasks.index("byDue").page(range as never),
    typed({ tasks }) {
      expectTypeOf(tasks.index("byDue").page({ from: ["a"], to: ["a", 3] })).toEqualTypeOf<
        CollectionPage<Task>
      >();
      // @ts-expect-error the key is a text
      tasks.index("byOwner").keys({ equals: 7 });
      // @ts-expect-error the second part is a number
      tasks.index("byDue").keys({ from: ["a", "b"] });
      // @ts-expect-error there is no such index
      tasks.index("byTitle");
    },
  },
});

async function withTasks() {
  const calls = testService(tasks).client("a");
  for (const due of [3, 1, 2]) await calls.set([`t${due}`, { owner: due === 2 ? "bob" : "ada", due }]);
  return calls;
}

describe("indexes and pages", () => {
  test("a lookup sees what its command has changed in place", async () => {
    expect(await (await withTasks()).handOver(["t3", "bob"])).toEqual(["t2", "t3"]);
  });

  test("a loop that moves its entries ahead in the index meets each once", async () => {
    const calls = await withTasks();
    await calls.postpone("ada");
    expect((await calls.due({})).entries.map(([, { due }]) => due)).toEqual([11, 13, 2]);
  });

  test("a page of large values ends early, and the next one continues", async () => {
    const notes = defineService({
      name: "notes",
      collections: { notes: collection<string>() },
      initial({ notes }) {
        for (const key of ["a", "b", "c"]) notes.set(key, "x".repeat(60_000));
      },
      commands: {},
      queries: { page: ({ notes }, after: string | null) => notes.page({ after }) },
    });
    const calls = testService(notes).client("a");
    expect(await calls.page(null)).toMatchObject({ more: true, next: "b" });
    expect(await calls.page("b")).toMatchObject({ entries: [["c", expect.any(String)]], more: false });
  });

  test.each([
    [{ after: "t1" }, "after must be the next of a page of this index"],
    [{ equals: null }, "equals: a key is a text, a number, a boolean or a list of these, and not null"],
    [{ equals: "a", prefix: "a" }, "give equals or prefix, not both"],
    [{ from: [] }, "from: a key that is a list needs at least one part"],
    [{ limit: 1_001 }, "the limit of a page is at most 1000"],
    [{ limit: 0.5 }, "limit must be a whole number from 1 on"],
    [{ equal: "a" }, 'did you mean "equals"'],
  ])("the range %j is refused", async (range, message) => {
    await expect((await withTasks()).due(range)).rejects.toThrow(message);
  });

  test("the error for an unknown index names that index", async () => {
    await expect((await withTasks()).typed()).rejects.toThrow(
      'tasks has no index "byTitle": it has byDue, byOwner',
    );
  });

  test.each<[string, (value: { list: number[] }) => unknown, string]>([
    ["throws", () => JSON.parse("{"), "the service threw a SyntaxError"],
    ["returns an object", (value) => value, "not of the type object"],
    ["returns a list with a gap", () => ["a", undefined], "a part of a key is undefined"],
    ["returns NaN", () => Number.NaN, "NaN is not plain data"],
    ["returns a long text", () => "x".repeat(1_023), "has 1025 bytes of JSON"],
    ["returns a promise", () => Promise.reject(new Error("late")), "must not be async"],
    ["changes the value", ({ list }) => list.push(1), "threw a TypeError"],
    ["reads the clock", () => Date.now(), "Date.now() cannot be used here"],
    ["draws a random number", () => Math.random(), "Math.random() cannot be used here"],
  ])("a key function that %s fails the write, which changes nothing", async (_, bad, cause) => {
    const service = defineService({
      name: "bad",
      collections: {
        items: collection<{ list: number[] }>().withIndexes({ a: () => 1, bad: bad as () => 1 }),
      },
      commands: {
        try({ items }) {
          try {
            items.set("k", { list: [] });
            return null;
          } catch (error) {
            return [
              `${Object(error).refusal?.code}: ${Object(error).message}`,
              items.size,
              [...items.index("a").keys()],
            ];
          }
        },
      },
    });
    const [error, ...left] = (await testService(service).client("a").try()) ?? [];
    expect(error).toContain(
      'INDEX_KEY_FAILED: the key function of the index bad failed for the entry "k" of items',
    );
    expect([error, ...left]).toEqual([expect.stringContaining(cause), 0, []]);
  });
});

const keyOf = (at: number): string => `${at}`.padStart(4, "0");
const euros = defineService({
  name: "shop",
  collections: { prices: collection<number>() },
  commands: {
    fill({ prices }, count: number) {
      for (let at = 0; at < count; at += 1) prices.set(keyOf(at), at);
    },
  },
  queries: { get: ({ prices }, key: string) => prices.get(key) },
});

type Price = { cents: number };
const byCents = ({ cents }: Price) => cents;
const prices = collection<Price>().withIndexes({ byCents });

/** Version 2, whose conversion calls `trap` first. */
const centsAfter = (trap: (old: number) => unknown = () => undefined) =>
  defineService({
    name: "shop",
    version: 2,
    previous: euros,
    convertsFrom: 1,
    collections: { prices },
    convertEach: {
      prices(old, key) {
        expectTypeOf([old, key] as const).toEqualTypeOf<readonly [number, string]>();
        return (trap(old) as Price | undefined) ?? { cents: old * 100 };
      },
    },
    commands: {
      set: ({ prices }, [key, cents]: [string, number]) => prices.set(key, { cents }),
      delete: ({ prices }, key: string) => prices.delete(key),
      clearLater: (_state, _, { now, schedule }) => void schedule(now + 10, "clear"),
      clear({ prices }) {
        for (const key of prices.index("byCents").keys()) prices.delete(key);
      },
      raise({ prices }, [key, fails]: [string, boolean]) {
        const price = prices.get(key) as Price;
        prices.set(key, { cents: price.cents + 1 });
        if (fails) throw new Error("as asked");
      },
    },
    queries: {
      get: ({ prices }, key: string) => prices.get(key),
      cheapest: ({ prices }) => [...prices.index("byCents").keys({ limit: 2 })],
    },
  });

async function filled(count: number) {
  const tested = testService(euros);
  await tested.client("a").fill(count);
  return tested;
}

let isUpgrading = false;

/**
 * An upgrade waits until all entries fit, so only one that is written just before the switch can fail. Here, the
 * functions fail only after the upgrade instead.
 */
function unchecked<Upgraded extends Pick<TestedService<never, never>, "runSteps">>(
  upgrade: (options: { steps: 0; prepare: false }) => Upgraded,
  steps?: number,
): Upgraded {
  isUpgrading = true;
  const tested = upgrade({ steps: 0, prepare: false });
  isUpgrading = false;
  tested.runSteps(steps);
  return tested;
}

const failAt = (bad: number[]) => (old: number) => {
  if (bad.includes(old) && !isUpgrading) throw new Error(`${old} is\nunlucky`);
};

describe("convertEach", () => {
  test("entries are converted when they are read, and in bounded steps", async () => {
    const tested = (await filled(600)).upgrade(centsAfter(), { steps: 0 });
    const calls = tested.client("a");
    expect(await calls.get("0599")).toEqual({ cents: 59_900 });
    await expect(calls.raise(["0598", true])).rejects.toThrow("as asked");
    const progress = {
      collection: "prices",
      isRunning: true,
      total: 600,
      versions: ["2"],
      building: ["byCents"],
    };
    expect(tested.conversions).toMatchObject([{ ...progress, remaining: 600 }]);
    await calls.raise(["0598", false]);
    tested.runSteps(1);
    expect(tested.conversions).toMatchObject([{ ...progress, remaining: 349 }]);
    await expect(calls.cheapest()).rejects.toThrow(
      "the index byCents of prices is being built, and 251 of 600",
    );

    tested.runSteps();
    expect([tested.conversions, await calls.cheapest()]).toEqual([[], ["0000", "0001"]]);
    expect(await calls.get("0598")).toEqual({ cents: 59_801 });
  });

  test("a lookup during the build is a refusal that a client can test, and a scheduled command runs again", async () => {
    const tested = (await filled(3)).upgrade(centsAfter(), { steps: 0 });
    const error: unknown = await tested
      .client("a")
      .cheapest()
      .catch((thrown: unknown) => thrown);
    expect(indexBuilding.is(error) && error.refusal.data).toEqual({ collection: "prices", index: "byCents" });
    await tested.client("a").clearLater();
    expect(tested.advance(10)).toMatchObject([{ error: { refusal: { code: "INDEX_BUILDING" } } }]);
    tested.runSteps();
    expect(tested.advance(5_000)).toEqual([{ command: "clear", at: expect.any(Number) }]);
    expect(await tested.client("a").cheapest()).toEqual([]);
  });

  test("a background step also ends after a megabyte", async () => {
    const large = centsAfter(() => ({ cents: 1, text: "x".repeat(200_000) }));
    expect((await filled(20)).upgrade(large, { steps: 1 }).conversions).toMatchObject([{ remaining: 14 }]);
  });

  test.each<[string, () => unknown, string]>([
    ["throws", () => failAt([1])(1), "1 is unlucky"],
    ["returns no plain data", () => ({ cents: Number.NaN }), "NaN"],
    ["returns too much", () => "x".repeat(300_000), "may have 262080"],
    ["returns a promise", () => Promise.reject(new Error("late")), "must not be async"],
    ["reads the clock", () => ({ cents: Date.now() }), "Date.now() cannot be used here"],
  ])("an entry whose conversion %s fails alike when read and in a step", async (_, bad, cause) => {
    const before = await filled(3);
    const cents = centsAfter((old) => (old === 1 && !isUpgrading ? bad() : undefined));
    const tested = unchecked((options) => before.upgrade(cents, options), 0);
    const { message } = await tested
      .client("a")
      .get("0001")
      .then(
        () => new Error("read"),
        (error: Error) => error,
      );
    expect(message).toContain('convertEach of version 2 failed for the entry "0001" of prices');
    expect(message).toContain(cause);
    tested.runSteps();
    const failures = [{ key: "0001", error: message }];
    expect(tested.conversions).toMatchObject([{ isRunning: false, remaining: 1, failed: 1, failures }]);
    expect(await tested.client("a").get("0002")).toEqual({ cents: 200 });
  });

  test("an index refuses lookups until commands have set or deleted the failed entries", async () => {
    const before = await filled(5);
    const tested = unchecked((options) => before.upgrade(centsAfter(failAt([1, 3])), options));
    const calls = tested.client("a");
    await expect(calls.cheapest()).rejects.toThrow(
      "incomplete until all failed entries are repaired: the replicas' logs name them",
    );
    await calls.delete("0001");
    expect(() => tested.state.prices.index("byCents").count()).toThrow('"0003"');
    await calls.set(["0003", 7]);
    expect([tested.conversions, await calls.cheapest()]).toEqual([[], ["0000", "0003"]]);
  });

  test("repairEach of a later version gets what the failed conversion got", async () => {
    const cents = centsAfter(failAt([1]));
    const repaired = revertTo(cents, {
      version: 3,
      previous: cents,
      convertsFrom: 2,
      repairEach: { prices: (old) => ({ cents: -(old as number) }) },
    });
    const before = await filled(3);
    const tested = unchecked((options) => before.upgrade(cents, options)).upgrade(repaired);
    expect([tested.conversions, await tested.client("a").cheapest()]).toEqual([[], ["0001", "0000"]]);
    expect(await tested.client("a").get("0002")).toEqual({ cents: 200 });
  });

  test.each([0, 9])(
    "after %i steps, revertTo gives an entry whose conversion fails its earlier value",
    async (steps) => {
      const cents = centsAfter(failAt([1]));
      const back = revertTo(euros, {
        version: 3,
        previous: cents,
        convertsFrom: 2,
        convertEach: { prices: (old) => old.cents / 100 },
      });
      const before = await filled(3);
      const tested = unchecked((options) => before.upgrade(cents, options), steps).upgrade(back, {
        steps: 0,
      });
      const read = () => Promise.all(["0001", "0002"].map((key) => tested.client("a").get(key)));
      expect(await read()).toEqual([1, 2]);
      tested.runSteps();
      expect([tested.conversions, await read()]).toEqual([[], [1, 2]]);
    },
  );

  test("revertTo needs repairEach for a failed entry that is stored in the form of a version in between", async () => {
    const cents = centsAfter();
    const convertEach = { prices: (old: Price) => failAt([100])(old.cents) ?? old };
    const third = revertTo(cents, { version: 3, previous: cents, convertsFrom: 2, convertEach });
    const toEuros = { prices: (old: unknown) => (old as Price).cents / 100 };
    const back = { version: 4, previous: third, convertsFrom: 3, convertEach: toEuros };
    const before = (await filled(3)).upgrade(cents);
    const tested = unchecked((options) => before.upgrade(third, options));
    expect(() => tested.upgrade(revertTo(euros, back))).toThrow(/give revertTo repairEach.*"0001"/);
    const repaired = tested.upgrade(revertTo(euros, { ...back, repairEach: toEuros }));
    expect(await repaired.client("a").get("0001")).toBe(1);
  });

  test("a version is taken back in the middle of its conversion", async () => {
    const cents = centsAfter();
    const back = revertTo(euros, {
      version: 3,
      previous: cents,
      convertsFrom: 2,
      convertEach: { prices: (old) => old.cents / 100 },
    });
    const tested = (await filled(600)).upgrade(cents, { steps: 1 }).upgrade(back, { steps: 0 });
    expect(tested.conversions).toMatchObject([{ versions: ["2", "3"], building: [], dropping: ["byCents"] }]);
    expect([await tested.client("a").get("0007"), await tested.client("a").get("0599")]).toEqual([7, 599]);
  });

  test("an upgrade is refused if its conversion fails for all of the first entries", async () => {
    const tested = await filled(20);
    const forgetful = revertTo(euros, {
      version: 2,
      previous: euros,
      convertsFrom: 1,
      convertEach: { prices: (() => {}) as never },
    });
    expect(() => tested.upgrade(forgetful)).toThrow(
      /"0000" of prices: .*must return the new value; the next 15 failed too/,
    );
    expect(await tested.client("a").get("0001")).toBe(1);
  });

  test("an index that fails for an entry leaves the entry readable, and a corrected index is built", async () => {
    const indexed = <Old>(
      version: number,
      previous: Parameters<typeof revertTo<0, 0, 0, 0, Old>>[1]["previous"],
      bad: number[],
    ) =>
      defineService({
        name: "shop",
        version,
        previous,
        commands: {},
        collections: {
          prices: collection<number>().withIndexes({ odd: (price) => failAt(bad)(price) ?? price % 2 === 1 }),
        },
        queries: {
          get: ({ prices }, key: string) => prices.get(key),
          odd: ({ prices }) => [...prices.index("odd").keys({ equals: true })],
        },
      });
    const faulty = indexed(2, euros, [3]);
    const before = await filled(4);
    const tested = unchecked((options) => before.upgrade(faulty, options));
    expect(tested.conversions[0]?.failures[0]?.error).toContain('the index odd failed for the entry "0003"');
    expect(await tested.client("a").get("0003")).toBe(3);
    expect(
      await tested
        .upgrade(indexed(3, faulty, []))
        .client("a")
        .odd(),
    ).toEqual(["0001", "0003"]);
  });

  test("convert sees converted entries in state, and the old ones in before", async () => {
    const both = defineService({
      name: "shop",
      version: 2,
      previous: euros,
      convertsFrom: 1,
      collections: { prices },
      convertEach: { prices: (old) => ({ cents: old * 100 }) },
      convert(state, before) {
        state.prices.set("sum", {
          cents: (state.prices.get("0002")?.cents ?? 0) + (before.prices.get("0002") ?? 0),
        });
      },
      commands: {},
      queries: { dearest: ({ prices }) => [...prices.index("byCents").entries({ reverse: true, limit: 1 })] },
    });
    expect(await (await filled(3)).upgrade(both).client("a").dearest()).toEqual([["sum", { cents: 202 }]]);
  });

  test("mistakes in a definition are refused where it is made", () => {
    const next = { name: "shop", version: 2, collections: { prices, fresh: prices }, commands: {} };
    const define = (members: object) => () => defineService({ ...next, previous: euros, ...members });
    expect(define({ previous: undefined, version: 1, convertEach: { prices: () => 1 } })).toThrow(
      "needs previous",
    );
    expect(define({ convertEach: { fresh: () => 1 } })).toThrow(
      "names fresh, which must be a collection of this and",
    );
    expect(define({ convertEach: () => 1 })).toThrow("takes an object with a function for each collection");
    expect(define({ repairEach: { prices: async () => 1 } })).toThrow(
      "prices must be a function that is not async",
    );
    expect(define({ collections: { prices: collection().withIndexes({ by: "cents" as never }) } })).toThrow(
      "by must be a function",
    );
    const plain = { name: "plain", initial: () => ({}), commands: {}, convertEach: {} };
    expect(() => defineService(plain)).toThrow("has no collections");
    // @ts-expect-error the result is not the new value
    defineService({ ...next, previous: euros, convertEach: { prices: (old) => old } });
  });
});

test("a client's long prefix of the highest character finds nothing", async () => {
  const calls = await withTasks();
  expect(await calls.page({ prefix: `${"\uffff".repeat(100_000)}a` })).toEqual({ entries: [], more: false });
});
