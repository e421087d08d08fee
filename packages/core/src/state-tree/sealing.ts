import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { Branch, type Node, spanOf } from "./node.ts";

/** The cost in bytes that `advance` charges for sealing a branch, not counting its pages. */
const BRANCH_BYTES = 1_024;

/** A branch whose children are being hashed: one frame of the depth-first walk. */
interface Visit {
  readonly branch: Branch;
  readonly cells: readonly Node[];
  /** The next cell to visit. The children in earlier cells have been visited. */
  cell: number;
}

/**
 * Seals a tree incrementally: computes the digests of the nodes that changed since the last sealing, and
 * writes these nodes to the store, children before parents.
 */
export class Sealing {
  readonly #nodes: HotNodes;
  readonly #root: Branch;
  readonly #visits: Visit[] = [];

  constructor(root: Branch, nodes: HotNodes) {
    this.#root = root;
    this.#nodes = nodes;
    if (root.digest === null) this.#beginVisit(root);
  }

  get done(): boolean {
    return this.#visits.length === 0;
  }

  /** The digest of the whole tree, once {@link done}. */
  get digest(): Digest {
    invariant(this.#root.digest !== null, "the tree must be sealed");
    return this.#root.digest;
  }

  /** Seals about `bytes` more bytes of nodes. Returns whether the whole tree is sealed. */
  advance(bytes: number): boolean {
    for (let left = bytes; left > 0 && !this.done; ) left -= this.#visitNextCell();
    return this.done;
  }

  /** Starts the visit of a branch. The cells of an unsealed branch are always in memory. */
  #beginVisit(branch: Branch): void {
    this.#visits.push({ branch, cells: branch.cells as Node[], cell: 0 });
  }

  #visitNextCell(): number {
    const visit = this.#visits.at(-1) as Visit;
    const { branch, cells, cell } = visit;
    if (cell >= cells.length) return this.#endVisit(visit);
    const node = cells[cell] as Node;
    visit.cell += spanOf(branch.depth, node.depth);
    if (node.digest !== null) return 1;
    if (node instanceof Branch) {
      this.#beginVisit(node);
      return 1;
    }
    node.digest = this.#nodes.hash(node.bytes as Uint8Array);
    this.#nodes.save(node);
    return node.length;
  }

  #endVisit({ branch }: Visit): number {
    this.#visits.pop();
    this.#nodes.seal(branch);
    return BRANCH_BYTES;
  }
}
