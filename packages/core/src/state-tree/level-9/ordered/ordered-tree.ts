import { invariant } from "../../../kernel/invariant.ts";
import type { OrderedEntries, OrderedRange } from "../../entries.ts";
import type { HotNodes } from "../../hot-nodes.ts";
import { PAGE_BYTES_LIMIT, PAGE_BYTES_MAX } from "../../node.ts";
import { viewOf } from "../../page-memory.ts";
import { prefetchKeys } from "../../read-ahead.ts";
import { addTo, amountsIn, NO_SUMS, type Total } from "../../totals.ts";
import type { TreeChanges } from "../../tree-changes.ts";
import { changed, EMPTY_PAGE, endOf, FIRST, startOfValue, valueAt } from "../page-bytes.ts";
import { fits } from "../page-fit.ts";
import { CELLS, cellsOf, TrieBranch, type TrieNode, TriePage } from "../trie-node.ts";
import { discardDrafts } from "../workspace.ts";
import { ORDERED_DEPTH, ORDERED_KEY_BYTES_MAX } from "./branch-bytes.ts";
import { childFor, KeySearch } from "./key-search.ts";
import { addEntries, type Piece, pageWith, splitPage } from "./ordered-page.ts";
import { keysInRange, totalBelow } from "./ordered-ranges.ts";

/** A branch with fewer children is joined with a neighbour. */
const CHILDREN_MIN = 4;
/** A page that has shrunk is joined with a neighbour if both together have at most this size. */
const JOINED_BYTES_MAX = 0.75 * PAGE_BYTES_MAX;

/** The root of an ordered tree, which the state tree holds. */
export interface OrderedRoot {
  /** Undefined before the first write. */
  current(): TrieBranch | undefined;
  /** The root as a writable branch, which has no children before the first write. */
  writable(): TrieBranch;
}

/**
 * A copy-on-write Merkle B+ tree below one cell of the state tree's root. Its nodes are captured, hashed,
 * cached, saved and transferred with the state tree's own. Its shape depends on the order of the writes, which
 * is the same at all replicas, and on neither captures nor the cache (docs/design.md#the-state-tree).
 */
export class OrderedTree implements OrderedEntries {
  /** The size of the entries, with their headers. */
  bytes = 0;
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;
  readonly #root: OrderedRoot;
  /** What the running write adds to the total of each node above its entry. */
  readonly #added: Total = { count: 0, sums: NO_SUMS };

  constructor(nodes: HotNodes, changes: TreeChanges, root: OrderedRoot) {
    this.#nodes = nodes;
    this.#changes = changes;
    this.#root = root;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const search = new KeySearch(key);
    let node: TrieNode | undefined = this.#root.current();
    while (node instanceof TrieBranch) {
      const cells = cellsOf(this.#nodes, node);
      node = cells[search.childIn(node, cells)];
    }
    if (node === undefined) return undefined;
    const bytes = this.#nodes.bytesOf(node);
    const at = search.entryIn(bytes);
    return at < 0 ? undefined : valueAt(bytes, at);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    const root = this.#nodes.readsAhead ? this.#root.current() : undefined;
    if (root === undefined) return;
    prefetchKeys<TrieBranch>(this.#nodes, root, keys(), (key) => {
      const search = new KeySearch(key);
      return (branch) => branch.cells?.[search.childIn(branch, branch.cells)] as TrieNode;
    });
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    const isFitting = key.length <= ORDERED_KEY_BYTES_MAX && key.length + value.length < PAGE_BYTES_LIMIT - 8;
    invariant(isFitting, "an entry must fit into a page");
    this.#write(key, value);
    return this.#added.count === 0;
  }

  delete(key: Uint8Array): boolean {
    if (this.get(key) === undefined) return false;
    this.#write(key, undefined);
    return true;
  }

