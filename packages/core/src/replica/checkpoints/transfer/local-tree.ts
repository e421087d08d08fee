import type { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { Branch, type Child, childAt, type Node } from "../../../state-tree/node.ts";

/** The content of a branch that has arrived, and whose subtree is not yet complete. */
export interface ReceivedBranch {
  readonly encoded: Uint8Array;
  readonly children: readonly Child[];
}

/** A tree whose nodes a state transfer may reuse: a checkpoint, or an unfinished download. */
export class LocalTree {
  readonly #nodes: HotNodes;
  readonly #root: Branch;
  readonly #received: ReadonlyMap<Node, ReceivedBranch> | undefined;
  /** The branches on the path of the last search. The next search most often takes the same path. */
  readonly #path: { readonly branch: Branch; readonly children: readonly Child[] }[] = [];

  constructor(nodes: HotNodes, root: Branch, received?: ReadonlyMap<Node, ReceivedBranch>) {
    this.#nodes = nodes;
    this.#root = root;
    this.#received = received;
  }

  /**
   * The saved node that equals a child of another tree, or the content of an equal branch that is not yet saved. A
   * node keeps its bound when the tree above it changes, so only the nodes above that bound can be equal.
   */
  find(wanted: Child): { readonly id: number } | ReceivedBranch | undefined {
    let child: Child = { ...wanted, node: this.#root, bound: "" };
    for (let depth = 0; ; depth += 1) {
      const { node } = child;
      const received = this.#received?.get(node);
      if (node.id === 0 && received === undefined) return undefined;
      if (isSame(child, wanted)) return received ?? node;
      if (!(node instanceof Branch)) return undefined;
      child = childAt(received?.children ?? this.#savedChildren(node, child.bound, depth), wanted.bound);
    }
  }

  #savedChildren(branch: Branch, bound: string, depth: number): readonly Child[] {
    if (this.#path[depth]?.branch !== branch)
      this.#path[depth] = { branch, children: this.#nodes.peekChildren(branch, bound) };
    return this.#path[depth].children;
  }
}

/** Whether a child is a page that consists of its tag. Such a page may lie at several places, each with its own node. */
export function isBlank({ node }: Child): boolean {
  return node.length === 1;
}

function isSame(local: Child, wanted: Child): boolean {
  if (local.node.digest !== wanted.node.digest) return false;
  return !isBlank(wanted) || (local.bound === wanted.bound && local.bits === wanted.bits);
}
