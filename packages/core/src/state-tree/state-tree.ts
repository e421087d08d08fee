import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { Entries, Entry, TreeView } from "./entries.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { ORDERED_CELL } from "./level-9/ordered/branch-bytes.ts";
import { OrderedTree } from "./level-9/ordered/ordered-tree.ts";
import * as pageBytes from "./level-9/page-bytes.ts";
import { fits, fitTogether, mayFitTogether, mayMerge } from "./level-9/page-fit.ts";
import { partOf, pathOf } from "./level-9/path.ts";
import { scanPage } from "./level-9/scan.ts";
import { discardDrafts } from "./level-9/workspace.ts";
import {
  BRANCH_BITS,
  Branch,
  bitOf,
  CELLS,
  cellOf,
  childrenOf,
  type Node,
  PAGE_BYTES_LIMIT,
  Page,
  place,
  spanOf,
} from "./node.ts";
import { viewOf } from "./page-memory.ts";
import { prefetchKeys } from "./read-ahead.ts";
import { type Replaced, TreeChanges } from "./tree-changes.ts";

export type { Entries, Replaced, TreeView };

/** An immutable snapshot of the tree. */
export interface Capture {
  readonly root: Branch;
  /** The nodes of the previous capture that this capture does not contain. */
  readonly replaced: readonly Replaced[];
}

/**
 * A map stored as a copy-on-write Merkle trie. The cost of hashing and saving depends on the changes, and the
 * use of memory on the nodes in use, not on the size of the map.
 *
 * An entry's path consists of the part of the state, named by the key's first byte, and the key's digest.
 * Entries whose paths share a prefix share a page as long as they fit. Each branch above the pages holds the
 * digests of up to sixteen children. The shape of the tree therefore depends only on its entries, not on the
 * order of changes. To make a path long, an attacker must find keys whose digests share a prefix.
 *
 * A checkpoint first calls `capture`. `Sealing` then hashes the new nodes and writes them through `HotNodes`
 * to the `NodeStore`. Captured nodes are immutable: a later change copies the nodes from the root to the
 * entry, so an old root remains a valid snapshot.
 */
export class StateTree implements Entries {
  /** A second map, in the order of its keys. Once it is used, no key of this map may belong to its cell. */
  readonly ordered: OrderedTree;
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;
  #root: Branch;
  #generation = 0;
  /** The size of the entries of each part, with their headers. */
  readonly #partBytes = new Float64Array(CELLS);

  constructor(nodes: HotNodes) {
    this.#nodes = nodes;
    this.#changes = new TreeChanges(nodes);
    this.ordered = new OrderedTree(nodes, this.#changes, {
      current: () => {
        const node = nodes.cellsOf(this.#root)[ORDERED_CELL];
        return node instanceof Branch ? node : undefined;
      },
      writable: () => this.#writableOrderedRoot(),
    });
    this.#root = this.#branch(0);
    for (const cell of [0, CELLS / 2])
      this.#storeSplitting(this.#root, cell, { depth: 1, bytes: pageBytes.EMPTY_PAGE, former: 0 });
  }

  /** Total size of the pages created since the last capture. These pages cannot be evicted from memory. */
  get changedBytes(): number {
    return this.#changes.bytes;
  }

  /**
   * The size of the entries whose keys begin with this byte, which must be below 16. It depends only on those
   * entries.
   */
  bytesOf(first: number): number {
    return this.#partBytes[first] as number;
  }