  keys(range: OrderedRange): Uint8Array[] {
    const root = this.#root.current();
    return root === undefined ? [] : keysInRange(this.#nodes, root, range);
  }

  total(from: Uint8Array, to: Uint8Array, withSums = true): Total {
    const root = this.#root.current();
    if (root === undefined) return { count: 0, sums: NO_SUMS };
    const total = totalBelow(this.#nodes, root, to, withSums);
    const { count, sums } = totalBelow(this.#nodes, root, from, withSums);
    addTo(total, count, sums, -1);
    return total;
  }

  #write(key: Uint8Array, value: Uint8Array | undefined): void {
    discardDrafts();
    const root = this.#root.writable();
    const cells = root.cells as TrieNode[];
    if (cells.length === 0) cells.push(this.#pageOf({ bound: "", bytes: EMPTY_PAGE }));
    this.#writeBelow(root, new KeySearch(key), value);
    if (cells.length > CELLS) replace(root, 0, cells.length, this.#branchesOver(cells, key));
    else if (cells.length === 1 && cells[0] instanceof TrieBranch)
      replace(root, 0, 1, this.#dissolve(cells[0]));
  }

  /** Writes below a writable branch. The caller mends a branch with too many or too few children. */
  #writeBelow(parent: TrieBranch, search: KeySearch, value: Uint8Array | undefined): void {
    const cells = parent.cells as TrieNode[];
    const cell = search.childIn(parent, cells);
    const child = cells[cell] as TrieNode;
    if (child instanceof TriePage) return this.#writePage(parent, cell, search, value);
    const branch = this.#changes.writable(child);
    const children = branch.cells as TrieNode[];
    cells[cell] = branch;
    this.#writeBelow(branch, search, value);
    addTo(branch, this.#added.count, this.#added.sums);
    if (children.length > CELLS) replace(parent, cell, 1, this.#branchesOver(children, search.key));
    else if (children.length < CHILDREN_MIN) {
      const first = Math.max(0, cell - 1);
      const joined = cells.slice(first, first + 2).flatMap((each) => this.#dissolve(each as TrieBranch));
      replace(parent, first, 2, this.#branchesOver(joined, search.key));
    }
  }

  #writePage(parent: TrieBranch, cell: number, search: KeySearch, value: Uint8Array | undefined): void {
    const cells = parent.cells as TrieNode[];
    const page = this.#changes.writablePage(cells[cell] as TriePage);
    cells[cell] = page;
    const before = viewOf(page);
    const found = search.entryIn(before);
    this.#count(before, found, value);
    addTo(page, this.#added.count, this.#added.sums);
    if (found >= 0 && endOf(before, found) - startOfValue(before, found) === value?.length)
      return before.set(value, startOfValue(before, found));
    const entry = value === undefined ? null : { key: search.key, value };
    const bytes = changed(before, found, entry, page.room);
    const growth = bytes.length - page.length;
    this.bytes += growth;
    if (fits(bytes)) {
      this.#changes.setBytes(page, bytes);
      if (growth < 0) this.#joinPages(parent, cell - 1) || this.#joinPages(parent, cell);
      return;
    }
    const pieces = splitPage({ bound: page.bound, bytes }, found < 0 ? ~found : undefined);
    const pages = pieces.map((piece) => this.#pageOf(piece));
    replace(parent, cell, 1, pages);
    this.#changes.release(page);
  }

  /** Notes what a write at the place that the search gave adds to the totals. */
  #count(page: Uint8Array, found: number, value: Uint8Array | undefined): void {
    const added = this.#added;
    added.count = value === undefined ? 0 : 1;
    added.sums = value === undefined ? NO_SUMS : amountsIn(value);
    if (found >= 0) addTo(added, 1, amountsIn(page, startOfValue(page, found), endOf(page, found)), -1);
  }

  /** Joins a page with the next page if one is empty or both are small. Returns whether they were joined. */
  #joinPages(parent: TrieBranch, first: number): boolean {
    const cells = parent.cells as TrieNode[];
    if (first < 0 || first + 1 >= cells.length) return false;
    const left = cells[first] as TriePage;
    const right = cells[first + 1] as TriePage;
    if (left.count > 0 && right.count > 0 && left.length + right.length > JOINED_BYTES_MAX) return false;
    const bytes = pageWith(
      this.#nodes.bytesOf(left).subarray(FIRST),
      this.#nodes.bytesOf(right).subarray(FIRST),
    );
    for (const page of replace(parent, first, 2, [this.#pageOf({ bound: left.bound, bytes })]))
      this.#changes.release(page);
    return true;
  }

  #pageOf({ bound, bytes }: Piece): TriePage {
    const page = new TriePage(ORDERED_DEPTH, 0, this.#changes.owner);
    this.#changes.setBytes(page, bytes);
    page.bound = bound;
    addEntries(page, bytes);
    return page;
  }

  /** One new branch with these children, or two. After a write to the last child, the first branch gets most. */
  #branchesOver(children: TrieNode[], written: Uint8Array): TrieBranch[] {
    const { length } = children;
    const cut = childFor(children, written) === length - 1 ? CELLS + 1 - CHILDREN_MIN : length >> 1;
    return (length <= CELLS ? [children] : [children.slice(0, cut), children.slice(cut)]).map((cells) => {
      const branch = new TrieBranch(ORDERED_DEPTH, cells, this.#changes.owner);
      branch.bound = (cells[0] as TrieNode).bound;
      for (const { count, sums } of cells) addTo(branch, count, sums);
      return branch;
    });
  }

  /** Takes a branch out of the tree, and returns its children. */
  #dissolve(branch: TrieBranch): TrieNode[] {
    return this.#changes.writable(branch).cells as TrieNode[];
  }
}

/** Replaces `count` children of a writable branch, and returns the former ones. */
function replace(
  branch: TrieBranch,
  first: number,
  count: number,
  children: readonly TrieNode[],
): TrieNode[] {
  branch.forks = null;
  return (branch.cells as TrieNode[]).splice(first, count, ...children);
}
