import { Leaf } from "../../wire/merkle.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { PAGE_BYTES_MAX } from "../node.ts";
import type { TreeChanges } from "../tree-changes.ts";
import type { Cut } from "./page-cut.ts";
import { CHILDREN_MAX, SortedBranch } from "./sorted-branch.ts";
import { SortedPage } from "./sorted-page.ts";
import { Span } from "./span.ts";

/** Neighbours are joined if together they fill at most this fraction of a node, so that they are not split again soon. */
const JOINED_FRACTION = 0.75;
/** A branch that has lost a child and has fewer than these looks for a neighbour to join. */
const CHILDREN_FEW = 8;
/** Every branch but the root has at least so many children. The height is therefore logarithmic for any keys. */
const CHILDREN_MIN = 2;

const LOWEST_BOUND = new Span();

/**
 * The nodes of a sorted tree: copies them before a change, and splits and joins them. No decision depends on
 * captures, on hashing or on the cache. The methods take the slots of a path from the root.
 */
export class TreeShape {
  root: SortedBranch;
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;

  constructor(nodes: HotNodes, changes: TreeChanges, root?: SortedBranch) {
    this.#nodes = nodes;
    this.#changes = changes;
    this.root = root ?? this.#newRoot(this.#newPage());
  }

  /** Whether a page may change without any further step: it is writable, and all above it know of a change. */
  isOpen(page: SortedPage): boolean {
    return page.owner === this.#changes.owner && page.tally === null;
  }

  /** Returns the page of a path as an open page. */
  open(slots: readonly number[]): SortedPage {
    const trail = this.#writableTrail(slots);
    return this.#openPage(trail.at(-1) as SortedBranch, slots[trail.length - 1] as number);
  }

  /** Splits the page of a path. A cut at either end copies no entry, so a long value stays where it is. */
  split(slots: readonly number[], cut: Cut): void {
    const { memory } = this.#nodes;
    const trail = this.#writableTrail(slots);
    const parent = trail.at(-1) as SortedBranch;
    const slot = slots[trail.length - 1] as number;
    const page = parent.child(slot) as SortedPage;
    const added = this.#newPage();
    this.#nodes.loadPage(page);
    page.stamp += 1;
    if (cut.slot === 0) {
      page.summarize();
      parent.setChild(slot, added);
    } else if (cut.slot < page.count) {
      const left = this.#openPage(parent, slot);
      added.append(memory, left, cut.slot);
      left.truncate(memory, cut.slot);
    }
    parent.insert(memory, slot + 1, cut.bound, cut.slot === 0 ? page : added);
    this.#splitBranches(trail, slots);
  }

  /** Joins the page of a path, which has shrunk, with a neighbour, if it is empty or both are small. */
  join(slots: readonly number[]): void {
    const trail = this.#writableTrail(slots);
    const parent = trail.at(-1) as SortedBranch;
    const slot = slots[trail.length - 1] as number;
    if (parent.count === 1) return;
    if ((parent.child(slot) as SortedPage).count === 0) this.#removePage(parent, slot);
    else if (!this.#joinPages(parent, slot - 1) && !this.#joinPages(parent, slot)) return;
    this.#joinBranches(trail, slots);
  }

  /** Makes the branches of a path writable, and returns them, root first. */
  #writableTrail(slots: readonly number[]): SortedBranch[] {
    this.root = this.#changes.writable(this.root);
    const trail = [this.root];
    for (let branch = this.root; ; trail.push(branch)) {
      const slot = slots[trail.length - 1] as number;
      if (branch.child(slot) instanceof SortedPage) return trail;
      branch = this.#openBranch(branch, slot);
    }
  }

