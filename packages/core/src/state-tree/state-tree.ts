import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import { sameBytes } from "../wire/reply.ts";
import type { HotNodes } from "./hot-nodes.ts";
import {
  BRANCH_BITS,
  Branch,
  bitOf,
  CELLS,
  cellOf,
  childrenOf,
  type Node,
  type Owner,
  PAGE_BYTES_LIMIT,
  Page,
  place,
  spanOf,
} from "./node.ts";
import * as pageBytes from "./page-bytes.ts";
import { pathOf } from "./path.ts";

/**
 * Bytes up to which entries share a page. With what the store puts around it, a page then fits into one of the disk's, which is
 * what it costs to write.
 */
export const PAGE_BYTES_MAX = 4_032;

/** A map from bytes to bytes. */
export interface Entries {
  /** A view: copy what outlives the next change. */
  get(key: Uint8Array): Uint8Array | undefined;
  /** Sets a value, and says whether the key had one. The bytes are copied. */
  put(key: Uint8Array, value: Uint8Array): boolean;
  /** Removes a key, and says whether it was there. */
  delete(key: Uint8Array): boolean;
  /** All of them, in no order that means anything. */
  entries(): Iterable<pageBytes.Entry>;
}

/** A node that a tree does not have any more: its number, or itself while it has none. */
export type Replaced = number | Node;

/** The tree as it was at one time. */
export interface Capture {
  readonly root: Branch;
  /** Nodes of the capture before that are not in this one. */
  readonly replaced: readonly Replaced[];
}

/**
 * A map whose digest, and whose place on the disk, cost what has changed, and whose place in memory what is in use. An entry's path is
 * its part of the state, which the key's first byte says, and then the digest of its key. Entries whose paths begin alike share a page
 * as long as they fit into it; above the pages are branches, each the digests of up to sixteen nodes. So what the tree looks like is a
 * function of its entries, however they came about, and who wants to make one page large, or one path long, has to find keys whose
 * digests begin alike.
 *
 * Nodes are never changed once they were captured, but replaced on the way from the root to the entry: an old root stays what it was.
 */
export class StateTree implements Entries {
  readonly #nodes: HotNodes;
  /** A new one after every capture: nodes with an earlier one are not ours alone any more. */
  #owner: Owner = {};
  #root: Branch;
  #replaced: Replaced[] = [];
  #changedBytes = 0;

  constructor(nodes: HotNodes) {
    this.#nodes = nodes;
    this.#root = this.#branch(0);
    for (const cell of [0, CELLS / 2])
      this.#plant(this.#root, cell, { depth: 1, bytes: pageBytes.EMPTY_PAGE, former: 0 });
  }

