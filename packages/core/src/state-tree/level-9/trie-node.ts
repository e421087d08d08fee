import type { Digest } from "../../kernel/ids.ts";
import { invariant, present } from "../../kernel/invariant.ts";
import { Leaf } from "../../wire/merkle.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { Branch, type Child, measure, type Node, type Owner, Page } from "../node.ts";
import { SortedBranch } from "../sorted/sorted-branch.ts";
import { NO_SUMS, type Sums } from "../totals.ts";
import {
  ORDERED_CELL,
  ORDERED_DEPTH,
  type OrderedSummary,
  readOrderedBranch,
  writeOrderedBranch,
} from "./ordered/branch-bytes.ts";

/** Number of bits of a path that one branch consumes. */
export const BRANCH_BITS = 4;
/** Number of cells (child positions) in a branch. */
export const CELLS: number = 2 ** BRANCH_BITS;
/** Length of a path in bits, which is the length of a digest. */
const PATH_BITS = 256;

/** The bits of a child's first byte that say what it is. The rest is the child's depth below the branch. */
const IS_BRANCH = 8;
const IS_SORTED = 16;
const CHILD_BYTES = 43;
/** Estimated size of a branch, whose exact size its parent does not state. */
const BRANCH_BYTES = 700;
/** The estimated heap of a branch, and of each of its children. */
const BRANCH_HEAP_BYTES = 280;
const CHILD_HEAP_BYTES = 170;

/** A leaf of the trie, with the entries whose paths share a prefix, or a leaf of the ordered tree. */
export class TriePage extends Page {
  /** Length in bits of the prefix that the paths share: at least 1. */
  readonly depth: number;
  /** In the ordered tree: see {@link OrderedSummary}. */
  bound = "";
  count = 0;
  sums: Sums = NO_SUMS;

  constructor(depth: number, length: number, owner: Owner | null) {
    super(owner, length);
    this.depth = depth;
  }

  get branchBytes(): number {
    return 0;
  }

  successor(owner: Owner): TriePage {
    const next = new TriePage(this.depth, this.length, owner);
    next.bound = this.bound;
    next.count = this.count;
    next.sums = this.sums;
    return next;
  }

  summarize(): void {
    // Each write brings the count and the sums up to date.
  }
}

/**
 * An inner node of the trie, with one cell for each value of the next four bits of a path. Each cell
 * holds a page or a branch. A page with a shorter prefix occupies two, four or eight adjacent cells. A
 * branch of the ordered tree has one cell for each of its children, of which there are at most as many.
 */
export class TrieBranch extends Branch {
  readonly table: null = null;
  /** A multiple of {@link BRANCH_BITS}. */
  readonly depth: number;
  /** Null while the cells are only on disk. Read them through {@link cellsOf}. */
  cells: TrieNode[] | null;
  /** In a loaded root, while the state moves: the sorted tree. Cell 0 then has {@link SORTED_CELL}. */
  sorted: SortedBranch | null = null;
  /** In the ordered tree: see {@link OrderedSummary}. */
  bound = "";
  count = 0;
  sums: Sums = NO_SUMS;
  branchBytes = 0;
  /** What `KeySearch` has derived from the bounds of the children; null after they have changed. */
  forks: string | null = null;

  constructor(depth: number, cells: TrieNode[] | null, owner: Owner | null) {
    super(owner);
    this.depth = depth;
    this.cells = cells;
  }

  get isLoaded(): boolean {
    return this.cells !== null;
  }

  get heapBytes(): number {
    return BRANCH_HEAP_BYTES + this.branchBytes + CHILD_HEAP_BYTES * Math.min(this.pages, CELLS);
  }

  children(bound = ""): Child[] {
    return [...childrenOf(this.cells as TrieNode[], this.depth)].map(([cell, node]) => {
      const isOrdered = node.depth === ORDERED_DEPTH;
      const bits = isOrdered ? BRANCH_BITS : node.depth - this.depth;
      return {
        node: node === SORTED_CELL ? (this.sorted as SortedBranch) : node,
        bits,
        index: cell >> (BRANCH_BITS - bits),
        bound: isOrdered ? orderedBoundOf(node.bound) : bound + String.fromCharCode(cell),
        bytes: ownBytesOf(node, cell),
      };
    });
  }

  decode(encoded: Uint8Array, bound?: string): Child[] {
    const branch = new TrieBranch(this.depth, null, null);
    branch.load(encoded, []);
    return branch.children(bound);
  }

  load(encoded: Uint8Array, ids: readonly number[]): void {
    const input = new Reader(encoded);
    const children = readBranch(input, this.depth);
    input.end();
    const cells = new Array<TrieNode>(children[0]?.depth === ORDERED_DEPTH ? children.length : CELLS);
    for (const [at, child] of children.entries()) {
      const node = child.isSorted === true ? sortedStubOf(child) : stubOf(child);
      node.id = ids[at] ?? 0;
      if (node instanceof SortedBranch) this.sorted = node;
      place(cells, this.depth, child.cell, node instanceof SortedBranch ? SORTED_CELL : node);
    }
    this.cells = cells;
  }

  unload(): void {
    this.cells = null;
    this.sorted = null;
  }

  successor(owner: Owner): TrieBranch {
    const copy = new TrieBranch(this.depth, (this.cells as TrieNode[]).slice(), owner);
    copy.sorted = this.sorted;
    copy.forks = this.forks;
    copy.bound = this.bound;
    copy.count = this.count;
    copy.sums = this.sums;
    return copy;
  }

