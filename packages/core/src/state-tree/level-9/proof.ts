import type { Digest } from "../../kernel/ids.ts";
import { DecodeError } from "../../wire/reader.ts";
import type { Hash } from "../../wire/value.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { Branch, type ChildSummary, cellOf, decodeBranch, type Node, spanOf } from "../node.ts";
import { ORDERED_CELL } from "./ordered/branch-bytes.ts";
import { childFor } from "./ordered/key-search.ts";
import { checkPage, findEntry, valueAt } from "./page-bytes.ts";
import { pathOf } from "./path.ts";

/** A Merkle proof of the value of one key in the state tree, or of the key's absence. */
export interface EntryProof {
  /** The encoded branches on the key's path, starting with the root. */
  readonly branches: readonly Uint8Array[];
  /** The page at the end of the path. It contains the key's entry if the key exists. */
  readonly page: Uint8Array;
}

/** Builds the proof for a key. The tree must be sealed, so that all nodes have digests. */
export function proofOf(nodes: HotNodes, root: Branch, key: Uint8Array): EntryProof {
  const path = pathOf(key, nodes.hash(key));
  const branches: Uint8Array[] = [];
  let node: Node = root;
  while (node instanceof Branch) {
    const cells = nodes.cellsOf(node);
    branches.push(nodes.peekVerified(node));
    node = cells[cellOf(path, node.depth)] as Node;
  }
  return { branches, page: nodes.peekVerified(node) };
}

/**
 * Verifies a proof against the digest `root` and returns the key's value, or undefined if the key is absent.
 * `key` is the full key in the tree, whose first byte names the part of the state. Throws {@link DecodeError}
 * if the proof is invalid.
 */
export function verifyProof(
  { branches, page }: EntryProof,
  key: Uint8Array,
  { root, hash }: { readonly root: Digest; readonly hash: Hash },
): Uint8Array | undefined {
  const path = pathOf(key, hash(key));
  let expected = { digest: root, depth: 0, isBranch: true };
  for (const branch of branches) {
    const { depth } = expected;
    if (!expected.isBranch || hash(branch) !== expected.digest)
      throw new DecodeError("a proof of another tree");
    const cell = cellOf(path, depth);
    const next = decodeBranch(branch, depth).findLast((child) => child.cell <= cell);
    if (next === undefined || cell >= next.cell + spanOf(depth, next.depth))
      throw new DecodeError("a branch without a place for the key");
    expected = next;
  }
  if (expected.isBranch || hash(page) !== expected.digest) throw new DecodeError("a proof of another page");
  return valueIn(page, key);
}

/** The nodes of the ordered tree from its root to the page of a key; none if the state has no such tree. */
export function orderedProofOf(nodes: HotNodes, root: Branch, key: Uint8Array): Uint8Array[] {
  const path: Uint8Array[] = [];
  let node = nodes.cellsOf(root)[ORDERED_CELL] as Node;
  while (node instanceof Branch) {
    const cells = nodes.cellsOf(node);
    path.push(nodes.peekVerified(node));
    node = cells[childFor(cells, key)] as Node;
  }
  return path.length === 0 ? path : [...path, nodes.peekVerified(node)];
}

/** As {@link verifyProof}, for the ordered tree. `top` is the verified encoding of the state tree's root. */
export function verifyOrderedProof(
  path: readonly Uint8Array[],
  key: Uint8Array,
  { top, hash }: { readonly top: Uint8Array; readonly hash: Hash },
): Uint8Array | undefined {
  let expected = decodeBranch(top, 0).find(({ cell, isBranch }) => cell === ORDERED_CELL && isBranch);
  if (expected === undefined && path.length === 0) return undefined;
  for (const bytes of path) {
    if (expected?.digest !== hash(bytes)) break;
    if (expected.isBranch) {
      const children = decodeBranch(bytes, expected.depth).map((child: ChildSummary) => ({
        bound: "",
        ...child,
      }));
      expected = children[childFor(children, key)];
    } else if (bytes === path.at(-1)) return valueIn(bytes, key);
  }
  throw new DecodeError("a proof of another ordered tree");
}

function valueIn(page: Uint8Array, key: Uint8Array): Uint8Array | undefined {
  checkPage(page);
  const at = findEntry(page, key);
  return at < 0 ? undefined : valueAt(page, at);
}
