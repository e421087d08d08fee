// The one place that tells the formats of nodes apart. The first byte of a node names its format.
import { invariant } from "../kernel/invariant.ts";
import { Leaf } from "../wire/merkle.ts";
import { DecodeError, Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import type { Entry } from "./entries.ts";
import * as level9 from "./level-9/page-bytes.ts";
import { childCountIn, TrieBranch } from "./level-9/trie-node.ts";
import type { Branch, Child } from "./node.ts";
import { SortedBranch } from "./sorted/sorted-branch.ts";
import { SortedPage } from "./sorted/sorted-page.ts";

const ID_BYTES = 6;

/** An unloaded branch of the kind that these bytes of a root have. They may be a record. */
export function rootFor([tag]: Uint8Array): Branch {
  return tag === Leaf.SortedBranch ? new SortedBranch(null) : new TrieBranch(0, null, null);
}

/** Whether the encoded root of a state is a sorted tree's, or has one below it. Throws {@link DecodeError}. */
export function hasSortedTree(root: Uint8Array): boolean {
  return root[0] === Leaf.SortedBranch || rootFor(root).decode(root)[0]?.node instanceof SortedBranch;
}

/** Whether these are the bytes of a branch, and not of a page. */
export function isBranchRecord([tag]: Uint8Array): boolean {
  return tag === Leaf.SortedBranch || tag === Leaf.TreeBranch || tag === Leaf.OrderedBranch;
}

/**
 * Encodes a branch for the disk: the bytes that the digest covers, and the ids of the children, which are local to
 * this replica. A sorted branch has the number of its children at its end, so its record repeats that number.
 */
export function recordOf(encoded: Uint8Array, ids: readonly number[]): Uint8Array {
  const out = Writer.pooled(encoded.length + ID_BYTES * ids.length + 1).raw(encoded);
  for (const id of ids) {
    invariant(id > 0, "a branch goes to the disk after what is below it");
    out.u48(id);
  }
  return (encoded[0] === Leaf.SortedBranch ? out.u8(ids.length) : out).finish();
}

/** The reverse of {@link recordOf}. Throws {@link DecodeError}. */
export function splitRecord(record: Uint8Array): { readonly encoded: Uint8Array; readonly ids: number[] } {
  const isSorted = record[0] === Leaf.SortedBranch;
  const count = isSorted ? (record.at(-1) as number) : childCountIn(record, ID_BYTES);
  const input = new Reader(record);
  const length = record.length - Number(isSorted) - count * ID_BYTES;
  if (length < 1) throw new DecodeError("a branch without the ids of its children");
  const encoded = input.raw(length);
  const ids: number[] = [];
  while (ids.length < count) ids.push(input.u48());
  return { encoded, ids };
}

/** The part of a branch's record that the branch's digest covers. Throws {@link DecodeError}. */
export function encodedIn(record: Uint8Array): Uint8Array {
  return splitRecord(record).encoded;
}

/** As `Branch.decode`, for a record. The children have their ids. */
export function childrenInRecord(branch: Branch, record: Uint8Array, bound?: string): Child[] {
  const { encoded, ids } = splitRecord(record);
  const children = branch.decode(encoded, bound);
  if (children.length !== ids.length) throw new DecodeError("a branch without the ids of its children");
  for (const [at, { node }] of children.entries()) node.id = ids[at] as number;
  return children;
}

/** Throws {@link DecodeError} unless the bytes are a canonically encoded page. */
export function checkPage(bytes: Uint8Array): void {
  if (bytes[0] === Leaf.SortedPage) SortedPage.over(bytes).check();
  else level9.checkPage(bytes);
}

/** The entries of a valid page, as views, in the order of their keys' bytes. */
export function entriesOfPage(bytes: Uint8Array): Iterable<Entry> {
  return bytes[0] === Leaf.SortedPage ? SortedPage.over(bytes).entries() : level9.entriesOf(bytes);
}
