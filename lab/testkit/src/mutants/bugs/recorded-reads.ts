import { type PlantedBug, plant } from "../planted-bug.ts";

const SERVICE = "packages/core/src/service";
const TESTS = "lab/testkit/src/shared-results";

const drawn = (name: string) => ({
  source: "docs/design.md#live-queries",
  test: [`${TESTS}/drawn-programs.slow.test.ts`, name] as const,
});
const PLAIN = drawn("a plain state gives no old result");
const COLLECTIONS = drawn("collections");

/** Bugs in the record of what a query reads and a command writes, after which a shared result stays old. */
export const RECORDED_READ_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "recorded-list-unread": {
    title: "records no read of a list's items, so that a write to a list in a list goes unnoticed",
    ...PLAIN,
    source: "a real bug of 0.9.0",
    file: `${SERVICE}/plain-state/draft.ts`,
    find: "if (!this.#areItemsRecorded) this.owner.queryObserver?.read(this.#itemsName);",
  },
  "recorded-keys-unwritten": {
    title: "does not tell those who have listed an object's keys of a further key",
    ...PLAIN,
    file: `${SERVICE}/plain-state/object-draft.ts`,
    find: "this.#reportWrite(key, !existed || next === undefined);",
    replace: "this.#reportWrite(key, next === undefined);",
  },
  "recorded-whole-is-shallow": {
    title: "does not tell the reader of a whole object of a change further inside",
    source: "docs/design.md#live-queries",
    test: [`${TESTS}/recorded-reads.test.ts`, "an accessor that takes a stored object"],
    file: `${SERVICE}/plain-state/draft.ts`,
    find: "draft = draft.parent) {",
    replace: "draft = undefined) {",
  },
  "recorded-amounts-unwritten": {
    title: "does not tell the readers of a sum that an entry has other amounts",
    ...COLLECTIONS,
    file: `${SERVICE}/collections/open/open-changes.ts`,
    find: " || !areSameBytes(amountsOf(row), amountsOf(before))",
  },
  "recorded-range-ends-early": {
    title: "ends the record of a range at its last key, although the reader has reached the range's end",
    ...COLLECTIONS,
    file: `${SERVICE}/collections/open/key-space.ts`,
    find: "if (seen !== undefined) Object.assign(seen, { from, to });",
  },
  "recorded-catalog-unread": {
    title: "keeps the refusal of an index that has meanwhile been built",
    ...drawn("collections that get an index and sums"),
    file: `${SERVICE}/collections/catalog.ts`,
    find: "this.#changes.observer?.read(CATALOG_NAME);",
  },
});
