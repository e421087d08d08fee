import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { Branch, type Node } from "./node.ts";
import { viewOf } from "./page-memory.ts";

/** The cost in bytes that `advance` charges for hashing a branch, not counting its pages. */
const BRANCH_BYTES = 1_024;
/** The pages of one group are hashed together, and are still in the processor's cache when they are saved. */
const GROUP_BYTES = 262_144;
/** The most groups that wait for their digests. */
const GROUPS_MAX = 64;

/** A branch whose children are being visited: one frame of the depth-first walk. */
interface Visit {
  readonly branch: Branch;
  readonly children: readonly Node[];
  /** The number of children that have been visited. */
  visited: number;
}

/** Changed nodes, children before parents. */
interface Group {
  readonly nodes: Node[];
  /** Those of the pages among the nodes; null until the store has computed them. */
  digests: readonly Digest[] | null;
}

/**
 * Hashes a tree incrementally: computes the digests of the nodes that changed since the last hashing, and
 * writes these nodes to the store, children before parents. The store may hash the pages on other threads,
 * which changes only the number of calls that hashing takes.
 */
export class TreeHashing {
  readonly #nodes: HotNodes;
  readonly #root: Branch;
  readonly #visits: Visit[] = [];
  /** The visited nodes that are not saved yet. */
  readonly #groups: Group[] = [];

  constructor(root: Branch, nodes: HotNodes) {
    this.#root = root;
    this.#nodes = nodes;
    if (root.digest === null) this.#beginVisit(root);
  }

  get done(): boolean {
    return this.#visits.length === 0 && this.#groups.length === 0;
  }

  /** The digest of the whole tree, once {@link done}. */
  get digest(): Digest {
    invariant(this.#root.digest !== null, "the tree must be hashed");
    return this.#root.digest;
  }

  /** Begins to hash about `bytes` more bytes of nodes; for infinity, hashes all. Returns whether the whole tree is hashed. */
  advance(bytes: number): boolean {
    const mayWait = bytes < Number.POSITIVE_INFINITY;
    this.#saveGroups(mayWait);
    for (let left = bytes; left > 0 && this.#visits.length > 0 && this.#groups.length < GROUPS_MAX;) {
      const group: Group = { nodes: [], digests: null };
      left -= this.#fill(group, Math.min(left, GROUP_BYTES));
      this.#groups.push(group);
      if (mayWait) this.#nodes.hashPages(pagesIn(group), (digests) => (group.digests = digests));
      this.#saveGroups(mayWait);
    }
    return this.done;
  }

  /** Returns the cost of the nodes that it has added. */
  #fill({ nodes }: Group, bytes: number): number {
    let cost = 0;
    while (cost < bytes && this.#visits.length > 0) cost += this.#visitNextChild(nodes);
    return cost;
  }

  /** Starts the visit of a branch. An unhashed branch is always in memory. */
  #beginVisit(branch: Branch): void {
    this.#visits.push({ branch, children: branch.changedChildren(), visited: 0 });
  }

  #visitNextChild(visited: Node[]): number {
    const visit = this.#visits.at(-1) as Visit;
    const node = visit.children[visit.visited];
    if (node === undefined) {
      visited.push(visit.branch);
      this.#visits.pop();
      return BRANCH_BYTES;
    }
    visit.visited += 1;
    if (node.digest !== null) return 1;
    if (node instanceof Branch) {
      this.#beginVisit(node);
      return 1;
    }
    visited.push(node);
    return node.length;
  }

  #saveGroups(mayWait: boolean): void {
    for (let group = this.#groups[0]; group !== undefined; group = this.#groups[0]) {
      if (group.digests === null && mayWait) return;
      const digests = group.digests ?? pagesIn(group).map((bytes) => this.#nodes.hash(bytes));
      let pages = 0;
      for (const node of group.nodes) {
        if (node instanceof Branch) this.#nodes.hashBranch(node);
        else {
          this.#nodes.save(node, digests[pages] as Digest);
          pages += 1;
        }
      }
      this.#groups.shift();
    }
  }
}

function pagesIn({ nodes }: Group): Uint8Array[] {
  const pages: Uint8Array[] = [];
  for (const node of nodes) if (!(node instanceof Branch)) pages.push(viewOf(node));
  return pages;
}
