// What collections do with the rows of feature level 9 after a raise.
import { expect, test } from "vitest";
import { z } from "zod";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import type { CollectionMap } from "../storage/collection-map.ts";
import { ORDERED_MARK } from "../storage/entry-map.ts";
import { type Collections, collection } from "./collection.ts";
import { CollectionsState } from "./collections-state.ts";
import { layoutRulesOf } from "./layout-rules.ts";

const Note = z.object({ owner: z.string(), cents: z.number(), tags: z.array(z.string()) });
const collections = {
  notes: collection(Note)
    .withKey(["string", "number"])
    .withIndexes({ byOwner: ({ owner }) => owner })
    .withSums("cents"),
  untyped: collection<{ at: number }>().withIndexes({ byTime: ({ at }) => at }),
};
type State = Collections<typeof collections>;
const COUNT = 1_200;

function raised() {
  const rules = layoutRulesOf({ name: "s", collections }, undefined);
  const state = new CollectionsState<State>(rules, { featureLevel: OLDEST_FEATURE_LEVEL });
  state.change(({ notes, untyped }) => {
    for (let at = 0; at < COUNT; at += 1)
      notes.set(["é", at], { owner: `owner ${at % 7}`, cents: at / 4, tags: at % 2 ? [] : ["\u{1f600}"] });
    untyped.set("a", { at: 1 });
  });
  const firstPage = state.read(({ notes }) => notes.index("byOwner").page({ limit: 50 }));
  const look = () =>
    state.read(({ notes, untyped }) => [
      notes.index("byOwner").page({ limit: 9, after: firstPage.next }),
      notes.index("byOwner").sum("cents", { equals: "owner 3" }),
      notes.get(["é", COUNT - 1]),
      [...untyped.index("byTime").entries()],
    ]);
  const before = look();
  state.useLevel(NEWEST_FEATURE_LEVEL);
  return { state, look, before };
}

function rowsOf({ pages }: CollectionsState<State>): Uint8Array[] {
  const map = pages as CollectionMap;
  const range = { from: `${ORDERED_MARK}a`, to: `${ORDERED_MARK}z`, reverse: false, limit: 2 * COUNT };
  return map.names(range).map((name) => map.get(name) as Uint8Array);
}

test("steps rewrite each row to a shorter one, and results and cursors stay the same throughout", () => {
  const { state, look, before } = raised();
  const old = rowsOf(state);
  let steps = 0;
  for (; state.pages.background?.isPending() === true; steps += 1) {
    expect(look()).toEqual(before);
    state.pages.background.step();
  }
  expect([look(), steps, old.length]).toEqual([before, 3, COUNT + 1]);
  expect(rowsOf(state).filter((row, at) => row.length >= (old[at] as Uint8Array).length)).toEqual([]);
});

test("a write that replaces a row of level 9 removes that row's key from the index", () => {
  const { state } = raised();
  state.change(({ notes }) => {
    (notes.get(["é", 3]) as { owner: string }).owner = "other";
    notes.delete(["é", 10]);
  });
  const owned = state.read(({ notes }) => [...notes.index("byOwner").keys({ equals: "owner 3" })]);
  expect(owned.map(([, at]) => at).filter((at) => at < 20)).toEqual([17]);
});
