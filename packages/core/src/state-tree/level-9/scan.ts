import { DIGEST_BYTES } from "../../kernel/ids.ts";
import { toDigest } from "../../wire/reader.ts";
import type { ScannedPage } from "../entries.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { entriesOf } from "./page-bytes.ts";
import { BRANCH_BITS, cellOf, cellsOf, TrieBranch, type TrieNode } from "./trie-node.ts";

/**
 * Reads one page of the entries of a part of the state. `position` is a path in the tree, or empty for the
 * first page. The returned keys lack the part's prefix byte. The result depends only on the part's entries,
 * because a page that is shared with other parts holds the whole part.
 */
export function scanPage(nodes: HotNodes, root: TrieBranch, part: number, position: Uint8Array): ScannedPage {
  const bytes = new Uint8Array(DIGEST_BYTES);
  bytes.set(position.length === 0 ? [part << BRANCH_BITS] : position);
  const path = toDigest(bytes);
  let node: TrieNode = root;
  while (node instanceof TrieBranch) node = cellsOf(nodes, node)[cellOf(path, node.depth)] as TrieNode;
  const entries = [...entriesOf(nodes.peek(node))]
    .filter(({ key }) => key[0] === part)
    .map(({ key, value }) => ({ key: key.subarray(1), value }));
  return { entries, next: pathAfter(bytes, node.depth) };
}

/**
 * The lowest path above all paths that share their first `depth` bits with `path`; null if that path is in
 * another part of the state. Overwrites `path`.
 */
function pathAfter(path: Uint8Array, depth: number): Uint8Array | null {
  for (let bit = depth - 1; bit >= BRANCH_BITS; bit -= 1) {
    const at = bit >> 3;
    const mask = 0x80 >> (bit & 7);
    const byte = path[at] as number;
    if ((byte & mask) !== 0) continue;
    path[at] = (byte | mask) & -mask;
    return path.fill(0, at + 1);
  }
  return null;
}