  /** Begins a new generation, so that services drop what they have cached about the entries. */
  invalidate(): void {
    this.#generation += 1;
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
    prefetchKeys(this.#nodes, this.#root, keys(), (key) => {
      const path = pathOf(key, this.#nodes.hash(key));
      return { childIn: ({ depth }) => cellOf(path, depth) };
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
    const former = isOwn ? 0 : page.id || page.former;
    if (found < 0 && value !== null && pageBytes.staysApart(bytes, value)) {
      const added = pageBytes.changed(pageBytes.EMPTY_PAGE, ~pageBytes.FIRST, { key, value });
      (this.#partBytes[partOf(key)] as number) += added.length - pageBytes.FIRST;
      const part = { depth: page.depth, bytes: isOwn ? bytes : bytes.slice(), former };
      this.#replace(pathOf(key, digest), page, part, added);
      return false;
    }
    const target = isOwn || page.room === 0 ? spot : this.#makeWritable(key, digest, spot);
    const before = target === spot ? bytes : viewOf(target.page);
    const next = pageBytes.changed(before, found, value && { key, value }, target.page.room);
    this.#store(key, digest, target, { depth: page.depth, bytes: next, former });
    return found >= 0;
  }

  /** Replaces the captured page of a key by a writable page with the same bytes. */
  #makeWritable(key: Uint8Array, digest: Digest, spot: Spot): Spot {
    const page = this.#changes.writablePage(spot.page);
    // The path to a writable branch is writable.
    const isWritable = spot.branch.owner === this.#changes.owner;
    const branch = isWritable ? spot.branch : (this.#writablePath(pathOf(key, digest)).at(-1) as Branch);
    place(branch.cells as Node[], branch.depth, firstCellOf(branch, spot.cell, page.depth), page);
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
    else if (fits(bytes)) {
      this.#changes.setBytes(page, bytes);
      page.former = part.former;
    } else {
      this.#changes.release(page);
      this.#storeSplitting(branch, first, part);
    }
  }

  entries(): Generator<Entry> {
    return entriesBelow(this.#nodes, this.#root);
  }

  /** The entries whose keys begin with this byte. */
  *part(first: number): Generator<Entry> {
    const node = this.#nodes.cellsOf(this.#root)[partOf(Uint8Array.of(first))] as Node;
    for (const entry of entriesBelow(this.#nodes, node)) if (entry.key[0] === first) yield entry;
  }

  /** The view of the entries whose keys begin with this byte, which must be below 16. */
  viewOf(first: number): TreeView {
    return {
      hash: this.#nodes.hash,
      generation: () => this.#generation,
      scan: (position) => scanPage(this.#nodes, this.#root, first, position),
    };
  }

  /** Takes a snapshot in constant time. Later changes copy the captured nodes instead of modifying them. */
  capture(): Capture {
    return { root: this.#root, replaced: this.#changes.capture() };
  }

  /** Replaces the tree by the tree with this sealed root. Changes since the last capture are discarded. */
  adopt(root: Branch): void {
    this.#changes.discard(this.#root);
    this.#root = root;
    this.#generation += 1;
    this.capture();
    this.#measureParts();
    this.ordered.bytes = this.bytesOf(ORDERED_CELL);
  }

  /** A sealed branch knows the size of its pages, so only the pages directly below the root are read. */
  #measureParts(): void {
    const sizes = this.#partBytes.fill(0);
    for (const [cell, node] of childrenOf(this.#nodes.cellsOf(this.#root), 0)) {
      if (node instanceof Branch) sizes[cell] = node.length - node.pages * pageBytes.FIRST;
      else
        for (const { key, value } of entriesBelow(this.#nodes, node))
          (sizes[partOf(key)] as number) += pageBytes.HEAD_BYTES + key.length + value.length;
    }
  }

  #bitOf(key: Uint8Array, depth: number): number {
    const digest = this.#nodes.hash(key);
    return bitOf(depth < BRANCH_BITS ? pathOf(key, digest) : digest, depth);
  }

  /**
   * Tries to update a value in place, and returns whether that succeeded. It succeeds if the value is
   * unchanged, or if the length is unchanged and no capture contains the page.
   */
  #overwrite(page: Page, bytes: Uint8Array, at: number, value: Uint8Array | null): boolean {
    if (at < 0 || value === null) return at < 0 && value === null;
    const start = pageBytes.startOfValue(bytes, at);
    if (pageBytes.endOf(bytes, at) - start !== value.length) return false;
    if (page.owner !== this.#changes.owner) return pageBytes.hasBytesAt(bytes, start, value);
    bytes.set(value, start);
    page.former = 0;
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
      const node = this.#nodes.cellsOf(branch)[cell] as Node;
      if (!(node instanceof Branch)) return { branch, cell, page: node };
      branch = node;
      cell = cellOf(digest, node.depth);
    }
  }

  /**
   * Replaces a page's content. Splits the page if it is too large, or merges it with siblings if they fit.
   */
  #replace(path: Digest, page: Page, part: PageContent, added?: Uint8Array): void {
    const trail = this.#writablePath(path);
    const branch = trail.at(-1) as Branch;
    this.#changes.release(page);
    if (added === undefined && fits(part.bytes)) this.#storeMerging(trail, path, part);
    else
      this.#storeSplitting(branch, firstCellOf(branch, cellOf(path, branch.depth), page.depth), part, added);
  }

  /** Makes the branches on a path writable, copying them if necessary, and returns them, root first. */
  #writablePath(path: Digest): Branch[] {
    let branch = this.#changes.writable(this.#root);
    this.#root = branch;
    const trail = [branch];
    for (;;) {
      const cells = branch.cells as Node[];
      const cell = cellOf(path, branch.depth);
      const next = cells[cell];
      if (!(next instanceof Branch)) return trail;
      const own = this.#changes.writable(next);
      cells[cell] = own;
      trail.push(own);
      branch = own;
    }
  }

  #writableOrderedRoot(): Branch {
    this.#root = this.#changes.writable(this.#root);
    const cells = this.#root.cells as Node[];
    const node = cells[ORDERED_CELL] as Node;
    if (node instanceof Page) this.#vacateLastCell(node);
    const root =
      node instanceof Page ? new Branch(BRANCH_BITS, [], this.#changes.owner) : this.#changes.writable(node);
    cells[ORDERED_CELL] = root;
    return root;
  }

  /** Divides the page that covers the root's last cell among the other cells that it covers. */
  #vacateLastCell(page: Page): void {
    let rest: Uint8Array = new Uint8Array(this.#nodes.bytesOf(page));
    this.#changes.release(page);
    for (let { depth } = page; depth < BRANCH_BITS; depth += 1) {
      const [bytes, ones] = pageBytes.divide(rest, (key) => this.#bitOf(key, depth) === 1);
      this.#storeSplitting(this.#root, CELLS - spanOf(0, depth), { depth: depth + 1, bytes, former: 0 });
      rest = ones;
    }
    invariant(rest.length === pageBytes.FIRST, "no hashed entry in the cell of the ordered tree");
  }

  /**
   * Stores entries as one page, or splits them recursively by the next bit of their paths until they fit.
   * `added` is a page with one more entry, which fits together with none of the others.
   */
  #storeSplitting(branch: Branch, cell: number, part: PageContent, added?: Uint8Array): void {
    const { depth, bytes, former } = part;
    if (added === undefined || added.length === pageBytes.FIRST) {
      if (fits(bytes)) return place(branch.cells as Node[], branch.depth, cell, this.#page(part));
    } else if (bytes.length === pageBytes.FIRST)
      return this.#storeSplitting(branch, cell, { depth, bytes: added, former });
    const isFull = depth === branch.depth + BRANCH_BITS;
    const parent = isFull ? this.#branch(depth) : branch;
    if (isFull) (branch.cells as Node[])[cell] = parent;
    const first = isFull ? 0 : cell;
    const isSecond = (key: Uint8Array): boolean => this.#bitOf(key, depth) === 1;
    const [zeros, ones] = pageBytes.divide(bytes, isSecond);
    const halves = added && pageBytes.divide(added, isSecond);
    const second = first + spanOf(parent.depth, depth + 1);
    this.#storeSplitting(parent, first, { depth: depth + 1, bytes: zeros, former }, halves?.[0]);
    this.#storeSplitting(parent, second, { depth: depth + 1, bytes: ones, former }, halves?.[1]);
  }

  /** Stores a page, after merging it with its sibling repeatedly while the result fits into one page. */
  #storeMerging(trail: readonly Branch[], path: Digest, part: PageContent): void {
    let { depth, bytes } = part;
    const { former } = part;
    let level = trail.length - 1;
    for (; depth > 1; depth -= 1) {
      if (depth === (trail[level] as Branch).depth) level -= 1;
      const { cells, depth: above } = trail[level] as Branch;
      const span = spanOf(above, depth);
      const neighbour = (cells as Node[])[(cellOf(path, above) & ~(span - 1)) ^ span];
      if (!(neighbour instanceof Page) || neighbour.depth !== depth) break;
      if (!mayFitTogether(bytes.length, neighbour.length)) break;
      const others = this.#nodes.bytesOf(neighbour);
      if (!fitTogether(bytes, others)) break;
      bytes = pageBytes.unite(bytes, others);
      this.#changes.release(neighbour);
    }
    const branch = trail[level] as Branch;
    const cell = firstCellOf(branch, cellOf(path, branch.depth), depth);
    place(branch.cells as Node[], branch.depth, cell, this.#page({ depth, bytes, former }));
  }

  #page({ depth, bytes, former }: PageContent): Page {
    return this.#changes.newPage(depth, bytes, former);
  }

  #branch(depth: number): Branch {
    return new Branch(depth, new Array<Node>(CELLS), this.#changes.owner);
  }
}

/** A key's page, and the key's cell in that page's parent. */
type Spot = { readonly branch: Branch; readonly cell: number; readonly page: Page };

/** The content of a page that is about to be inserted into the tree. */
interface PageContent {
  readonly depth: number;
  readonly bytes: Uint8Array;
  /** See {@link Page.former}. */
  readonly former: number;
}

/** The first of the cells that a page of this depth occupies, given any of them. */
function firstCellOf(branch: Branch, cell: number, depth: number): number {
  return cell & ~(spanOf(branch.depth, depth) - 1);
}

/** Yields every page in the subtree of `node`, which may itself be a page. */
export function* pagesOf(nodes: HotNodes, node: Node): Generator<Page> {
  if (node instanceof Page) return yield node;
  for (const [, child] of childrenOf(nodes.cellsOf(node), node.depth)) yield* pagesOf(nodes, child);
}

/** Every entry below a node. */
function* entriesBelow(nodes: HotNodes, node: Node): Generator<Entry> {
  for (const page of pagesOf(nodes, node)) yield* pageBytes.entriesOf(nodes.peek(page));
}
