import type { Port } from "../../../effects/port.ts";
import type { ReplicaId } from "../../../kernel/ids.ts";
import type { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { BRANCH_BYTES_MAX, Branch, cellOf, type Node } from "../../../state-tree/node.ts";
import { type EntryProof, proofOf } from "../../../state-tree/proof.ts";
import { FetchNodes, NODES_BYTES_MAX, type NodePlace, StatePages } from "../../../wire/state-transfer.ts";
import type { Request, Snapshot } from "./snapshots.ts";

/**
 * Nodes that are read and verified in one slice of an answer. A command needs about ten consecutive events
 * at a replica, and a slice can delay each of them.
 */
const SLICE_NODES = 32;

/** The state tree at a checkpoint. Unchanged nodes are shared with the live tree. */
export class TreeSnapshot implements Snapshot {
  readonly #root: Branch;
  readonly #nodes: HotNodes;

  /** The whole tree under `root` must be on the disk. */
  constructor(root: Branch, nodes: HotNodes) {
    this.#root = root;
    this.#nodes = nodes;
  }

  get bytes(): number {
    return this.#root.length;
  }

  answer(from: ReplicaId, request: Request, port: Port): boolean {
    const slices = this.answerInSlices(from, request, port);
    let slice = slices.next();
    while (slice.done !== true) slice = slices.next();
    return slice.value;
  }

  /** A request for a damaged node gets no answer, and the peer asks another replica. */
  *answerInSlices(from: ReplicaId, request: Request, port: Port): Generator<void, boolean> {
    const slices = this.#slices(from, request, port);
    for (;;) {
      const slice = this.#nodes.readForPeer(() => slices.next());
      if (slice === undefined) return true;
      if (slice.done === true) return slice.value;
      yield;
    }
  }

  *#slices(from: ReplicaId, request: Request, port: Port): Generator<void, boolean> {
    if (!(request instanceof FetchNodes)) return false;
    const { seq, ticket, places } = request;
    const found: Node[] = [];
    const pieces: Uint8Array[] = [];
    for (let first = 0; first < places.length; first += SLICE_NODES) {
      if (first > 0) yield;
      const nodes = this.#find(places.slice(first, first + SLICE_NODES));
      if (nodes === null) return false;
      found.push(...nodes);
      if (exceedsLimit(found)) return false;
      this.#nodes.prefetch(nodes);
      for (const node of nodes) pieces.push(this.#nodes.peek(node));
    }
    port.send(from, new StatePages({ seq, ticket, pieces }));
    return true;
  }

  /** Builds the Merkle proof for a key of the tree. */
  prove(key: Uint8Array): EntryProof {
    return proofOf(this.#nodes, this.#root, key);
  }

  /**
   * The nodes at these positions; null if a position has no node. Descends level by level, so that the
   * branches of one level are read from the disk in parallel.
   */
  #find(places: readonly NodePlace[]): readonly Node[] | null {
    const nodes: Node[] = places.map(() => this.#root);
    const isAbove = (node: Node, at: number): node is Branch =>
      node instanceof Branch && node.depth < (places[at] as NodePlace).depth;
    for (let above = nodes.filter(isAbove); above.length > 0; above = nodes.filter(isAbove)) {
      const branches = [...new Set(above)];
      this.#nodes.prefetch(branches);
      const cells = new Map(branches.map((branch) => [branch, this.#nodes.peekCells(branch)]));
      for (const [at, { path }] of places.entries()) {
        const node = nodes[at] as Node;
        if (isAbove(node, at)) nodes[at] = cells.get(node)?.[cellOf(path, node.depth)] as Node;
      }
    }
    return nodes.every(({ depth }, at) => depth === places[at]?.depth) ? nodes : null;
  }
}

/** Whether the nodes exceed the size limit of one answer. The last node does not count towards the limit. */
function exceedsLimit(nodes: readonly Node[]): boolean {
  let bytes = 0;
  for (const node of nodes.slice(0, -1)) bytes += node instanceof Branch ? BRANCH_BYTES_MAX : node.length;
  return bytes > NODES_BYTES_MAX;
}
