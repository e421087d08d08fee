import { expect, test } from "vitest";
import { defineService } from "../defining/define-service.ts";
import type { Collection } from "../interface/collection-types.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { Convertible } from "../versions/convertible.ts";
import { collection } from "./collection.ts";

const collections = { notes: collection<number>() };
const initial = ({ notes }: { notes: Collection<number> }): void => {
  for (const key of ["a", "b"]) notes.set(key, 1);
};
const notes = defineService({
  name: "notes",
  collections,
  initial,
  commands: {
    list: ({ notes }, range: unknown) => [...notes.entries(range as never)].map(([key]) => key),
    set: ({ notes }, options: unknown) => Reflect.apply(notes.set, notes, ["a", 2, options]),
  },
});

test.each<["list" | "set", unknown, string]>([
  [
    "list",
    { prefx: "a" },
    'a range of notes: there is no option "prefx" (did you mean "prefix"?), only prefix, startsWith, from, to, reverse, after, until, limit',
  ],
  ["list", { limit: 0 }, "a range of notes: limit must be a whole number from 1 on"],
  [
    "list",
    "a",
    "a range of notes: the options must be an object with any of prefix, startsWith, from, to, reverse, after, until, limit",
  ],
  ["list", { from: 7 }, "a range of notes: from must be a string"],
  ["list", { reverse: "no" }, "a range of notes: reverse must be a boolean"],
  ["set", { ttl: 5 }, "notes.set takes no options"],
])("%s with %j is refused", (name, options, message) => {
  const service = notes.create();
  expect(() => service.apply(notes.command(name, options))).toThrow(new Error(message));
  expect(decodeJson(service.apply(notes.command("list", { from: "a", reverse: true })))).toEqual(["b", "a"]);
});

test("the ranges of initial and of convert are checked", () => {
  const list = ({ notes }: { notes: Collection<number> }): void =>
    void notes.keys({ prefx: "a" } as never).next();
  const next = defineService({
    name: "notes",
    version: 2,
    previous: notes,
    collections,
    initial: list,
    convert: list,
    commands: {},
  });
  expect(() => new Convertible(notes.create(), [notes, next]).prepare("2")).toThrow('no option "prefx"');
  expect(() => next.create()).toThrow('no option "prefx"');
});