  /** Bytes of pages that were made since the last capture: memory must hold them. */
  get changedBytes(): number {
    return this.#changedBytes;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const bytes = this.#nodes.bytesOf(this.#pageOf(this.#pathOf(key)));
    const at = pageBytes.findEntry(bytes, key);
    return at < 0 ? undefined : pageBytes.valueAt(bytes, at);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    invariant(key.length + value.length < PAGE_BYTES_LIMIT - 8, "an entry that fits into a page");
    const path = this.#pathOf(key);
    const page = this.#pageOf(path);
    const bytes = this.#nodes.bytesOf(page);
    const at = pageBytes.findEntry(bytes, key);
    if (at >= 0 && this.#overwrite(page, pageBytes.valueAt(bytes, at), value)) return true;
    this.#replace(path, page, pageBytes.withEntry(bytes, at, { key, value }));
    return at >= 0;
  }

  delete(key: Uint8Array): boolean {
    const path = this.#pathOf(key);
    const page = this.#pageOf(path);
    const bytes = this.#nodes.bytesOf(page);
    const at = pageBytes.findEntry(bytes, key);
    if (at < 0) return false;
    this.#replace(path, page, pageBytes.withoutEntry(bytes, at));
    return true;
  }

  entries(): Generator<pageBytes.Entry> {
    return entriesBelow(this.#nodes, this.#root);
  }

  /** The entries whose keys begin with this byte. */
  *part(first: number): Generator<pageBytes.Entry> {
    const cells = this.#nodes.cellsOf(this.#root);
    const path = pathOf(Uint8Array.of(first), "\0");
    const node = cells[cellOf(path, 0)] as Node;
    for (const entry of entriesBelow(this.#nodes, node)) if (entry.key[0] === first) yield entry;
  }

  /** The tree as it is now. Costs nothing: what changes from here on is replaced, not changed. */
  capture(): Capture {
    this.#owner = {};
    this.#changedBytes = 0;
    const replaced = this.#replaced;
    this.#replaced = [];
    return { root: this.#root, replaced };
  }

  /** Goes on from another tree. What changed since the last capture is forgotten. */
  adopt(root: Branch): void {
    this.#root = root;
    this.capture();
  }

  #pathOf(key: Uint8Array): Digest {
    return pathOf(key, this.#nodes.hash(key));
  }

  /** Whether nothing but these bytes had to change, or not even they. A page that no capture has yet is written over. */
  #overwrite(page: Page, before: Uint8Array, value: Uint8Array): boolean {
    if (sameBytes(before, value)) return true;
    if (page.owner !== this.#owner || before.length !== value.length) return false;
    before.set(value);
    return true;
  }

  #pageOf(path: Digest): Page {
    let node: Node = this.#root;
    while (node instanceof Branch) node = this.#nodes.cellsOf(node)[cellOf(path, node.depth)] as Node;
    return node;
  }

  /** Other bytes for a page: as they are, divided if they are too many, or with those of its neighbours if they are few. */
  #replace(path: Digest, page: Page, bytes: Uint8Array): void {
    const trail = this.#open(path);
    const { depth } = page;
    const branch = trail.at(-1) as Branch;
    const cell = cellOf(path, branch.depth) & ~(spanOf(branch.depth, depth) - 1);
    this.#release(page);
    const part = { depth, bytes, former: page.id === 0 ? page.former : page.id };
    if (fits(bytes)) this.#settle(trail, path, part);
    else this.#plant(branch, cell, part);
  }

  /** A node is not in the tree any more. */
  #release(node: Node): void {
    if (node.owner !== this.#owner) this.#replaced.push(node.id > 0 ? node.id : node);
    else if (node instanceof Page) this.#changedBytes -= node.length;
  }

  /** The branches that a path leads through, to be changed. */
  #open(path: Digest): Branch[] {
    let branch = this.#own(this.#root);
    this.#root = branch;
    const trail = [branch];
    for (;;) {
      const cells = branch.cells as Node[];
      const cell = cellOf(path, branch.depth);
      const next = cells[cell];
      if (!(next instanceof Branch)) return trail;
      const own = this.#own(next);
      cells[cell] = own;
      trail.push(own);
      branch = own;
    }
  }

  /** The branch itself if no capture has it, else a copy. */
  #own(branch: Branch): Branch {
    if (branch.owner === this.#owner) return branch;
    this.#release(branch);
    return new Branch(branch.depth, this.#nodes.cellsOf(branch).slice(), this.#owner);
  }

  /** Puts entries into a page of their own, or into as many as it takes. */
  #plant(branch: Branch, cell: number, part: Part): void {
    const { depth, bytes, former } = part;
    if (fits(bytes)) return place(branch.cells as Node[], branch.depth, cell, this.#page(part));
    const isFull = depth === branch.depth + BRANCH_BITS;
    const parent = isFull ? this.#branch(depth) : branch;
    if (isFull) (branch.cells as Node[])[cell] = parent;
    const first = isFull ? 0 : cell;
    const [zeros, ones] = pageBytes.divide(bytes, (key) => bitOf(this.#pathOf(key), depth) === 1);
    this.#plant(parent, first, { depth: depth + 1, bytes: zeros, former });
    this.#plant(parent, first + spanOf(parent.depth, depth + 1), { depth: depth + 1, bytes: ones, former });
  }

  /** Puts a page into its place, together with its neighbour as long as both fit into one. */
  #settle(trail: readonly Branch[], path: Digest, part: Part): void {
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
      this.#release(neighbour);
    }
    const branch = trail[level] as Branch;
    const cell = cellOf(path, branch.depth) & ~(spanOf(branch.depth, depth) - 1);
    place(branch.cells as Node[], branch.depth, cell, this.#page({ depth, bytes, former }));
  }

  #page({ depth, bytes, former }: Part): Page {
    this.#changedBytes += bytes.length;
    const page = new Page({ depth, bytes, length: bytes.length, owner: this.#owner });
    page.former = former;
    return page;
  }

  #branch(depth: number): Branch {
    return new Branch(depth, new Array<Node>(CELLS), this.#owner);
  }
}

/** Entries on their way into the tree. */
interface Part {
  readonly depth: number;
  readonly bytes: Uint8Array;
  /** See {@link Page.former}. */
  readonly former: number;
}

/** Every page below a node, or this page. */
export function* pagesOf(nodes: HotNodes, node: Node): Generator<Page> {
  if (node instanceof Page) return yield node;
  for (const [, child] of childrenOf(nodes.cellsOf(node), node.depth)) yield* pagesOf(nodes, child);
}

/** Every entry below a node. */
function* entriesBelow(nodes: HotNodes, node: Node): Generator<pageBytes.Entry> {
  for (const page of pagesOf(nodes, node)) yield* pageBytes.entriesOf(nodes.peek(page));
}

/** Whether entries share a page: one alone does, however large it is. */
function fits(bytes: Uint8Array): boolean {
  return bytes.length <= PAGE_BYTES_MAX || pageBytes.isIndivisible(bytes);
}

/** Whether it is worth looking at what two pages hold. */
function mayFitTogether(a: number, b: number): boolean {
  return a + b - 1 <= PAGE_BYTES_MAX || a === 1 || b === 1;
}

function fitTogether(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length + b.length - 1 <= PAGE_BYTES_MAX) return true;
  const [empty, other] = a.length < b.length ? [a, b] : [b, a];
  return empty.length === 1 && pageBytes.isIndivisible(other);
}
