import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { type PlantedBug, plant } from "../planted-bug.ts";

const test = [
  "lab/testkit/src/collections/collections-campaign.slow.test.ts",
  `level ${NEWEST_FEATURE_LEVEL}, seed`,
] as const;
const QUOTA = {
  source: "docs/design.md#the-quota",
  file: "packages/core/src/replica/state/quota/state-quota.ts",
  test,
};

/** Bugs that the campaign with collections must notice. */
export const COLLECTION_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "collections-old-row-stays": {
    title: "keeps an entry's old row in an index when its index key changes",
    source: "docs/collections.md",
    file: "packages/core/src/service/collections/open/row-table.ts",
    find: "if (hasMoved && before !== undefined)",
    replace: "if (after === undefined && before !== undefined)",
    test,
  },
  "collections-refused-writes-stay": {
    title: "keeps the writes of a command that the quota has refused",
    ...QUOTA,
    find: "journal.undo();",
  },
  "collections-refused-writes-cached": {
    title: "undoes a refused command in the tree, but not in the service's caches",
    ...QUOTA,
    find: "this.sizes.tree.invalidate();",
  },
});
