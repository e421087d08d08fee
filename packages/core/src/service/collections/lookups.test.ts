import { expect, test } from "vitest";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { defineService } from "../defining/define-service.ts";
import { RECENT_VALUES, REREAD_VALUES_MAX } from "../storage/lookups.ts";
import { decodeJson, encodeJson, type Json } from "../values/canonical-json.ts";
import { collection } from "./collection.ts";
import type { StoredCollection } from "./stored-collection.ts";

type User = { email: string; city: string; credit: number };
type Body = (users: StoredCollection, first: User) => unknown;

const indexed = collection<User>().withIndexes({ byEmail: ({ email }) => email, byCity: ({ city }) => city });
const find = (users: StoredCollection, email: string) => [...users.index("byEmail").keys({ equals: email })];
let reads = 0;

/** Runs `body` in a command that has added so many users after the first, each after a lookup. */
function afterLookups(count: number, body: Body): Json {
  const run = ({ users }: { users: StoredCollection }): unknown => {
    const first = { email: "old", city: "Bern", credit: 0 };
    users.set("first", first);
    for (let at = 0; at < count; at += 1) {
      find(users, `e${at}`);
      const counted = { enumerable: true, get: () => Math.sign(++reads) };
      users.set(`u${at}`, Object.defineProperty({ email: `e${at}` }, "counted", counted));
    }
    return body(users, first);
  };
  const collections = { users: indexed.withSums("credit") };
  const service = defineService({ name: "s", collections, commands: { run } } as never).create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  reads = 0;
  return decodeJson(service.apply(encodeJson(["run"])));
}

const changeAndFind: Body = (users, first) => {
  first.email = "new";
  return find(users, "new");
};

test("the reads of many lookups grow with their number, and not with its square", () => {
  afterLookups(1_000, () => null);
  expect(reads).toBeLessThan(REREAD_VALUES_MAX + 1_000 * (RECENT_VALUES + 5));
});

test("few lookups see every change in place", () => {
  expect(afterLookups(100, changeAndFind)).toEqual(["first"]);
});

test("later lookups see the change of a value that was got again, also with a lookup in between", () => {
  const found = afterLookups(200, (users) => {
    const first = users.get("first") as User;
    return [find(users, "new"), changeAndFind(users, first)];
  });
  expect(found).toEqual([[], ["first"]]);
});

test.each<[string, Body]>([
  ["ends", () => null],
  ["gets the entry", (users) => users.get("first")],
  ["sets the entry", (users, first) => users.set("first", first)],
  ["deletes the entry", (users) => users.delete("first")],
  ["catches the error", (users) => void expect(() => users.get("first")).toThrow()],
])("a change that a lookup has missed fails a command that then %s", (_, then) => {
  expect(() => afterLookups(200, (...given) => [changeAndFind(...given), then(...given) ?? null])).toThrow(
    'a lookup in the index byEmail may have missed a change in place of the entry "first" of users',
  );
});

test("a change that a sum has missed fails the command", () => {
  const body: Body = (users, first) => [first.credit++, users.sum("credit")];
  expect(() => afterLookups(200, body)).toThrow("a sum may have missed");
});

test("a change that no lookup could have shown is saved", () => {
  const found = afterLookups(200, (users, first) => {
    Object.assign(first, { city: "Graz", credit: 5 });
    find(users, "old");
    users.get("first");
    return [...users.index("byCity").keys({ equals: "Graz" }), users.sum("credit")];
  });
  expect(found).toEqual(["first", 5]);
});

test("a lookup does not bring back a value that was changed and then deleted", () => {
  const found = afterLookups(2, (users, first) => [users.delete("first"), changeAndFind(users, first)]);
  expect(found).toEqual([true, []]);
});
