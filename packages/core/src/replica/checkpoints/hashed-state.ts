import { findHashedCollection } from "../../service/collections/hashed-remains.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import type { NodeStore } from "../../state-tree/node-store.ts";
import { StateTree } from "../../state-tree/state-tree.ts";
import type { Hash } from "../../wire/value.ts";
import { Part } from "../state/tree/tree-parts.ts";
import { PartEntries } from "./forms/tree-form.ts";

/** As `findHashedCollection`, for the saved state of a user's service whose tree has this root. */
export function hashedCollectionIn(store: NodeStore, rootId: number, hash: Hash): string | undefined {
  const nodes = new HotNodes(hash, store);
  const tree = new StateTree(nodes);
  tree.adopt(nodes.rootAt(rootId));
  return findHashedCollection(new PartEntries(tree, Part.Map));
}
