import type { Hash } from "../wire/value.ts";
import { type Node, Page } from "./node.ts";
import { childrenInRecord, encodedIn, rootFor } from "./node-formats.ts";
import type { NodeStore } from "./node-store.ts";

/** A node that is still to be checked, with what its parent says about it. */
interface Place {
  readonly id: number;
  /** Null for the root, whose content is not checked against a digest. */
  readonly node: Node | null;
}

/**
 * Walks the tree below `root` and yields the ids of nodes that are missing or do not match their digests.
 * Nodes in `seen` are skipped, and visited nodes are added to `seen`.
 */
export function* findDamage(
  store: Pick<NodeStore, "read">,
  root: number,
  { hash, seen }: { readonly hash: Hash; readonly seen: Set<number> },
): Generator<number> {
  const waiting: Place[] = [{ id: root, node: null }];
  for (let place = waiting.pop(); place !== undefined; place = waiting.pop()) {
    if (seen.has(place.id)) continue;
    seen.add(place.id);
    const children = read(store, place, hash);
    if (children === null) yield place.id;
    else waiting.push(...children);
  }
}

/** Reads and verifies a node. Returns its children, or null if the node is missing or damaged. */
function read(store: Pick<NodeStore, "read">, { id, node }: Place, hash: Hash): readonly Place[] | null {
  try {
    const bytes = store.read(id);
    if (bytes === undefined) return null;
    if (node instanceof Page) return hash(bytes) === node.digest ? [] : null;
    if (node !== null && hash(encodedIn(bytes)) !== node.digest) return null;
    return childrenInRecord(node ?? rootFor(bytes), bytes).map((child) => ({
      id: child.node.id,
      node: child.node,
    }));
  } catch {
    return null;
  }
}
