import { describe, expect, test } from "vitest";
import { collection, defineService, duplicateKey, indexBuilding, revertTo } from "./index.ts";
import { testService } from "./testing.ts";

// biome-ignore lint/suspicious/noExplicitAny: these tests make the mistakes that types would prevent.
type Free = any;
type Body = (state: Free) => unknown;

const any = (...given: unknown[]): Free => (collection as Free)(...given);
let body: Body;

/** A service whose one command runs {@link body}. */
function define(collections: object, more: object = {}): Free {
  const commands = { run: (state: Free) => body(state) };
  return defineService({ name: "any", collections, commands, ...more } as Free);
}

function after(previous: Free, collections: object, more: object = {}): Free {
  return define(collections, {
    previous,
    convertsFrom: previous.version,
    version: Number(previous.version) + 1,
    ...more,
  });
}

const start = (service: Free): Free => testService(service);

function run(tested: Free, next: Body): Promise<Free> {
  body = next;
  return tested.client("alice").run();
}

const byMail = { key: (user: Free) => user.mail, unique: true };
const SHOP = {
  days: any().withKey("number"),
  lines: any()
    .withKey(["string", "number"])
    .withSums("cents")
    .withIndexes({ byTag: ({ tag }: Free) => [tag ?? null] }),
  users: any().withIndexes({ byMail }),
};
const shop = define(SHOP, {
  initial({ days, lines, users }: Free) {
    for (const day of [10, 9, -1.5, 0]) days.insert(day, day);
    lines.insert(["a", 10], { cents: 1, tag: "x" });
    lines.insert(["a", 9], { cents: 2 });
    lines.insert(["ab", 1], { cents: 4, tag: "x" });
    for (const name of ["ada", "bob"]) users.insert(name, { mail: `${name}@` });
  },
});

describe("declarations", () => {
  test.each([
    ["withKey takes", any().withKey("boolean")],
    ["withKey takes", any().withKey([])],
    ["withKey takes", any().withKey(["date"])],
    ["withKey takes", any().withKey()],
    ["withKey() got an argument", any().withKey("string", "number")],
    ["collection() got an argument", any(undefined, { key: "number" })],
    ["withIndexes() got an argument", any().withIndexes({}, { unique: true })],
    ["withSums takes the names of up to 8", any().withSums(["cents"])],
    ["withSums takes the names of up to 8", any().withSums(..."abcdefghi")],
    ["no paths with dots", any().withSums("total.cents")],
    ["uniqe", any().withIndexes({ byMail: { key: byMail.key, uniqe: true } })],
    ["unique must be a boolean", any().withIndexes({ byMail: { ...byMail, unique: "yes" } })],
    ["byMail must be a function", any().withIndexes({ byMail: { unique: true } })],
  ])("a mistake is named: %s", (text, all) => {
    expect(() => start(define({ all }))).toThrow(text);
  });

  test("a collection takes no options, and its name has a limit", () => {
    expect(() => any({ key: "number" })).toThrow("collection() takes no options");
    expect(() => start(define({ ["n".repeat(201)]: any() }))).toThrow("a name may have 200 characters");
  });
});

