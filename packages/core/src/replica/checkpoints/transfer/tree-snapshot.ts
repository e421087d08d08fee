import type { Port } from "../../../effects/port.ts";
import type { ReplicaId } from "../../../kernel/ids.ts";
import type { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { Branch, type Node } from "../../../state-tree/node.ts";
import { type FurtherKeys, type Proven, prove } from "../../../state-tree/proof.ts";
import {
  type FetchNodes,
  NODES_BYTES_MAX,
  type NodePlace,
  StatePages,
} from "../../../wire/peers/state-transfer.ts";
import { childOnPath } from "./node-places.ts";

/**
 * Nodes that are read and verified in one slice of an answer. A command needs about ten consecutive events
 * at a replica, and a slice can delay each of them.
 */
const SLICE_NODES = 32;

/** The state tree at a checkpoint. Unchanged nodes are shared with the live tree. */
export class TreeSnapshot {
  readonly #root: Branch;
  readonly #nodes: HotNodes;

  /** The whole tree under `root` must be on the disk. */
  constructor(root: Branch, nodes: HotNodes) {
    this.#root = root;
    this.#nodes = nodes;
  }

  /** Approximate size of the whole state. */
  get bytes(): number {
    return this.#root.length;
  }

  /** Answers a request. Returns false if the tree has no such nodes. */
  answer(from: ReplicaId, request: FetchNodes, port: Port): boolean {
    const slices = this.answerInSlices(from, request, port);
    let slice = slices.next();
    while (slice.done !== true) slice = slices.next();
    return slice.value;
  }

  /**
   * Like {@link answer}, and yields after each slice of the work. A request for a damaged node gets no answer, and
   * the peer asks another replica.
   */
  *answerInSlices(from: ReplicaId, request: FetchNodes, port: Port): Generator<void, boolean> {
    const slices = this.#slices(from, request, port);
    for (;;) {
      const slice = this.#nodes.readForPeer(() => slices.next());
      if (slice === undefined) return true;
      if (slice.done === true) return slice.value;
      yield;
    }
  }

  *#slices(from: ReplicaId, request: FetchNodes, port: Port): Generator<void, boolean> {
    const { seq, ticket, places } = request;
    const pieces: Uint8Array[] = [];
    for (let first = 0; first < places.length; first += SLICE_NODES) {
      if (first > 0) yield;
      const nodes = this.#find(places.slice(first, first + SLICE_NODES));
      if (nodes === null || !this.#read(nodes, pieces)) return false;
    }
    port.send(from, new StatePages({ seq, ticket, pieces }));
    return true;
  }

  /** Adds nodes to an answer. Returns false if the answer exceeds its limit, towards which its last node does not count. */
  #read(nodes: readonly Node[], pieces: Uint8Array[]): boolean {
    let bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    // The sizes of pages are known without a read.
    const pages = nodes.slice(0, -1).filter((node) => !(node instanceof Branch));
    if (pages.reduce((sum, { length }) => sum + length, bytes) > NODES_BYTES_MAX) return false;
    this.#nodes.prefetch(nodes);
    for (const node of nodes) {
      if (bytes > NODES_BYTES_MAX) return false;
      const piece = this.#nodes.peekVerified(node);
      pieces.push(piece);
      bytes += piece.length;
    }
    return true;
  }

  /** The values of keys of the tree, with their Merkle proof. */
  prove(keys: readonly Uint8Array[], further?: FurtherKeys): Proven {
    return prove(this.#nodes, this.#root, keys, further);
  }

  /**
   * The nodes at these positions; null if a position has no node. Descends level by level, so that the
   * branches of one level are read from the disk in parallel.
   */
  #find(places: readonly NodePlace[]): readonly Node[] | null {
    const walks = places.map((place) => ({ place, node: this.#root as Node, depth: 0 }));
    const goesOn = ({ place, node, depth }: (typeof walks)[0]) =>
      node instanceof Branch && depth < place.depth;
    for (let above = walks.filter(goesOn); above.length > 0; above = above.filter(goesOn)) {
      const branches = [...new Set(above.map(({ node }) => node as Branch))];
      this.#nodes.prefetch(branches);
      const children = new Map(branches.map((branch) => [branch, this.#nodes.peekChildren(branch)]));
      for (const walk of above) {
        const child = childOnPath(children.get(walk.node as Branch) ?? [], walk.place.path, walk.depth);
        if (child === undefined) return null;
        walk.node = child.node;
        walk.depth += child.bits;
      }
    }
    return walks.every(({ place, depth }) => depth === place.depth) ? walks.map(({ node }) => node) : null;
  }
}
