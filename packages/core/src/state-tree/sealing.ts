import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { Branch, type Node, spanOf } from "./node.ts";
import { viewOf } from "./page-memory.ts";

/** The cost in bytes that `advance` charges for sealing a branch, not counting its pages. */
const BRANCH_BYTES = 1_024;
/** The pages of one group are hashed together, and are still in the processor's cache when they are saved. */
const GROUP_BYTES = 262_144;
/** The most groups that wait for their digests. */
const GROUPS_MAX = 64;

/** A branch whose children are being visited: one frame of the depth-first walk. */
interface Visit {
  readonly branch: Branch;
  readonly cells: readonly Node[];
  /** The next cell to visit. The children in earlier cells have been visited. */
  cell: number;
}

/** Changed nodes, children before parents. */
interface Group {
  readonly nodes: Node[];
  /** Those of the pages among the nodes; null until the store has computed them. */
  digests: readonly Digest[] | null;
}

/**
 * Seals a tree incrementally: computes the digests of the nodes that changed since the last sealing, and
 * writes these nodes to the store, children before parents. The store may hash the pages on other threads,
 * which changes only the number of calls that a sealing takes.
 */
export class Sealing {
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
    invariant(this.#root.digest !== null, "the tree must be sealed");
    return this.#root.digest;
  }

  /** Begins to seal about `bytes` more bytes of nodes; for infinity, seals all. Returns whether the whole tree is sealed. */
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
    while (cost < bytes && this.#visits.length > 0) cost += this.#visitNextCell(nodes);
    return cost;
  }

  /** Starts the visit of a branch. The cells of an unsealed branch are always in memory. */
  #beginVisit(branch: Branch): void {
    this.#visits.push({ branch, cells: branch.cells as Node[], cell: 0 });
  }

  #visitNextCell(visited: Node[]): number {
    const visit = this.#visits.at(-1) as Visit;
    const { branch, cells, cell } = visit;
    if (cell >= cells.length) {
      visited.push(branch);
      this.#visits.pop();
      return BRANCH_BYTES;
    }
    const node = cells[cell] as Node;
    visit.cell += spanOf(branch.depth, node.depth);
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
        if (node instanceof Branch) this.#nodes.seal(node);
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
