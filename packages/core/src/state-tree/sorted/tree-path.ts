import type { HotNodes } from "../hot-nodes.ts";
import { prefetchShort } from "../read-ahead.ts";
import { KeySearch } from "./key-search.ts";
import { SortedBranch, type SortedNode } from "./sorted-branch.ts";
import type { SortedPage } from "./sorted-page.ts";
import { Tally } from "./tally.ts";

/** So many pages are read ahead when a walk over the entries enters another page. */
const PAGES_AHEAD = 8;

/** The way from the root to the page of one key. A tree has one such object, and uses it for each search. */
export class TreePath {
  readonly search: KeySearch = new KeySearch();
  /** The slot that the path takes in each branch, root first. Further numbers are left from earlier searches. */
  readonly slots: number[] = [];
  /** The slot of the key in its page, or the slot that it would get. */
  slot = 0;
  readonly #nodes: HotNodes;
  /** The ids of the pages that were last read ahead. A hint for only one further page would spare no wait. */
  #idsAhead: readonly number[] = [];

  constructor(nodes: HotNodes) {
    this.#nodes = nodes;
  }

  /** Finds and loads the page of the search's key. */
  descend(root: SortedBranch): SortedPage {
    const page = this.pageOf(root);
    this.#nodes.loadPage(page);
    this.slot = this.search.slotIn(page, 0);
    return page;
  }

  /** Finds the page of the search's key, and does not load it. */
  pageOf(root: SortedBranch): SortedPage {
    const search = this.search.restart();
    let node: SortedNode = root;
    for (let depth = 0; node instanceof SortedBranch; depth += 1) {
      this.#nodes.loadBranch(node);
      const slot = search.childIn(node);
      this.slots[depth] = slot;
      node = node.child(slot);
    }
    return node;
  }

  /** The unloaded page after the path's page, or for -1 before it; null at the end of the tree. */
  pageBeside(branch: SortedBranch, direction: 1 | -1, depth = 0): SortedPage | null {
    const slot = this.slots[depth] as number;
    const child = this.#childOf(branch, slot);
    const below = child instanceof SortedBranch ? this.pageBeside(child, direction, depth + 1) : null;
    if (below !== null) return below;
    this.#nodes.loadBranch(branch);
    if (slot + direction < 0 || slot + direction === branch.count) return null;
    let node: SortedNode = branch;
    for (let next = slot + direction; node instanceof SortedBranch; next = -1) {
      this.#nodes.loadBranch(node);
      if (next < 0) next = direction > 0 ? 0 : node.count - 1;
      if (this.#nodes.readsAhead) this.#prefetch(node, next, direction);
      node = node.child(next);
    }
    return node;
  }

  /** The tally of all entries below the search's key. Its `length` includes the page's entries only. */
  tallyBelow(root: SortedBranch, withSums: boolean): Tally {
    const tally = new Tally();
    const search = this.search.restart();
    let node: SortedNode = root;
    while (node instanceof SortedBranch) {
      this.#nodes.loadBranch(node);
      const slot = search.childIn(node);
      node.addTo(tally, slot, withSums);
      node = node.child(slot);
    }
    this.#nodes.loadPage(node);
    node.addTo(tally, search.slotIn(node, 0), withSums);
    return tally.carry();
  }

  #childOf(branch: SortedBranch, slot: number): SortedNode {
    this.#nodes.loadBranch(branch);
    return branch.child(slot);
  }

  #prefetch(branch: SortedBranch, first: number, direction: 1 | -1): void {
    const next = branch.child(first);
    if (next instanceof SortedBranch || next.isLoaded || this.#idsAhead.includes(next.id)) return;
    const slots = Array.from({ length: PAGES_AHEAD }, (_, step) => first + direction * step);
    const pages = slots.filter((slot) => slot >= 0 && slot < branch.count).map((slot) => branch.child(slot));
    this.#idsAhead = pages.map(({ id }) => id);
    prefetchShort(this.#nodes, pages);
  }
}
