import type { Digest } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { Entry, ScannedPage } from "../entries.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { type Node, PAGE_BYTES_LIMIT } from "../node.ts";
import { viewOf } from "../page-memory.ts";
import { prefetchKeys } from "../read-ahead.ts";
import { SortedBranch } from "../sorted/sorted-branch.ts";
import type { TreeChanges } from "../tree-changes.ts";
import type { TreeContent } from "../tree-content.ts";
import { ORDERED_CELL } from "./ordered/branch-bytes.ts";
import { OrderedTree } from "./ordered/ordered-tree.ts";
import * as pageBytes from "./page-bytes.ts";
import { fits, fitTogether, mayFitTogether, mayMerge } from "./page-fit.ts";
import { partOf, pathOf } from "./path.ts";
import { scanPage } from "./scan.ts";
import {
  BRANCH_BITS,
  bitOf,
  CELLS,
  cellOf,
  cellsOf,
  childrenOf,
  place,
  SORTED_CELL,
  spanOf,
  TrieBranch,
  type TrieNode,
  TriePage,
} from "./trie-node.ts";
import { discardDrafts } from "./workspace.ts";

/**
 * The state of feature level 9: a copy-on-write Merkle trie, with an ordered tree in the last cell of its root.
 *
 * An entry's path consists of the part of the state, named by the key's first byte, and the key's digest.
 * Entries whose paths share a prefix share a page as long as they fit. Each branch above the pages holds the
 * digests of up to sixteen children. The shape of the tree therefore depends only on its entries, not on the
 * order of changes. To make a path long, an attacker must find keys whose digests share a prefix.
 */
export class Trie implements TreeContent {
  /** A second map, in the order of its keys. Once it is used, no key of this map may belong to its cell. */
  readonly ordered: OrderedTree;
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;
  #root: TrieBranch;
  /** The size of the entries of each part, with their headers. */
  readonly #partBytes = new Float64Array(CELLS);

  /** Without a root, the trie is empty. */
  constructor(nodes: HotNodes, changes: TreeChanges, root?: TrieBranch) {
    this.#nodes = nodes;
    this.#changes = changes;
    this.ordered = new OrderedTree(nodes, this.#changes, {
      current: () => {
        const node = cellsOf(nodes, this.#root)[ORDERED_CELL];
        return node instanceof TrieBranch ? node : undefined;
      },
      writable: () => this.#writableOrderedRoot(),
    });
    this.#root = root ?? this.#branch(0);
    if (root !== undefined) this.#measureParts();
    else
      for (const cell of [0, CELLS / 2])
        this.#storeSplitting(this.#root, cell, { depth: 1, bytes: pageBytes.EMPTY_PAGE });
  }

  get root(): TrieBranch {
    return this.#root;
  }

  /** The root of the sorted tree into which the state moves, as {@link hang} has last set it. */
  get sortedRoot(): SortedBranch | null {
    this.#nodes.loadBranch(this.#root);
    return this.#root.sorted;
  }

  /** Makes the root of a sorted tree the child in cell 0, which belongs to no part. */
  hang(sorted: SortedBranch): void {
    // After an eviction, the root has another object for the same saved child.
    const hung = this.sortedRoot;
    if (hung === sorted || (sorted.id > 0 && hung?.id === sorted.id)) return;
    const cells = this.#vacate(0);
    cells[0] = SORTED_CELL;
    this.#root.sorted = sorted;
  }

