// `npm run types` checks the types in this file.
import { COLLECTION_LIMITS } from "@destiny/core/service/collections/limits";
import { expect, test } from "vitest";
import { collection, defineService, duplicateKey } from "./index.ts";
import { testService } from "./testing.ts";

type Note = { tags: string[]; cents: number };

const notes = defineService({
  name: "notes",
  collections: {
    notes: collection<Note>()
      .withSums("cents")
      .withIndexes({
        byTag: { keys: (note) => note.tags },
        byPair: { keys: (note) => note.tags.slice(0, 2).flatMap((tag) => [1, 2].map((n) => [n, tag])) },
      }),
    people: collection<{ mails: (string | null)[] }>().withIndexes({
      byMail: { keys: ({ mails }) => mails, unique: true },
    }),
    free: collection<unknown>().withIndexes({ byValue: { keys: (value) => value as never } }),
  },
  commands: {
    set: ({ notes }, [key, tags, cents = 5]: [string, string[], number?]) => notes.set(key, { tags, cents }),
    setFree: ({ free }, value: unknown) => free.set("a", value as never),
    setMails: ({ people }, [key, mails]: [string, (string | null)[]]) => people.set(key, { mails }),
    swapMails({ people }) {
      const [a, b] = [people.get("a"), people.get("b")];
      if (a && b) [a.mails, b.mails] = [b.mails, a.mails];
    },
    copyMails: ({ people }) => void Object.assign(people.get("a") ?? {}, people.get("b")),
    retag({ notes }) {
      const met: string[] = [];
      for (const [key] of notes.index("byTag").entries()) {
        met.push(key);
        for (const [other, note] of notes.entries())
          notes.set(other, { ...note, tags: [...note.tags, "", `z${key}`] });
      }
      return met;
    },
  },
  queries: {
    typed({ notes }) {
      notes.index("byPair").keys({ startsWith: [1, "a"] });
      // @ts-expect-error the first part is a number
      notes.index("byPair").keys({ startsWith: ["a"] });
      // @ts-expect-error the keys are texts
      notes.index("byTag").keys({ equals: ["a"] });
      // @ts-expect-error the keys are no lists
      notes.keys({ startsWith: ["a"] });
    },
  },
});

const tagsOf = (count: number, length = 4): string[] =>
  Array.from({ length: count }, (_, at) => `${at}`.padStart(length, "0"));

test("a range has an entry once, and its count and sum agree", async () => {
  const tested = testService(notes);
  await tested.client("ann").set(["n1", ["ab", "ac", "ab"]]);
  await tested.client("ann").set(["n2", ["aa", "ad"]]);
  const byTag = tested.state.notes.index("byTag");
  expect([...byTag.keys({ prefix: "a" })]).toEqual(["n2", "n1"]);
  expect([byTag.count(), byTag.sum("cents"), byTag.count({ equals: "ab" })]).toEqual([2, 10, 1]);
});

test("a loop meets each entry once while its entries get keys behind and ahead of it", async () => {
  const ann = testService(notes).client("ann");
  await ann.set(["n1", ["a"]]);
  await ann.set(["n2", ["b"]]);
  expect(await ann.retag()).toEqual(["n1", "n2"]);
});

test("a change writes only the rows of the keys that differ, also if a summed field changes", () => {
  const service = notes.create();
  const writesOf = (run: () => void): string[] => {
    const names: string[] = [];
    service.state.entryWatchers?.add((name) => void names.push(name));
    run();
    return names.filter((name) => name.includes("##"));
  };
  service.apply(notes.command("set", ["n", tagsOf(50)]));
  const changed = [...tagsOf(49), "new"];
  expect(writesOf(() => service.apply(notes.command("set", ["n", changed, 9])))).toEqual([
    expect.stringContaining("s0049  n"),
    expect.stringContaining("snew  n"),
  ]);
});

test("a page that finds only repeated entries ends, and the pages together have each entry once", async () => {
  const tested = testService(notes);
  const keys = tagsOf(10);
  for (const key of keys) await tested.client("ann").set([key, tagsOf(1_000)]);
  await tested.client("ann").set(["last", ["z"]]);
  const first = tested.state.notes.index("byTag").page();
  const second = tested.state.notes.index("byTag").page({ after: first.next });
  expect([first, second].map(({ entries }) => entries.map(([key]) => key))).toEqual([keys, ["last"]]);
  expect(second.more).toBe(false);
});

test("each key of a unique index belongs to one entry", async () => {
  const tested = testService(notes);
  const ann = tested.client("ann");
  const outcomeOf = (call: Promise<unknown>) =>
    call.then(
      () => "ok",
      (error) => duplicateKey.is(error) && error.message,
    );
  const taken = 'another entry of people has the key "y" in the unique index byMail';
  await ann.setMails(["a", ["x", "y", "x", null]]);
  expect(await outcomeOf(ann.setMails(["b", ["w", "y"]]))).toBe(taken);
  await ann.setMails(["a", ["x", "z"]]);
  await ann.setMails(["b", ["y", null]]);
  expect([await outcomeOf(ann.copyMails()), await outcomeOf(ann.swapMails())]).toEqual([taken, "ok"]);
  expect([...tested.state.people.index("byMail").keys({ equals: "z" })]).toEqual(["b"]);
});

test.each<[string, unknown, string]>([
  ["no list", "abc", "keys must return a list of keys, not a value of the type string"],
  ["an object as a key", [{}], "a key is a text, a number, a boolean or a list of these"],
  ["too many keys", tagsOf(COLLECTION_LIMITS.keysOfEntryMax + 1), "may have 1000 different keys"],
  ["too large keys", tagsOf(400, 80), "have 33200 bytes, and may have 32768"],
])("a write with %s is refused", async (_, value, cause) => {
  await expect(testService(notes).client("ann").setFree(value)).rejects.toMatchObject({
    message: expect.stringContaining(cause),
    refusal: { code: "INDEX_KEY_FAILED" },
  });
});

test("equal keys count once towards the limit", async () => {
  await testService(notes)
    .client("ann")
    .setFree([...tagsOf(1_000), ...tagsOf(1_000)]);
});

test("an index has key or keys", () => {
  const both = collection<string>().withIndexes({
    by: { key: (text) => text, keys: (text: string) => [text] },
  });
  expect(() => defineService({ name: "both", collections: { both }, commands: {} })).toThrow(
    "the index by: give key or keys, not both",
  );
});

test.each([true, false])(
  "a version builds an index anew whose function turns from key to keys (in place: %s)",
  async (isInPlace) => {
    const both = (pair: [string, string]) => pair;
    const pairs = collection<[string, string]>();
    const shared = { name: "pairs", commands: {} };
    const v1 = defineService({
      ...shared,
      collections: { pairs: pairs.withIndexes({ by: both }) },
      initial: ({ pairs }) => pairs.set("p", ["a", "b"]),
    });
    const collections = { pairs: pairs.withIndexes({ by: { keys: both } }) };
    const v2 = defineService({ ...shared, version: 2, collections, ...(isInPlace ? {} : { previous: v1 }) });
    const by = testService(v1).upgrade(v2).state.pairs.index("by");
    expect([[...by.keys({ equals: "b" })], by.count({ equals: "a" })]).toEqual([["p"], 1]);
  },
);
