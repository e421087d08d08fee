import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { findHashedCollection } from "@destiny/core/service/collections/hashed-remains";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import type { Hash } from "@destiny/core/wire/value";

/** As `findHashedCollection`, for the saved state of a user's service whose tree has this root. */
export function hashedCollectionIn(store: NodeStore, rootId: number, hash: Hash): string | undefined {
  const nodes = new HotNodes(hash, store);
  const tree = new StateTree(nodes);
  tree.adopt(nodes.rootAt(rootId));
  return findHashedCollection(new PartEntries(tree, Part.Map));
}
