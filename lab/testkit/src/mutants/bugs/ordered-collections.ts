import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#the-state-tree";
const TREE = "packages/core/src/state-tree";
const COLLECTIONS = "packages/core/src/service/collections";
const QUOTA = "packages/core/src/replica/state/quota";
const SIMULATED = { source, callers: true };

const TREE_MODEL = {
  source,
  test: [`${TREE}/sorted/sorted-tree.slow.test.ts`, "equals a sorted map"] as const,
};

const testedBy = (name: string) => ({
  source,
  test: ["lab/testkit/src/collections/ordered-storage.slow.test.ts", name] as const,
});

/** Bugs of the ordered tree and of the collections in it. */
export const ORDERED_BUGS: readonly PlantedBug[] = plant("dqpbft", 4, {
  "ordered-join-takes-right-bound": {
    title: "gives a branch the bound of its second page when its first page is emptied",
    ...TREE_MODEL,
    file: `${TREE}/sorted/tree-shape.ts`,
    find: "parent.remove(this.#nodes.memory, Math.max(1, slot));",
    replace: "parent.remove(this.#nodes.memory, slot);",
  },
  "ordered-sums-not-read": {
    title: "loses the sums of a branch that comes from the disk or from a peer",
    ...TREE_MODEL,
    file: `${TREE}/sorted/sorted-branch.ts`,
    find: "if (withSums) tally.addSums(bytes, at + AT.sums, table.startOf(slot + 1));",
  },
  "ordered-stale-position": {
    title: "writes at a position that another write has moved",
    ...TREE_MODEL,
    file: `${TREE}/sorted/sorted-map.ts`,
    find: "page.stamp === stamp && ",
  },
  "ordered-stale-total": {
    title: "keeps the total of a page that is written after a query",
    ...TREE_MODEL,
    file: `${TREE}/sorted/tree-shape.ts`,
    find: "page.tally = null;",
  },
  "ordered-row-keeps-amounts": {
    title: "leaves the old amounts in a row whose index key stays",
    ...SIMULATED,
    file: `${COLLECTIONS}/open/row-table.ts`,
    find: "if (!hasMoved && areSameBytes(from.amounts, to.amounts)) return;",
    replace: "if (!hasMoved) return;",
  },
  "ordered-duplicate-taken": {
    title: "lets two entries have one key in a unique index",
    ...SIMULATED,
    file: `${COLLECTIONS}/unique-indexes.ts`,
    find: "check(0);",
  },
  "hashed-collection-looks-empty": {
    title: "takes a collection that is still hashed for an empty one",
    source,
    test: [`${COLLECTIONS}/hashed-remains.test.ts`, "is found, and refused"],
    file: `${COLLECTIONS}/catalog.ts`,
    find: "refuseHashed(this.#changes, layout);",
  },
  "ordered-writes-unsorted": {
    title: "lets the order of a command's writes shape the tree",
    ...testedBy("an edit that reorders"),
    file: `${COLLECTIONS}/open/open-changes.ts`,
    find: "if (entries.length > 1) sort.call(entries, compareRanges);",
  },
  "ordered-writes-not-undone": {
    title: "keeps the ordered tree's writes out of the quota's journal",
    ...testedBy("a command beyond"),
    file: `${QUOTA}/state-quota.ts`,
    find: "[this.sizes.serviceEntries, this.sizes.tree.ordered]",
    replace: "[this.sizes.serviceEntries]",
  },
  "proof-takes-any-node": {
    title: "takes the nodes of a proof without comparing their digests",
    source,
    test: ["lab/testkit/src/collections/proven-rows.slow.test.ts", "cannot hide or change"],
    file: `${TREE}/proof.ts`,
    find: "bytes === undefined || hash(bytes) !== digest",
    replace: "bytes === undefined",
  },
});
