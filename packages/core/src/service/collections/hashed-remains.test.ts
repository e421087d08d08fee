// The stored entries in this file are those that hashed collections had.
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../state-tree/node-store.ts";
import { StateTree } from "../../state-tree/state-tree.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";
import { defineService } from "../defining/define-service.ts";
import type { Service } from "../interface/service.ts";
import { jsonText } from "../values/canonical-json.ts";
import { Convertible } from "../versions/convertible.ts";
import { collection } from "./collection.ts";
import { findHashedCollection } from "./hashed-remains.ts";

type Stored = Readonly<Record<string, string>>;

const indexed = defineService({
  name: "notes",
  collections: { notes: collection<number>().withIndexes({ byValue: (value) => value }) },
  commands: { set: ({ notes }, key: string) => notes.set(key, 1) },
  queries: { size: ({ notes }) => notes.size },
});

const headOf = (size: number, next = 1): string => jsonText({ height: 0, next, root: 0, size });

function catalogOf(placement: object = {}): string {
  const counts = { generation: 0, total: 0, remaining: 0, failed: 0, pass: 0 };
  const indexes = [{ name: "byValue", id: 1, isComplete: true }];
  const layout = { name: "notes", ...counts, conversions: [], indexes, cursor: null, ...placement };
  return jsonText({ layouts: [layout], dropped: [], nextIndexId: 2 });
}

const MOVING = catalogOf({ isOrdered: true, move: { total: 2, from: { "##1#": "" } } });
const ONE_NOTE: Stored = { "notes:a": "1", "notes#": headOf(1), "notes#0": '["a"]' };
/** The index has once had 1,200 nodes. */
const EMPTIED: Stored = {
  "##": catalogOf(),
  "notes#": headOf(0),
  "notes#0": "[]",
  "##1#": headOf(0, 1_200),
  "##1#0": "[]",
};

/** A service whose entries are in a tree. `replace` writes into that tree, as a state transfer does. */
function start() {
  const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
  const tree = new StateTree(new HotNodes(digestOf, new MemoryNodes()));
  const entries = new PartEntries(tree, Part.Map);
  const open = (version: { create(): Service }): Service => {
    const service = version.create();
    service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
    service.state.moveInto?.(entries);
    return service;
  };
  const replace = (stored: Stored): void => {
    for (const [name, value] of Object.entries(stored)) entries.put(encodeUtf8(name), encodeUtf8(value));
    tree.adopt(tree.capture().root);
  };
  const hashed = (): Stored =>
    Object.fromEntries([...entries.entries()].map(({ key, value }) => [key, value].map(decodeUtf8)));
  return { service: open(indexed), entries, open, replace, hashed };
}

test.each<[string, Stored]>([
  ["entries and no catalog", ONE_NOTE],
  ["entries and a catalog", { ...ONE_NOTE, "##": catalogOf() }],
  ["entries that are moving", { ...ONE_NOTE, "##": MOVING }],
  ["only rows left to move", { "##": MOVING, "##1#": headOf(1) }],
])("a hashed collection with %s is found, and refused when the state arrives", (_, stored) => {
  const { service, entries, replace } = start();
  if (stored["##"] === MOVING) service.apply(indexed.command("set", "moved"));
  service.query(indexed.query("size"));
  expect(findHashedCollection(entries)).toBeUndefined();
  replace(stored);
  expect(findHashedCollection(entries)).toBe("notes");
  const refusal = "the collection notes is stored in an older form, so the data needs destiny migrate";
  expect(() => service.state.background?.checkProgram()).toThrow(refusal);
  expect(() => service.query(indexed.query("size"))).toThrow(refusal);
  expect(() => service.apply(indexed.command("set", "b"))).toThrow(refusal);
});

test("a hashed index with rows is refused", () => {
  const { service, replace } = start();
  replace({ ...EMPTIED, "##1#": headOf(1) });
  expect(() => service.state.background?.checkProgram()).toThrow("needs destiny migrate");
});

test("a collection that was emptied and left out during its move is not in the way", () => {
  const { entries, open, replace } = start();
  replace({ ...EMPTIED, "##": MOVING });
  expect(findHashedCollection(entries)).toBeUndefined();
  const { state } = open(defineService({ name: "notes", collections: {}, commands: {} }));
  expect(state.background?.isPending()).toBe(false);
});

test("other entries with the names of heads and of the catalog are no collection", () => {
  const { entries, replace } = start();
  replace({ "notes:a": "1", "notes#": '{"size":1}', "##": "{" });
  entries.put(encodeUtf8("bytes#"), Uint8Array.of(0xff));
  entries.put(Uint8Array.of(0xff, 0x23), Uint8Array.of(1));
  expect(findHashedCollection(entries)).toBeUndefined();
});

test("an empty hashed collection is ordered from its next write on, and its trees stay", () => {
  const { service, entries, replace, hashed } = start();
  replace(EMPTIED);
  service.query(indexed.query("size"));
  expect([findHashedCollection(entries), hashed()]).toEqual([undefined, EMPTIED]);
  service.apply(indexed.command("set", "a"));
  const catalog = catalogOf({ isOrdered: true, rowLayouts: [], rewriteFrom: "" });
  expect(hashed()).toEqual({ ...EMPTIED, "##": catalog });
  expect(indexed.decode("size", service.query(indexed.query("size")))).toBe(1);
});

test("a dropped index takes one step for each 500 nodes that its hashed tree has had", () => {
  const { service, open, replace, hashed } = start();
  replace(EMPTIED);
  const collections = { notes: collection<number>() };
  const next = defineService({ name: "notes", version: 2, previous: indexed, collections, commands: {} });
  new Convertible(service, [indexed, next]).prepare("2")();
  const { background } = open(next).state;
  const heads: unknown[] = [];
  while (background?.isPending() === true) {
    background.step();
    heads.push(hashed()["##1#"]);
  }
  // The last step rewrites the rows of feature level 9.
  expect(heads).toEqual([headOf(0, 700), headOf(0, 200), undefined, undefined]);
  expect(Object.keys(hashed()).sort()).toEqual(["##", "notes#", "notes#0"]);
});
