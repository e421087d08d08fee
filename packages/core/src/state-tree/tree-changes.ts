import type { HotNodes } from "./hot-nodes.ts";
import { type Branch, type Node, type Owner, Page } from "./node.ts";
import { viewOf } from "./page-memory.ts";

/** A node that was removed from the tree: its id, or the node itself if it had no id yet. */
export type Replaced = number | Node;

/** After so many captures, a removed node has been saved, unless its hashing was given up. */
const KEPT_CAPTURES = 2;

/** The nodes that a tree has created and removed since its last capture. */
export class TreeChanges {
  /** The token that marks the created nodes. Nodes with an older token must not be changed. */
  owner: Owner = {};
  /** The size of the created pages, which cannot be evicted from memory. */
  bytes = 0;
  readonly #nodes: HotNodes;
  #replaced: Replaced[] = [];
  /** The nodes that were removed before they were saved, for each recent capture, newest first. */
  readonly #outdated: Node[][] = [[]];

  constructor(nodes: HotNodes) {
    this.#nodes = nodes;
  }

  /** Makes all nodes immutable, and returns the removed nodes of the previous capture. */
  capture(): Replaced[] {
    this.owner = {};
    this.bytes = 0;
    // Otherwise the old versions of a small state would fill a cache of any size.
    for (const nodes of this.#outdated.splice(KEPT_CAPTURES))
      for (const node of nodes) this.#nodes.drop(node);
    this.#nodes.reuseEvicted();
    this.#outdated.unshift([]);
    const replaced = this.#replaced;
    this.#replaced = [];
    return replaced;
  }

  /** Gives a writable page its changed bytes, which are taken as by `PageMemory.set`. */
  setBytes(page: Page, bytes: Uint8Array): void {
    this.bytes += bytes.length - page.length;
    this.#nodes.memory.set(page, bytes);
  }

  /** Returns a writable page: the page itself if no capture contains it, otherwise one that replaces it. */
  writablePage<Kind extends Page>(page: Kind): Kind {
    if (page.owner === this.owner) return page;
    const next = page.successor(this.owner);
    this.#nodes.passOn(page, next);
    this.release(page);
    this.bytes += next.length;
    return next as Kind;
  }

  /** Returns a writable branch: the branch itself if no capture contains it, otherwise a copy. */
  writable<Kind extends Branch>(branch: Kind): Kind {
    if (branch.owner === this.owner) return branch;
    this.#nodes.loadBranch(branch);
    const copy = branch.successor(this.owner);
    if (branch.table !== null) this.#nodes.memory.setCopy(copy.table as Page, viewOf(branch.table));
    this.release(branch);
    return copy as Kind;
  }

  /** Accounts for a node that was removed from the tree. */
  release(node: Node): void {
    node.isUsed = false;
    if (node.owner !== this.owner) {
      if (node.id > 0) this.#nodes.drop(node);
      else this.#outdated[0]?.push(node);
      this.#replaced.push(node.id > 0 ? node.id : node);
    } else if (node instanceof Page) {
      this.bytes -= node.length;
      this.#nodes.memory.release(node);
    } else if (node.table !== null) this.#nodes.memory.release(node.table);
  }

  /** Frees the memory of the unsaved nodes below a node, when the tree gives that node up. */
  discard(node: Node): void {
    if (node.id > 0) return;
    if (!(node instanceof Page)) for (const child of node.changedChildren()) this.discard(child);
    if (node.owner === this.owner) this.release(node);
    else this.#nodes.drop(node);
  }
}