  #openBranch(parent: SortedBranch, slot: number): SortedBranch {
    const branch = this.#changes.writable(parent.child(slot) as SortedBranch);
    parent.setChild(slot, branch);
    return branch;
  }

  #openPage(parent: SortedBranch, slot: number): SortedPage {
    const page = this.#changes.writablePage(parent.child(slot) as SortedPage);
    page.tally = null;
    parent.setChild(slot, page);
    return page;
  }

  /** A first child leaves its bound to the second. */
  #removePage(parent: SortedBranch, slot: number): void {
    this.#changes.release(parent.child(slot));
    if (slot === 0) {
      const next = parent.child(1) as SortedPage;
      this.#nodes.loadPage(next);
      next.summarize();
      parent.setChild(0, next);
    }
    parent.remove(this.#nodes.memory, Math.max(1, slot));
  }

  #joinPages(parent: SortedBranch, first: number): boolean {
    if (first < 0 || first + 1 === parent.count) return false;
    const right = parent.child(first + 1) as SortedPage;
    if (parent.child(first).length + right.length > JOINED_FRACTION * PAGE_BYTES_MAX) return false;
    const left = this.#openPage(parent, first);
    this.#nodes.loadPage(right);
    this.#changes.bytes += right.bytesBefore(right.count);
    left.append(this.#nodes.memory, right, 0);
    right.stamp += 1;
    this.#changes.release(right);
    parent.remove(this.#nodes.memory, first + 1);
    return true;
  }

  /** Splits the branches of a trail from the bottom up, after the last has gained a child. */
  #splitBranches(trail: readonly SortedBranch[], slots: readonly number[]): void {
    for (let depth = trail.length - 1; depth >= 0; depth -= 1) {
      const branch = trail[depth] as SortedBranch;
      if (!isOverfull(branch)) return;
      this.#splitOnTrail(trail, slots, depth, slots[depth] === branch.count - 2);
    }
  }

  /**
   * Joins the branches of a trail from the bottom up, after the last has lost a child. A joined branch that is split
   * again may give its parent a longer bound, so the parent may have to be split.
   */
  #joinBranches(trail: readonly SortedBranch[], slots: readonly number[]): void {
    for (let depth = trail.length - 1; depth >= 0; depth -= 1) {
      if (isOverfull(trail[depth] as SortedBranch)) this.#splitOnTrail(trail, slots, depth, false);
      else if (depth === 0) this.#shortenRoot();
      else if (!this.#joinBranch(trail[depth - 1] as SortedBranch, slots[depth - 1] as number)) return;
    }
  }

  #splitOnTrail(
    trail: readonly SortedBranch[],
    slots: readonly number[],
    depth: number,
    isRising: boolean,
  ): void {
    if (depth > 0)
      return this.#splitBranch(trail[depth - 1] as SortedBranch, slots[depth - 1] as number, isRising);
    this.root = this.#newRoot(this.root);
    this.#splitBranch(this.root, 0, isRising);
  }

  /** Splits a writable branch. After its last child has split, further children are likely to follow. */
  #splitBranch(parent: SortedBranch, slot: number, isRising: boolean): void {
    const { memory } = this.#nodes;
    const left = parent.child(slot) as SortedBranch;
    const cut = isRising ? left.count - CHILDREN_MIN : left.count >> 1;
    const right = SortedBranch.empty(memory, this.#changes.owner);
    right.append(memory, left, cut);
    left.truncate(memory, cut);
    parent.insert(memory, slot + 1, right.table.keyAt(0), right);
  }

  /** Returns whether the parent has changed. */
  #joinBranch(parent: SortedBranch, slot: number): boolean {
    const branch = parent.child(slot) as SortedBranch;
    if (branch.count >= CHILDREN_FEW) return false;
    const neighbour = [slot - 1, slot + 1].find((other) => {
      if (other < 0 || other === parent.count) return false;
      const node = parent.child(other) as SortedBranch;
      this.#nodes.loadBranch(node);
      return branch.count < CHILDREN_MIN || areSmall(branch, node);
    });
    if (neighbour === undefined) return false;
    const first = Math.min(slot, neighbour);
    const left = this.#openBranch(parent, first);
    const right = parent.child(first + 1) as SortedBranch;
    this.#nodes.loadBranch(right);
    left.append(this.#nodes.memory, right, 0);
    this.#changes.release(right);
    parent.remove(this.#nodes.memory, first + 1);
    if (isOverfull(left)) this.#splitBranch(parent, first, false);
    return true;
  }

  #shortenRoot(): void {
    const child = this.root.child(0);
    if (this.root.count > 1 || child instanceof SortedPage) return;
    this.#changes.release(this.root);
    this.root = child;
  }

  #newRoot(child: SortedPage | SortedBranch): SortedBranch {
    const root = SortedBranch.empty(this.#nodes.memory, this.#changes.owner);
    root.insert(this.#nodes.memory, 0, LOWEST_BOUND, child);
    return root;
  }

  #newPage(): SortedPage {
    const page = new SortedPage(this.#changes.owner, 0).clear(this.#nodes.memory, Leaf.SortedPage);
    this.#changes.bytes += page.length;
    return page;
  }
}

function isOverfull(branch: SortedBranch): boolean {
  return (
    branch.count > CHILDREN_MAX || (branch.count >= 2 * CHILDREN_MIN && branch.boundsBytes > PAGE_BYTES_MAX)
  );
}

function areSmall(one: SortedBranch, other: SortedBranch): boolean {
  return (
    one.count + other.count <= JOINED_FRACTION * CHILDREN_MAX &&
    one.boundsBytes + other.boundsBytes <= JOINED_FRACTION * PAGE_BYTES_MAX
  );
}
