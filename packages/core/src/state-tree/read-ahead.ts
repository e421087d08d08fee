import type { HotNodes } from "./hot-nodes.ts";
import { Branch, type Node } from "./node.ts";

/** The most keys of one hint that are read ahead. */
export const KEYS_AHEAD_MAX = 1_024;
/** A call may end long before its last key, and a hint counts as no work. So longer pages are read only on demand. */
const PAGE_AHEAD_BYTES_MAX = 8_192;

/**
 * Asks the store for the pages of several keys. All searches descend together, so they wait for the disk once
 * for each level of the tree, and not once for each node. A search gives the next node below a loaded branch.
 */
export function prefetchKeys<Inner extends Branch>(
  nodes: HotNodes,
  root: Inner,
  keys: readonly Uint8Array[],
  searchFor: (key: Uint8Array) => (branch: Inner) => Node,
): void {
  if (keys.length < 2) return;
  let paths = keys.slice(0, KEYS_AHEAD_MAX).map((key) => ({ search: searchFor(key), node: root as Node }));
  while (paths.length > 0) {
    for (const path of paths) {
      const branch = path.node as Inner;
      nodes.loadBranch(branch);
      path.node = path.search(branch);
    }
    const reached = paths.map(({ node }) => node);
    prefetchShort(nodes, reached);
    paths = paths.filter(({ node }) => node instanceof Branch);
  }
}

/** Asks the store for the branches and the short pages among these nodes. */
export function prefetchShort(nodes: HotNodes, wanted: readonly Node[]): void {
  nodes.prefetch(wanted.filter((node) => node instanceof Branch || node.length <= PAGE_AHEAD_BYTES_MAX));
}