  /** Gives up the nodes of a trie without entries, whose sorted tree goes on alone. */
  release(node: Node = this.#root): void {
    if (node instanceof SortedBranch) return;
    if (node instanceof TrieBranch)
      for (const child of this.#nodes.peekChildren(node)) this.release(child.node);
    this.#changes.release(node);
  }

  bytesOf(first: number): number {
    return first === ORDERED_CELL ? this.ordered.bytes : (this.#partBytes[first] as number);
  }

  get(key: Uint8Array, isBrief = false): Uint8Array | undefined {
    const { page } = this.#find(key, this.#nodes.hash(key));
    const bytes = this.#nodes.bytesOf(page);
    const at = pageBytes.findEntry(bytes, key);
    if (at < 0) return undefined;
    const value = pageBytes.valueAt(bytes, at);
    // Only the bytes in a frame move.
    return isBrief || page.room === 0 ? value : value.slice();
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    if (!this.#nodes.readsAhead) return;
    prefetchKeys<TrieBranch>(this.#nodes, this.#root, keys(), (key) => {
      const path = pathOf(key, this.#nodes.hash(key));
      return ({ cells, depth }) => (cells as TrieNode[])[cellOf(path, depth)] as TrieNode;
    });
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    invariant(key.length + value.length < PAGE_BYTES_LIMIT - 8, "an entry must fit into a page");
    return this.#write(key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.#write(key, null);
  }

  /** Sets or, for null, removes an entry. Returns whether the key had one. */
  #write(key: Uint8Array, value: Uint8Array | null): boolean {
    const digest = this.#nodes.hash(key);
    const spot = this.#find(key, digest);
    const { page } = spot;
    const bytes = this.#nodes.bytesOf(page);
    const found = pageBytes.findEntry(bytes, key);
    if (this.#overwrite(page, bytes, found, value)) return found >= 0;
    discardDrafts();
    const isOwn = page.owner === this.#changes.owner;
    if (found < 0 && value !== null && pageBytes.staysApart(bytes, value)) {
      const added = pageBytes.changed(pageBytes.EMPTY_PAGE, ~pageBytes.FIRST, { key, value });
      (this.#partBytes[partOf(key)] as number) += added.length - pageBytes.FIRST;
      const part = { depth: page.depth, bytes: isOwn ? bytes : bytes.slice() };
      this.#replace(pathOf(key, digest), page, part, added);
      return false;
    }
    const target = isOwn || page.room === 0 ? spot : this.#makeWritable(key, digest, spot);
    const before = target === spot ? bytes : viewOf(target.page);
    const next = pageBytes.changed(before, found, value && { key, value }, target.page.room);
    this.#store(key, digest, target, { depth: page.depth, bytes: next });
    return found >= 0;
  }

  /** Replaces the captured page of a key by a writable page with the same bytes. */
  #makeWritable(key: Uint8Array, digest: Digest, spot: Spot): Spot {
    const page = this.#changes.writablePage(spot.page);
    // The path to a writable branch is writable.
    const isWritable = spot.branch.owner === this.#changes.owner;
    const branch = isWritable ? spot.branch : (this.#writablePath(pathOf(key, digest)).at(-1) as TrieBranch);
    place(branch.cells as TrieNode[], branch.depth, firstCellOf(branch, spot.cell, page.depth), page);
    return { branch, cell: spot.cell, page };
  }

  /** Gives the page of a key its changed bytes. */
  #store(key: Uint8Array, digest: Digest, { branch, cell, page }: Spot, part: PageContent): void {
    const { bytes, depth } = part;
    const growth = bytes.length - page.length;
    (this.#partBytes[partOf(key)] as number) += growth;
    const first = firstCellOf(branch, cell, depth);
    if (page.owner !== this.#changes.owner || (growth < 0 && mayMerge(branch, first, depth, bytes.length)))
      this.#replace(pathOf(key, digest), page, part);
    else if (fits(bytes)) this.#changes.setBytes(page, bytes);
    else {
      this.#changes.release(page);
      this.#storeSplitting(branch, first, part);
    }
  }

  entries(): Generator<Entry> {
    return entriesBelow(this.#nodes, this.#root);
  }

  *part(first: number): Generator<Entry> {
    const node = cellsOf(this.#nodes, this.#root)[partOf(Uint8Array.of(first))] as TrieNode;
    for (const entry of entriesBelow(this.#nodes, node)) if (entry.key[0] === first) yield entry;
  }

  scan(part: number, position: Uint8Array): ScannedPage {
    return scanPage(this.#nodes, this.#root, part, position);
  }

  /** A hashed branch knows the size of its pages, so only the pages directly below the root are read. */
  #measureParts(): void {
    const sizes = this.#partBytes;
    for (const [cell, node] of childrenOf(cellsOf(this.#nodes, this.#root), 0)) {
      if (node instanceof TrieBranch) sizes[cell] = node.length - node.pages * pageBytes.FIRST;
      else
        for (const { key, value } of entriesBelow(this.#nodes, node))
          (sizes[partOf(key)] as number) += pageBytes.HEAD_BYTES + key.length + value.length;
    }
    this.ordered.bytes = sizes[ORDERED_CELL] as number;
  }

  #bitOf(key: Uint8Array, depth: number): number {
    const digest = this.#nodes.hash(key);
    return bitOf(depth < BRANCH_BITS ? pathOf(key, digest) : digest, depth);
  }

  /**
   * Tries to update a value in place, and returns whether that succeeded. It succeeds if the value is
   * unchanged, or if the length is unchanged and no capture contains the page.
   */
  #overwrite(page: TriePage, bytes: Uint8Array, at: number, value: Uint8Array | null): boolean {
    if (at < 0 || value === null) return at < 0 && value === null;
    const start = pageBytes.startOfValue(bytes, at);
    if (pageBytes.endOf(bytes, at) - start !== value.length) return false;
    if (page.owner !== this.#changes.owner) return pageBytes.hasBytesAt(bytes, start, value);
    bytes.set(value, start);
    return true;
  }

  /**
   * Finds the page for a key, and the key's cell in the page's parent. Below the root a key's path equals its
   * digest, so the path need not be built.
   */
  #find(key: Uint8Array, digest: Digest): Spot {
    let branch = this.#root;
    let cell = partOf(key);
    for (;;) {
      const node = cellsOf(this.#nodes, branch)[cell] as TrieNode;
      if (!(node instanceof TrieBranch)) return { branch, cell, page: node };
      branch = node;
      cell = cellOf(digest, node.depth);
    }
  }

  /**
   * Replaces a page's content. Splits the page if it is too large, or merges it with siblings if they fit.
   */
  #replace(path: Digest, page: TriePage, part: PageContent, added?: Uint8Array): void {
    const trail = this.#writablePath(path);
    const branch = trail.at(-1) as TrieBranch;
    this.#changes.release(page);
    if (added === undefined && fits(part.bytes)) this.#storeMerging(trail, path, part);
    else
      this.#storeSplitting(branch, firstCellOf(branch, cellOf(path, branch.depth), page.depth), part, added);
  }

  /** Makes the branches on a path writable, copying them if necessary, and returns them, root first. */
  #writablePath(path: Digest): TrieBranch[] {
    let branch = this.#changes.writable(this.#root);
    this.#root = branch;
    const trail = [branch];
    for (;;) {
      const cells = branch.cells as TrieNode[];
      const cell = cellOf(path, branch.depth);
      const next = cells[cell];
      if (!(next instanceof TrieBranch)) return trail;
      const own = this.#changes.writable(next);
      cells[cell] = own;
      trail.push(own);
      branch = own;
    }
  }

  #writableOrderedRoot(): TrieBranch {
    const cells = this.#vacate(ORDERED_CELL);
    const node = cells[ORDERED_CELL] as TrieNode;
    const root =
      node instanceof TriePage
        ? new TrieBranch(BRANCH_BITS, [], this.#changes.owner)
        : this.#changes.writable(node);
    cells[ORDERED_CELL] = root;
    return root;
  }

  /**
   * Makes the root writable, and returns its cells. A page that covers the first or the last cell is divided among
   * the other cells that it covers, and the caller fills that cell.
   */
  #vacate(cell: 0 | typeof ORDERED_CELL): TrieNode[] {
    this.#root = this.#changes.writable(this.#root);
    const cells = this.#root.cells as TrieNode[];
    const page = cells[cell];
    if (!(page instanceof TriePage)) return cells;
    let rest: Uint8Array = new Uint8Array(this.#nodes.bytesOf(page));
    this.#changes.release(page);
    for (let { depth } = page; depth < BRANCH_BITS; depth += 1) {
      const [bytes, nearer] = pageBytes.divide(rest, (key) => this.#bitOf(key, depth) === (cell & 1));
      const span = spanOf(0, depth + 1);
      this.#storeSplitting(this.#root, (cell ^ span) & -span, { depth: depth + 1, bytes });
      rest = nearer;
    }
    invariant(rest.length === pageBytes.FIRST, "no hashed entry in the cell of another tree");
    return cells;
  }

  /**
   * Stores entries as one page, or splits them recursively by the next bit of their paths until they fit.
   * `added` is a page with one more entry, which fits together with none of the others.
   */
  #storeSplitting(branch: TrieBranch, cell: number, part: PageContent, added?: Uint8Array): void {
    const { depth, bytes } = part;
    if (added === undefined || added.length === pageBytes.FIRST) {
      if (fits(bytes)) return place(branch.cells as TrieNode[], branch.depth, cell, this.#page(part));
    } else if (bytes.length === pageBytes.FIRST)
      return this.#storeSplitting(branch, cell, { depth, bytes: added });
    const isFull = depth === branch.depth + BRANCH_BITS;
    const parent = isFull ? this.#branch(depth) : branch;
    if (isFull) (branch.cells as TrieNode[])[cell] = parent;
    const first = isFull ? 0 : cell;
    const isSecond = (key: Uint8Array): boolean => this.#bitOf(key, depth) === 1;
    const [zeros, ones] = pageBytes.divide(bytes, isSecond);
    const halves = added && pageBytes.divide(added, isSecond);
    const second = first + spanOf(parent.depth, depth + 1);
    this.#storeSplitting(parent, first, { depth: depth + 1, bytes: zeros }, halves?.[0]);
    this.#storeSplitting(parent, second, { depth: depth + 1, bytes: ones }, halves?.[1]);
  }

  /** Stores a page, after merging it with its sibling repeatedly while the result fits into one page. */
  #storeMerging(trail: readonly TrieBranch[], path: Digest, part: PageContent): void {
    let { depth, bytes } = part;
    let level = trail.length - 1;
    for (; depth > 1; depth -= 1) {
      if (depth === (trail[level] as TrieBranch).depth) level -= 1;
      const { cells, depth: above } = trail[level] as TrieBranch;
      const span = spanOf(above, depth);
      const neighbour = (cells as TrieNode[])[(cellOf(path, above) & ~(span - 1)) ^ span];
      if (!(neighbour instanceof TriePage) || neighbour.depth !== depth) break;
      if (!mayFitTogether(bytes.length, neighbour.length)) break;
      const others = this.#nodes.bytesOf(neighbour);
      if (!fitTogether(bytes, others)) break;
      bytes = pageBytes.unite(bytes, others);
      this.#changes.release(neighbour);
    }
    const branch = trail[level] as TrieBranch;
    const cell = firstCellOf(branch, cellOf(path, branch.depth), depth);
    place(branch.cells as TrieNode[], branch.depth, cell, this.#page({ depth, bytes }));
  }

  #page({ depth, bytes }: PageContent): TriePage {
    const page = new TriePage(depth, 0, this.#changes.owner);
    this.#changes.setBytes(page, bytes);
    return page;
  }

  #branch(depth: number): TrieBranch {
    return new TrieBranch(depth, new Array<TrieNode>(CELLS), this.#changes.owner);
  }
}

/** A key's page, and the key's cell in that page's parent. */
type Spot = { readonly branch: TrieBranch; readonly cell: number; readonly page: TriePage };

/** The content of a page that is about to be inserted into the tree. */
interface PageContent {
  readonly depth: number;
  readonly bytes: Uint8Array;
}

/** The first of the cells that a page of this depth occupies, given any of them. */
function firstCellOf(branch: TrieBranch, cell: number, depth: number): number {
  return cell & ~(spanOf(branch.depth, depth) - 1);
}

/** Every entry below a node. */
function* entriesBelow(nodes: HotNodes, node: TrieNode): Generator<Entry> {
  if (node instanceof TriePage) return yield* pageBytes.entriesOf(nodes.peek(node));
  for (const [, child] of childrenOf(cellsOf(nodes, node), node.depth)) yield* entriesBelow(nodes, child);
}