  changedChildren(): Node[] {
    const children: Node[] = distinct(this.cells as TrieNode[]);
    return this.sorted === null ? children : children.with(0, this.sorted);
  }

  summarize(): number[] {
    const children = this.changedChildren();
    measure(this, children);
    return children.map(({ id }) => id);
  }

  encode(): Uint8Array {
    const encoded = writeBranch(this).finish();
    // The size counts in the cache, so it is set only while the branch is hashed.
    if (this.digest === null) this.branchBytes = encoded.length;
    return encoded;
  }
}

export type TrieNode = TriePage | TrieBranch;

/** Stands in the cell of the sorted tree. To the trie, it is a branch without entries. */
export const SORTED_CELL: TrieBranch = new TrieBranch(BRANCH_BITS, [], null);

/** A branch's cells, loaded into the cache if necessary. */
export function cellsOf(nodes: { loadBranch(branch: Branch): void }, branch: TrieBranch): TrieNode[] {
  nodes.loadBranch(branch);
  return branch.cells as TrieNode[];
}

/** The `Child.bound` of a bound of the ordered tree. */
export function orderedBoundOf(bound: string): string {
  return String.fromCharCode(ORDERED_CELL) + bound;
}

/** A branch's description of one child, which suffices to fetch the child and to verify it. */
interface ChildSummary extends Partial<OrderedSummary> {
  readonly cell: number;
  readonly depth: number;
  readonly isBranch: boolean;
  readonly isSorted?: boolean;
  readonly digest: Digest;
  /** Total bytes of the pages in the child's subtree. */
  readonly length: number;
  readonly pages: number;
}

/** Yields each distinct child of a branch with the index of its first cell. */
export function* childrenOf(
  cells: readonly TrieNode[],
  depth: number,
): Generator<readonly [number, TrieNode]> {
  for (let cell = 0; cell < cells.length;) {
    const node = present(cells[cell], "every cell of a branch must hold a node");
    yield [cell, node];
    cell += spanOf(depth, node.depth);
  }
}

/** The distinct children of a branch, in the order of their cells. */
function distinct(cells: readonly TrieNode[]): TrieNode[] {
  return cells.filter((node, cell) => cell === 0 || node !== cells[cell - 1]);
}

/** Number of cells that a node of depth `depth` occupies in a branch of depth `branch`. */
export function spanOf(branch: number, depth: number): number {
  return depth === ORDERED_DEPTH ? 1 : CELLS >> (depth - branch);
}

/** Stores a node in all cells that it occupies, starting at `cell`, in a branch of depth `branch`. */
export function place(cells: TrieNode[], branch: number, cell: number, node: TrieNode): void {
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

/** The number of children in a branch's record, in which each child also has an id of this size. */
export function childCountIn(record: Uint8Array, idBytes: number): number {
  return record[0] === Leaf.OrderedBranch
    ? (record[1] ?? 0)
    : Math.floor(record.length / (CHILD_BYTES + idBytes));
}

/** The roots of the ordered and the sorted tree have no stated size. */
function ownBytesOf(node: TrieNode, cell: number): number {
  if (node instanceof TriePage) return node.length;
  if (node.depth === ORDERED_DEPTH) return node.branchBytes;
  const isRoot = node === SORTED_CELL || (node.depth === BRANCH_BITS && cell === ORDERED_CELL);
  return isRoot ? Number.POSITIVE_INFINITY : BRANCH_BYTES;
}

function sortedStubOf({ digest, length, pages }: ChildSummary): SortedBranch {
  return Object.assign(new SortedBranch(null), { digest, length, pages });
}

/** Creates a node from its summary, without loading its content. */
function stubOf(child: ChildSummary): TrieNode {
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
  const node = isBranch ? new TrieBranch(depth, null, null) : new TriePage(depth, length, null);
  node.digest = digest;
  node.bound = bound;
  node.count = count;
  node.sums = sums;
  if (node instanceof TrieBranch) {
    node.length = length;
    node.pages = pages;
    node.branchBytes = branchBytes;
  }
  return node;
}

function writeBranch({ cells, depth, sorted }: TrieBranch): Writer {
  const children = distinct(cells as TrieNode[]);
  if (children[0]?.depth === ORDERED_DEPTH) return writeOrderedBranch(children);
  const out = Writer.pooled(1 + children.length * CHILD_BYTES).u8(Leaf.TreeBranch);
  for (const node of children) {
    const isSorted = node === SORTED_CELL;
    const { digest, length, pages } = isSorted ? (sorted as SortedBranch) : node;
    invariant(digest !== null, "a branch is hashed after what is below it");
    out.u8(node.depth - depth + (node instanceof TrieBranch ? IS_BRANCH : 0) + (isSorted ? IS_SORTED : 0));
    out.digest(digest).u48(length).u32(pages);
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
    const isSorted = head === IS_SORTED + IS_BRANCH + BRANCH_BITS && cell === 0;
    const bits = head % IS_BRANCH;
    const isFitting = isBranch ? bits === BRANCH_BITS : bits >= 1 && bits <= BRANCH_BITS;
    const span = CELLS >> bits;
    if (!isFitting || cell % span !== 0 || depth + bits > PATH_BITS)
      throw new DecodeError("a branch that is none");
    const digest = input.digest();
    const length = input.u48();
    children.push({ cell, depth: depth + bits, isBranch, isSorted, digest, length, pages: input.u32() });
    cell += span;
  }
  return children;
}
