import type { Digest } from "../kernel/ids.ts";
import { invariant, present } from "../kernel/invariant.ts";
import { LIMITS } from "../wire/limits.ts";
import { Leaf } from "../wire/merkle.ts";
import { DecodeError, Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import {
  ORDERED_DEPTH,
  type OrderedSummary,
  readOrderedBranch,
  writeOrderedBranch,
} from "./level-9/ordered/branch-bytes.ts";
import { NO_SUMS, type Sums } from "./totals.ts";

/** Number of bits of a path that one branch consumes. */
export const BRANCH_BITS = 4;
/** Number of cells (child positions) in a branch. */
export const CELLS: number = 2 ** BRANCH_BITS;
/** Length of a path in bits, which is the length of a digest. */
const PATH_BITS = 256;
/** Hard limit on the size of a page. A page with a single entry may exceed the usual page size. */
export const PAGE_BYTES_LIMIT: number = LIMITS.pageBytesMax;

const IS_BRANCH = 8;
const CHILD_BYTES = 43;
const ID_BYTES = 6;

/** A token that marks the nodes that a tree has created since its last capture (snapshot). */
export type Owner = object;

/**
 * A leaf of the state tree: the entries whose paths share a prefix. After a capture the content is immutable,
 * although the bytes may be evicted from memory and loaded again.
 */
export class Page {
  /** Length in bits of the prefix that the paths share: at least 1. */
  readonly depth: number;
  /** The token of the tree that may still change the bytes in place, or null. See `StateTree`. */
  readonly owner: Owner | null;
  length: number;
  /** Null while the bytes are only on disk. See `Framed`. Read the bytes through `HotNodes.bytesOf`. */
  bytes: Uint8Array | null = null;
  offset = 0;
  room = 0;
  frame = 0;
  /** Whether the bytes in memory were read from the store without a check against the digest. */
  isUnverified = false;
  digest: Digest | null = null;
  /** The page's id in the node store; 0 until the page is written. */
  id = 0;
  /**
   * Id of a page on disk that differs from this page by one change, so that the store can write only the
   * difference; otherwise 0. After more changes, computing the difference costs more than the smaller write
   * saves.
   */
  former = 0;
  /** Whether the page was read recently, which protects it from eviction. */
  isUsed = false;
  /** In the ordered tree: see {@link OrderedSummary}. */
  bound = "";
  count = 0;
  sums: Sums = NO_SUMS;

  constructor(fields: Pick<Page, "depth" | "owner" | "length">) {
    this.depth = fields.depth;
    this.owner = fields.owner;
    this.length = fields.length;
  }

  get pages(): number {
    return 1;
  }

  get branchBytes(): number {
    return 0;
  }
}

/**
 * An inner node of the state tree, with one cell for each value of the next four bits of a path. Each cell
 * holds a page or a branch. A page with a shorter prefix occupies two, four or eight adjacent cells. A
 * branch of the ordered tree has one cell for each of its children, of which there are at most as many.
 */
export class Branch {
  /** A multiple of {@link BRANCH_BITS}. */
  readonly depth: number;
  readonly owner: Owner | null;
  /** Null while the cells are only on disk. Read them through `HotNodes.cellsOf`. */
  cells: Node[] | null;
  /** Null until the branch is sealed. `length` and `pages` are valid only when the digest is set. */
  digest: Digest | null = null;
  /** The total size of all pages in the branch's subtree. */
  length = 0;
  /** The number of pages in the branch's subtree. */
  pages = 0;
  id = 0;
  isUsed = false;
  /** In the ordered tree: see {@link OrderedSummary}. */
  bound = "";
  count = 0;
  sums: Sums = NO_SUMS;
  branchBytes = 0;
  /** What `KeySearch` has derived from the bounds of the children; null after they have changed. */
  forks: string | null = null;

  constructor(depth: number, cells: Node[] | null, owner: Owner | null) {
    this.depth = depth;
    this.cells = cells;
    this.owner = owner;
  }
}

export type Node = Page | Branch;

/** Whether a node's content is in memory. */
export function isLoaded(node: Node): boolean {
  return (node instanceof Page ? node.bytes : node.cells) !== null;
}

/** A branch's description of one child, which suffices to fetch the child and to verify it. */
export interface ChildSummary extends Partial<OrderedSummary> {
  readonly cell: number;
  readonly depth: number;
  readonly isBranch: boolean;
  readonly digest: Digest;
  /** Total bytes of the pages in the child's subtree. */
  readonly length: number;
  readonly pages: number;
}

/** Yields each distinct child of a branch with the index of its first cell. */
export function* childrenOf(cells: readonly Node[], depth: number): Generator<readonly [number, Node]> {
  for (let cell = 0; cell < cells.length;) {
    const node = present(cells[cell], "every cell of a branch must hold a node");
    yield [cell, node];
    cell += spanOf(depth, node.depth);
  }
}

/** The distinct children of a branch, in the order of their cells. */
export function distinct(cells: readonly Node[]): Node[] {
  return cells.filter((node, cell) => cell === 0 || node !== cells[cell - 1]);
}

/** Number of cells that a node of depth `depth` occupies in a branch of depth `branch`. */
export function spanOf(branch: number, depth: number): number {
  return depth === ORDERED_DEPTH ? 1 : CELLS >> (depth - branch);
}

/** Stores a node in all cells that it occupies, starting at `cell`, in a branch of depth `branch`. */
export function place(cells: Node[], branch: number, cell: number, node: Node): void {
  const span = spanOf(branch, node.depth);
  for (let at = cell; at < cell + span; at += 1) cells[at] = node;
}

/** The bit of a path at index `depth`, counted from the most significant bit. */
export function bitOf(path: Digest, depth: number): number {
  return (path.charCodeAt(depth >> 3) >> (7 - (depth & 7))) & 1;
}

/** Index of the cell that a path selects in a branch of this depth. */
export function cellOf(path: Digest, depth: number): number {
  const byte = path.charCodeAt(depth >> 3);
  return (depth & BRANCH_BITS) === 0 ? byte >> BRANCH_BITS : byte & (CELLS - 1);
}

/** Encodes the bytes that a branch's digest covers. All children must have digests. */
export function encodeBranch(cells: readonly Node[], depth: number): Uint8Array {
  return writeBranch(distinct(cells), depth).finish();
}

/**
 * Encodes a branch for the disk. `encoded` is the part that the digest covers. `record` is that part followed
 * by the ids of the children, which are local to this replica and therefore not hashed.
 */
export function encodeRecord(
  cells: readonly Node[],
  depth: number,
): { readonly encoded: Uint8Array; readonly record: Uint8Array } {
  const children = distinct(cells);
  const out = writeBranch(children, depth);
  const { length } = out;
  for (const { id } of children) {
    invariant(id > 0, "a branch goes to the disk after what is below it");
    out.u48(id);
  }
  const record = out.finish();
  return { encoded: record.subarray(0, length), record };
}

/** The part of a branch's disk record that the branch's digest covers. */
export function encodedIn(record: Uint8Array): Uint8Array {
  const children =
    record[0] === Leaf.OrderedBranch
      ? (record[1] ?? 0)
      : Math.floor(record.length / (CHILD_BYTES + ID_BYTES));
  return record.subarray(0, record.length - children * ID_BYTES);
}

/**
 * Decodes a branch's disk record into the part that the digest covers and stubs for the children. Throws
 * {@link DecodeError}.
 */
export function decodeRecord(
  record: Uint8Array,
  depth: number,
): { readonly encoded: Uint8Array; readonly cells: Node[] } {
  const input = new Reader(record);
  const children = readBranch(input, depth);
  const encoded = encodedIn(record);
  const cells = cellsFor(children);
  for (const child of children) {
    const node = stubOf(child);
    node.id = input.u48();
    place(cells, depth, child.cell, node);
  }
  input.end();
  return { encoded, cells };
}

/** Decodes the child summaries of a branch of this depth. Throws {@link DecodeError}. */
export function decodeBranch(bytes: Uint8Array, depth: number): readonly ChildSummary[] {
  const input = new Reader(bytes);
  const children = readBranch(input, depth);
  input.end();
  return children;
}

/** Empty cells for a branch with these children. */
export function cellsFor(children: readonly ChildSummary[]): Node[] {
  return new Array<Node>(children[0]?.depth === ORDERED_DEPTH ? children.length : CELLS);
}

/** Whether these are the bytes of a branch, and not of a page. */
export function isBranchRecord([tag]: Uint8Array): boolean {
  return tag === Leaf.TreeBranch || tag === Leaf.OrderedBranch;
}

/** Creates a node from its summary, without loading its content. */
export function stubOf(child: ChildSummary): Node {
  const {
    depth,
    isBranch,
    digest,
    length,
    pages,
    branchBytes = 0,
    bound = "",
    count = 0,
    sums = NO_SUMS,
  } = child;
  const node = isBranch ? new Branch(depth, null, null) : new Page({ depth, length, owner: null });
  node.digest = digest;
  node.bound = bound;
  node.count = count;
  node.sums = sums;
  if (node instanceof Branch) {
    node.length = length;
    node.pages = pages;
    node.branchBytes = branchBytes;
  }
  return node;
}

function writeBranch(children: readonly Node[], depth: number): Writer {
  if (children[0]?.depth === ORDERED_DEPTH) return writeOrderedBranch(children);
  const out = Writer.pooled(1 + children.length * (CHILD_BYTES + ID_BYTES)).u8(Leaf.TreeBranch);
  for (const node of children) {
    const isBranch = node instanceof Branch;
    invariant(node.digest !== null, "a branch is sealed after what is below it");
    out.u8(node.depth - depth + (isBranch ? IS_BRANCH : 0)).digest(node.digest);
    out.u48(node.length).u32(node.pages);
  }
  return out;
}

function readBranch(input: Reader, depth: number): readonly ChildSummary[] {
  const tag = input.u8();
  if (tag === Leaf.OrderedBranch) return readOrderedBranch(input);
  if (tag !== Leaf.TreeBranch) throw new DecodeError("no branch of a state's tree");
  const children: ChildSummary[] = [];
  let cell = 0;
  while (cell < CELLS) {
    const head = input.u8();
    const isBranch = head >= IS_BRANCH;
    const bits = head % IS_BRANCH;
    const isFitting = isBranch ? bits === BRANCH_BITS : bits >= 1 && bits <= BRANCH_BITS;
    const span = CELLS >> bits;
    if (!isFitting || cell % span !== 0 || depth + bits > PATH_BITS)
      throw new DecodeError("a branch that is none");
    const digest = input.digest();
    const length = input.u48();
    children.push({ cell, depth: depth + bits, isBranch, digest, length, pages: input.u32() });
    cell += span;
  }
  return children;
}
