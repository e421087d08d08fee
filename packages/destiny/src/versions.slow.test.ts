// `npm run types` checks the types in this file.

import { expect, expectTypeOf, test } from "vitest";
import { collection, defineService, type OrderedCollection, revertTo } from "./index.ts";
import { testService } from "./testing.ts";

const counter = defineService({
  name: "counter",
  initial: () => ({ count: 0 }),
  commands: {
    add(state, by: number) {
      state.count += by;
    },
    addLater: (_state, by: number, { now, schedule }) => schedule(now + 10, "add", by),
  },
  queries: { all: (state) => ({ ...state }) },
});

const history = defineService({
  name: "counter",
  version: 2,
  previous: counter,
  convertsFrom: 1,
  initial: () => ({ added: [] as number[] }),
  convert(state) {
    expectTypeOf(state.count).toEqualTypeOf<number>();
    if (state.count < 0) throw new Error("a negative count");
    return { added: [state.count] };
  },
  commands: { add: (state, by: number) => void state.added.push(by) },
  queries: { all: (state) => ({ ...state }) },
  fromPrevious: { calls: { add: "unchanged" } },
});

const users = defineService({
  name: "users",
  collections: { users: collection<string>(), drafts: collection<string>() },
  commands: {
    add({ users, drafts }, { from, to }: { from: number; to: number }) {
      for (let id = from; id < to; id += 1) users.set(`${id}`, `Ada ${id}`);
      drafts.set("first", "text");
    },
  },
  queries: { get: ({ users }, id: string) => users.get(id) },
});

type Person = { first: string; last: string };

const people = defineService({
  name: "users",
  version: 2,
  previous: users,
  convertsFrom: 1,
  collections: { users: collection<Person>(), byLast: collection<string>() },
  convert(state, before) {
    expectTypeOf(state.users).toEqualTypeOf<OrderedCollection<Person>>();
    expectTypeOf(before.users).toEqualTypeOf<OrderedCollection<string>>();
    for (const [id, name] of before.users.entries()) {
      const [first = "", last = ""] = name.split(" ");
      state.users.set(id, { first, last });
      state.byLast.set(last, id);
    }
    state.drafts.delete("first");
  },
  commands: {},
  queries: { find: ({ users, byLast }, last: string) => users.get(byLast.get(last) ?? "") },
});

/** A version after `counter` with this conversion. */
const converting = (convert: (state: { count: number }) => unknown) =>
  defineService({
    name: "counter",
    version: 2,
    previous: counter,
    convertsFrom: 1,
    initial: () => ({}),
    commands: {},
    convert: convert as () => object,
  });

test("the new version gets the converted state, and runs the commands that the old one scheduled", async () => {
  const before = testService(counter);
  await before.client("a").add(3);
  await before.client("a").addLater(4);
  const after = before.upgrade(history);
  after.advance(10);
  expect(await after.client("a").all()).toEqual({ added: [3, 4] });
});

test("a conversion may change the state in place, and the conversions of skipped versions run in order", async () => {
  const titled = defineService({
    name: "counter",
    version: 3,
    previous: history,
    convertsFrom: 2,
    initial: () => ({ added: [] as number[], title: "" }),
    convert(state) {
      state.title = `${state.added.length} entry`;
    },
    commands: {},
    queries: { all: (state) => ({ ...state }) },
  });
  expect(await testService(counter).upgrade(titled).client("a").all()).toEqual({
    added: [0],
    title: "1 entry",
  });
});

test.each([
  ["throws", () => JSON.parse("{"), /conversion of the data to version 2 failed: .*JSON/],
  ["returns no state", () => 7, /must return the new state/],
  ["returns no plain data", () => ({ at: new Map() }), /not plain data/],
  ["is async", async () => ({}), /must not be async/],
  ["goes on after a use of Intl", () => ({ at: typeof new Intl.DateTimeFormat().format() }), /Intl cannot/],
  ["reads the clock", () => ({ at: Date.now() }), /Date.now\(\) cannot be used here/],
  ["writes too much", () => ({ text: "x".repeat(2 ** 24) }), /may write 16777216 bytes/],
])("a conversion that %s changes nothing", async (_, convert, message) => {
  const tested = testService(counter);
  const next = converting((state) => {
    state.count = 99;
    return convert();
  });
  expect(() => tested.upgrade(next)).toThrow(message);
  expect(await tested.client("a").all()).toEqual({ count: 0 });
});

test("collections are added, converted and removed", async () => {
  const before = testService(users);
  await before.client("a").add({ from: 0, to: 3 });
  expect(await before.upgrade(people).client("a").find("2")).toEqual({ first: "Ada", last: "2" });
});