describe("calls", () => {
  test.each<[string, Body]>([
    ["a key in days is a number, not string", ({ days }) => days.get("1")],
    ["a key in days is a number, not NaN", ({ days }) => days.set(Number.NaN, 1)],
    ["a key in lines is [string, number], not [string]", ({ lines }) => lines.has(["a"])],
    ["not [string, number, number]", ({ lines }) => lines.delete(["a", 1, 2])],
    ["not [string, null]", ({ lines }) => lines.insert(["a", null], {})],
    [
      "lines: a key has 1030 bytes of JSON, and may have 1024",
      ({ lines }) => lines.set(["a".repeat(1_024), 1], {}),
    ],
    ["declare the collection with withKey", ({ users }) => users.get(1)],
    ["the beginning of [string, number], not string", ({ lines }) => lines.page({ prefix: "a" })],
    ["a number has no prefix", ({ days }) => days.count({ prefix: 1 })],
    ["form", ({ days }) => days.page({ form: 1 })],
    ["a count in days", ({ days }) => days.count({ limit: 1 })],
    ["a count in lines", ({ lines }) => lines.count(["a"])],
    ["a sum in lines", ({ lines }) => lines.index("byTag").sum("cents", { reverse: true })],
    ["days.insert takes no options", ({ days }) => days.insert(1, 1, { replace: true })],
    ['lines has no summed field "tag"', ({ lines }) => lines.sum("tag")],
    [
      'field cents of the entry ["b", 1] of lines must be',
      ({ lines }) => lines.set(["b", 1], { cents: "1" }),
    ],
    ["the summed field cents", ({ lines }) => lines.set(["b", 1], 5)],
    ["between -2^53 and 2^53", ({ lines }) => lines.set(["b", 1], { cents: 2 ** 53 })],
    ['lines.get(["b", 1])', ({ lines }) => lines.set(["b", 1], { at: new Map() })],
    ["a part of a key is undefined", ({ lines }) => lines.index("byTag").count({ equals: [undefined] })],
    ["and not null", ({ lines }) => lines.index("byTag").count({ equals: null })],
  ])("a mistake is named: %s", async (text, mistake) => {
    await expect(run(start(shop), mistake)).rejects.toThrow(text);
  });

  test("initial can change a value in place", () => {
    const initial: Body = ({ all }) => [all.set("a", { n: 1 }), Object.assign(all.get("a"), { n: 2 })];
    expect(start(define({ all: any() }, { initial })).state.all.get("a")).toEqual({ n: 2 });
  });

  test("a named member of a stored list is frozen with the list", async () => {
    const list = Object.assign([1], { groups: {} });
    await run(start(define({ all: any() })), ({ all }) => all.set("a", list));
    expect(Object.isFrozen(list.groups)).toBe(true);
  });

  test("keys are ordered and selected by their parts", () => {
    const { days, lines } = start(shop).state;
    expect([...days.keys()]).toEqual([-1.5, 0, 9, 10]);
    expect([...days.keys({ after: days.page({ limit: 2 }).next })]).toEqual([9, 10]);
    expect([days.has(-0), days.count({ from: 0, to: 10 })]).toEqual([true, 2]);
    expect([...lines.keys({ prefix: ["a"] })].join(" ")).toBe("a,9 a,10");
    expect([...lines.index("byTag").keys({ to: [false] })]).toEqual([["a", 9]]);
    expect([lines, lines.index("byTag")].map((each) => each.count({ prefix: [] }))).toEqual([3, 3]);
  });

  test("insert refuses a key that exists, and a command can catch the refusal", async () => {
    const tested = start(shop);
    const error = await run(tested, ({ lines }) => lines.insert(["a", 9], {})).catch((each) => each);
    expect(duplicateKey.is(error) && error.refusal.data).toEqual({ collection: "lines" });
    expect(error.message).toBe('lines already has the key ["a", 9]');
    const caught = run(tested, ({ users }) => {
      try {
        return users.insert("eve", { mail: "ada@" });
      } catch (thrown) {
        return duplicateKey.is(thrown) && thrown.refusal.data;
      }
    });
    expect([await caught, tested.state.users.size]).toEqual([{ collection: "users", index: "byMail" }, 2]);
  });

  test("counts and sums see the command's changes, and keep no rounding error", async () => {
    const seen = await run(start(shop), ({ lines }) => {
      Object.assign(lines.get(["a", 9]), { cents: 8, tag: "x" });
      lines.delete(["ab", 1]);
      for (const [at, cents] of [2 ** 52, 0.1, null, -(2 ** 52)].entries()) lines.set(["c", at], { cents });
      const byTag = lines.index("byTag");
      const x = { equals: ["x"] };
      return [byTag.count(x), byTag.sum("cents", x), lines.sum("cents", { prefix: ["c"] }), lines.count()];
    });
    expect(seen).toEqual([2, 9, 0.1, 6]);
  });
});

describe("a unique index", () => {
  const change = (users: Free, name: string, mail: unknown) => Object.assign(users.get(name), { mail });

  test.each<[string, Body]>([
    ["set", (users) => users.set("bob", { mail: "ada@" })],
    ["a change in place", (users) => change(users, "bob", "ada@")],
    ["two changes in place", (users) => [change(users, "ada", "new"), change(users, "bob", "new")]],
    [
      "a change and an insert",
      (users) => [change(users, "ada", "new"), users.insert("eve", { mail: "new" })],
    ],
    ["a swap with set", (users) => [users.set("ada", { mail: "bob@" }), users.set("bob", { mail: "ada@" })]],
  ])("refuses a duplicate by %s", async (_, write) => {
    const tested = start(shop);
    await expect(run(tested, ({ users }) => void write(users))).rejects.toSatisfy(duplicateKey.is);
    expect(tested.state.users.index("byMail").page()).toEqual(start(shop).state.users.page());
  });

  test.each<[string, Body, string]>([
    ["a swap in place", (users) => [change(users, "ada", "bob@"), change(users, "bob", "ada@")], "bob,ada"],
    [
      "a swap around a lookup",
      (users) => [change(users, "ada", "bob@"), users.index("byMail").count(), change(users, "bob", "ada@")],
      "bob,ada",
    ],
    ["a freed key", (users) => [change(users, "ada", null), users.set("eve", { mail: "ada@" })], "eve,bob"],
    ["a deleted key", (users) => [users.delete("ada"), users.set("eve", { mail: "ada@" })], "eve,bob"],
    ["an entry's own key", (users) => users.set("ada", { mail: "ada@", age: 1 }), "ada,bob"],
    [
      "equal keys with null",
      (users) => ["ada", "bob"].map((name) => change(users, name, [1, null])),
      "ada,bob",
    ],
  ])("takes %s", async (_, write, listed) => {
    const tested = start(shop);
    await run(tested, ({ users }) => void write(users));
    expect([...tested.state.users.index("byMail").keys()].join()).toBe(listed);
  });

  test("refuses duplicates in initial and in convert", () => {
    const twice: Body = ({ users }) => ["x", "y"].map((name) => users.set(name, { mail: "m" }));
    const text = 'another entry of users has the key "m" in the unique index byMail';
    expect(() => start(define(SHOP, { initial: twice }))).toThrow(text);
    expect(() => start(shop).upgrade(after(shop, SHOP, { convert: twice }))).toThrow(text);
  });
});

