import type { Digest } from "../kernel/ids.ts";
import type { Hash } from "../wire/value.ts";
import { Branch, childrenOf, decodeRecord } from "./node.ts";
import type { NodeStore } from "./node-store.ts";

/** A node that is still to be checked, with what its parent says about the node. */
interface Place {
  readonly id: number;
  readonly depth: number;
  readonly isBranch: boolean;
  /** The expected digest. Null for the root, whose content is not checked against a digest. */
  readonly digest: Digest | null;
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
  const waiting: Place[] = [{ id: root, depth: 0, isBranch: true, digest: null }];
  for (let place = waiting.pop(); place !== undefined; place = waiting.pop()) {
    if (seen.has(place.id)) continue;
    seen.add(place.id);
    const children = read(store, place, hash);
    if (children === null) yield place.id;
    else waiting.push(...children);
  }
}

/** Reads and verifies a node. Returns its children, or null if the node is missing or damaged. */
function read(store: Pick<NodeStore, "read">, place: Place, hash: Hash): readonly Place[] | null {
  try {
    const bytes = store.read(place.id);
    if (bytes === undefined) return null;
    if (!place.isBranch) return hash(bytes) === place.digest ? [] : null;
    const { encoded, cells } = decodeRecord(bytes, place.depth);
    if (place.digest !== null && hash(encoded) !== place.digest) return null;
    return [...childrenOf(cells, place.depth)].map(([, node]) => {
      const { id, depth, digest } = node;
      return { id, depth, digest, isBranch: node instanceof Branch };
    });
  } catch {
    return null;
  }
}