test("convert gets the earlier version's collections first", () => {
  const common = { name: "order", commands: {} };
  const first = defineService({ ...common, collections: { kept: collection(), dropped: collection() } });
  let names: string[] = [];
  const second = defineService({
    ...common,
    version: 2,
    previous: first,
    convertsFrom: 1,
    collections: { added: collection(), kept: collection() },
    convert(state) {
      names = Object.keys(state);
    },
  });
  testService(first).upgrade(second);
  expect(names).toEqual(["kept", "dropped", "added"]);
});

test("a collection that is left out must be empty", async () => {
  const forgetful = defineService({
    name: "users",
    version: 2,
    commands: {},
    previous: users,
    convertsFrom: 1,
    collections: { users: collection<string>() },
    convert: (state) => state.users.set("0", "changed"),
  });
  const tested = testService(users);
  await tested.client("a").add({ from: 0, to: 1 });
  expect(() => tested.upgrade(forgetful)).toThrow(/lacks the collection drafts, which is not empty/);
  expect(await tested.client("a").get("0")).toBe("Ada 0");
});

test("a conversion that touches too many entries fails, also if it catches the error", () => {
  const greedy = defineService({
    name: "users",
    version: 2,
    commands: {},
    previous: users,
    convertsFrom: 1,
    collections: { users: collection<string>() },
    convert(state) {
      try {
        for (let id = 0; id <= 10_000; id += 1) state.users.has(`${id}`);
      } catch {
        // The conversion goes on as if it were complete.
      }
    },
  });
  expect(() => testService(users).upgrade(greedy)).toThrow(/may touch 10000 entries.*convertEach/);
});

test("revertTo brings back earlier functions as a further version", async () => {
  const again = revertTo(counter, {
    version: 3,
    previous: history,
    convertsFrom: 2,
    convert: ({ added }) => ({ count: added.reduce((sum, each) => sum + each, 0) }),
  });
  const bad = testService(counter).upgrade(history);
  await bad.client("a").add(5);
  expect(() => bad.upgrade(counter)).toThrow(/version 1 does not follow the service "counter", version 2/);
  const mended = bad.upgrade(again);
  await mended.client("a").add(1);
  expect(await mended.client("a").all()).toEqual({ count: 6 });
});

test("revertTo keeps the collections of the version that is taken back", async () => {
  const again = revertTo(users, {
    version: 3,
    previous: people,
    convertsFrom: 2,
    convert(state, before) {
      for (const [id, { first, last }] of before.users.entries()) state.users.set(id, `${last}, ${first}`);
    },
  });
  const before = testService(users);
  await before.client("a").add({ from: 0, to: 1 });
  expect(await before.upgrade(people).upgrade(again).client("a").get("0")).toBe("0, Ada");
});

test("a version that cannot follow its previous one is refused where it is defined", () => {
  const plain = { name: "counter", initial: () => ({ count: 0 }), commands: {} };
  expect(() => defineService({ ...plain, previous: counter })).toThrow(/give each version its own/);
  expect(() => defineService({ ...plain, version: 2, previous: users })).toThrow(
    /all versions have one name/,
  );
  expect(() => defineService({ ...plain, name: "users", version: 2, previous: users })).toThrow(
    /must have collections/,
  );
  expect(() => defineService({ ...plain, convert: () => undefined })).toThrow(
    /needs previous.*raise version/,
  );
  expect(() => defineService({ ...plain, version: 2, previous: plain as never })).toThrow(
    /what defineService returns/,
  );
  // @ts-expect-error the result is not the new state
  defineService({ ...plain, version: 2, previous: counter, convert: ({ count }) => ({ count: `${count}` }) });
});

test("a conversion that changes a built-in through a stored key fails, and changes nothing", async () => {
  const keys = defineService({
    name: "keys",
    initial: () => ({ section: "" }),
    commands: { set: (state, section: string) => void Object.assign(state, { section }) },
  });
  const sections = defineService({
    name: "keys",
    version: 2,
    previous: keys,
    convertsFrom: 1,
    initial: () => ({}),
    convert: ({ section }) => ({
      look: Object.assign(Reflect.get({ look: {} }, section), { isAdmin: true }),
    }),
    commands: {},
  });
  const upgradeWith = async (section: string) => {
    const before = testService(keys);
    await before.client("alice").set(section);
    before.upgrade(sections);
  };
  await upgradeWith("look");
  await expect(upgradeWith("__proto__")).rejects.toThrow(/built-in/);
  expect("isAdmin" in {}).toBe(false);
});
