import type { Digest } from "../../../kernel/ids.ts";
import { unlessFailing } from "../../../kernel/thrown.ts";
import { Branch } from "../../../state-tree/node.ts";
import { childrenInRecord, encodedIn, isBranchRecord, rootFor } from "../../../state-tree/node-formats.ts";
import type { NodeStore } from "../../../state-tree/node-store.ts";
import type { Hash } from "../../../wire/value.ts";

interface LeftNode {
  readonly id: number;
  readonly digest: Digest;
}

/** A branch on the disk, with its children. */
interface LeftBranch extends LeftNode {
  readonly pages: readonly LeftNode[];
  readonly branches: readonly LeftNode[];
}

/**
 * Indexes by digest the nodes that an interrupted transfer left on the disk. A branch is included only if its
 * whole subtree is present. The digests of pages under a branch come from the branch, so those pages are not
 * read.
 */
export function indexLeft(store: NodeStore, ids: readonly number[], hash: Hash): Map<Digest, number> {
  const found = new Map<Digest, number>();
  const left = new Set(ids);
  for (const { id, digest, pages, branches } of readBranches(store, ids, { hash, found }).reverse()) {
    for (const page of pages) if (left.has(page.id)) found.set(page.digest, page.id);
    // A child may have belonged to a checkpoint that has since been deleted.
    if ([...pages, ...branches].every((child) => found.get(child.digest) === child.id)) found.set(digest, id);
  }
  return found;
}

/** Reads the branches, most recently written first. Adds the pages that are in no branch to `found`. */
function readBranches(
  store: NodeStore,
  ids: readonly number[],
  { hash, found }: { readonly hash: Hash; readonly found: Map<Digest, number> },
): LeftBranch[] {
  const branches: LeftBranch[] = [];
  const inBranches = new Set<number>();
  // A branch has a higher id than its descendants.
  for (const id of ids.toSorted((a, b) => b - a)) {
    // An unreadable node is fetched again.
    const bytes = inBranches.has(id) ? undefined : unlessFailing(() => store.read(id));
    if (bytes !== undefined && isBranchRecord(bytes)) {
      const branch = readBranch(id, bytes, hash);
      branches.push(branch);
      for (const page of branch.pages) inBranches.add(page.id);
    } else if (bytes !== undefined) found.set(hash(bytes), id);
  }
  return branches;
}

function readBranch(id: number, bytes: Uint8Array, hash: Hash): LeftBranch {
  const children = childrenInRecord(rootFor(bytes), bytes).map(({ node }) => node);
  const [branches, pages] = [true, false].map((isBranch) =>
    children
      .filter((node) => node instanceof Branch === isBranch)
      .map((node): LeftNode => ({ id: node.id, digest: node.digest as Digest })),
  ) as [LeftNode[], LeftNode[]];
  return { id, digest: hash(encodedIn(bytes)), pages, branches };
}
