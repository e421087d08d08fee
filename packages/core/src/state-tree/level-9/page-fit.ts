// Which entries share a page.

import { PAGE_BYTES_MAX } from "../node.ts";
import { isIndivisible } from "./page-bytes.ts";
import { spanOf, type TrieBranch, type TrieNode, TriePage } from "./trie-node.ts";

/** Whether the bytes may be stored as one page. A single entry always may, whatever its size. */
export function fits(bytes: Uint8Array): boolean {
  return bytes.length <= PAGE_BYTES_MAX || isIndivisible(bytes);
}

/** Whether a page of this length, at this first cell of a writable branch, may fit together with its sibling. */
export function mayMerge(branch: TrieBranch, cell: number, depth: number, length: number): boolean {
  const sibling = (branch.cells as TrieNode[])[cell ^ spanOf(branch.depth, depth)];
  return sibling instanceof TriePage && sibling.depth === depth && mayFitTogether(length, sibling.length);
}

/** A test by length alone that avoids loading a sibling that cannot be merged. An empty page has length 1. */
export function mayFitTogether(a: number, b: number): boolean {
  return a + b - 1 <= PAGE_BYTES_MAX || a === 1 || b === 1;
}

/** Whether the entries of two pages may be stored as one page. */
export function fitTogether(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length + b.length - 1 <= PAGE_BYTES_MAX) return true;
  const [empty, other] = a.length < b.length ? [a, b] : [b, a];
  return empty.length === 1 && isIndivisible(other);
}