describe("upgrades", () => {
  const initial: Body = ({ users }) =>
    ["a", "b", "a"].map((mail, at) => users.set(`u${at}`, { mail, age: at + 1 }));
  const plain = define({ users: any() }, { initial });
  const indexed = define({ users: any().withIndexes({ byMail: byMail.key }) }, { initial });

  test("without a preparation, a unique index over duplicates names the entry, and works once that is changed", async () => {
    const tested = start(plain).upgrade(after(plain, { users: SHOP.users }), { steps: 0 });
    const set = (name: string, mail: string) => run(tested, ({ users }) => users.set(name, { mail }));
    await expect(set("new", "c")).rejects.toSatisfy(indexBuilding.is);
    await set("u1", "b");
    tested.runSteps();
    const error =
      'the entry "u2" cannot be indexed: another entry of users has the key "a" in the unique index byMail';
    expect(tested.conversions).toMatchObject([{ isRunning: false, failures: [{ key: "u2", error }] }]);
    expect(() => tested.state.users.index("byMail").count()).toThrow(error);
    await expect(run(tested, ({ users }) => users.index("byMail").count())).rejects.toThrow(
      /repaired: the replicas' logs/,
    );
    await expect(set("new", "d")).rejects.toThrow("until all failed entries are repaired");
    await expect(set("u2", "b")).rejects.toSatisfy(duplicateKey.is);
    await run(tested, ({ users }) => Object.assign(users.get("u2"), { mail: "c" }));
    expect([tested.conversions, tested.state.users.index("byMail").count()]).toEqual([[], 3]);
  });

  test("without a preparation, entries get their new sums in steps", async () => {
    const v2 = after(indexed, { users: any().withIndexes({ byMail: byMail.key }).withSums("age") });
    const tested = start(indexed).upgrade(v2, { steps: 0 });
    expect(tested.conversions).toMatchObject([{ summing: ["age"] }]);
    await run(tested, ({ users }) => users.insert("u3", { mail: "a", age: 10 }));
    expect(tested.state.users.count()).toBe(4);
    await expect(run(tested, ({ users }) => users.sum("age"))).rejects.toSatisfy(indexBuilding.is);
    tested.runSteps();
    expect(tested.state.users.index("byMail").sum("age", { equals: "a" })).toBe(14);
  });

  test("convert is not advised to try again later", () => {
    const v2 = after(
      indexed,
      { users: any().withSums("age") },
      { convert: ({ users }: Free) => users.sum("age") },
    );
    expect(() => start(indexed).upgrade(v2)).toThrow("that work begins only after convert");
  });

  test("a sum of a field that is no number stops the upgrade", () => {
    const v2 = after(plain, { users: any().withSums("mail") });
    expect(() => start(plain).upgrade(v2)).toThrow('the summed field mail of the entry "u0"');
  });

  test("only an empty collection can change the type of its keys", async () => {
    const tested = start(plain);
    const v2 = after(plain, { users: any().withKey("number") });
    expect(() => tested.upgrade(v2)).toThrow(
      "stored in users is a string, and the program declares a number",
    );
    await run(tested, ({ users }) => [...users.keys()].map((key) => users.delete(key)));
    await run(tested.upgrade(v2), ({ users }) => users.insert(1, {}));
    expect([...tested.state.users.keys()]).toEqual([1]);
  });

  const numbered = after(
    indexed,
    { people: SHOP.lines },
    {
      convert({ users, people }: Free) {
        for (const [key, { mail, age }] of users.entries()) {
          people.insert([mail, people.index("byTag").count({ equals: [null] })], { cents: age });
          users.delete(key);
        }
      },
    },
  );

  test("convert moves entries to typed keys, and can look up null", () => {
    const { people } = start(indexed).upgrade(numbered).state;
    expect([[...people.keys()].join(" "), people.sum("cents")]).toEqual(["a,0 a,2 b,1", 6]);
  });

  test("revertTo keeps a collection with typed keys for a later version", () => {
    const v3 = revertTo(indexed, { version: 3, previous: numbered });
    const tested = start(indexed)
      .upgrade(numbered)
      .upgrade(v3)
      .upgrade(after(v3, { people: SHOP.lines }));
    expect(tested.state.people.sum("cents", { prefix: ["a"] })).toBe(4);
  });

  test.each([0, undefined])("revertTo after %s steps keeps all entries", async (steps) => {
    const v2 = after(indexed, { users: SHOP.users.withSums("age") });
    const tested = start(indexed)
      .upgrade(v2, { steps, prepare: false })
      .upgrade(revertTo(indexed, { version: 3, previous: v2 }));
    await run(tested, ({ users }) => users.set("u3", { mail: "a", age: "any" }));
    expect([...tested.state.users.index("byMail").keys()]).toEqual(["u0", "u2", "u3", "u1"]);
    expect(tested.conversions).toEqual([]);
  });
});
