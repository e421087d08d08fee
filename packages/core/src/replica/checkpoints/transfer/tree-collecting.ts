import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { InvariantViolation, present } from "../../../kernel/invariant.ts";
import { type HotNodes, measure } from "../../../state-tree/hot-nodes.ts";
import { ORDERED_CELL, ORDERED_DEPTH } from "../../../state-tree/level-9/ordered/branch-bytes.ts";
import { checkPage, EMPTY_PAGE } from "../../../state-tree/level-9/page-bytes.ts";
import {
  BRANCH_BITS,
  Branch,
  type ChildSummary,
  cellsFor,
  decodeBranch,
  distinct,
  encodeBranch,
  encodeRecord,
  type Node,
  Page,
  place,
  stubOf,
} from "../../../state-tree/node.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import {
  FetchNodes,
  NODES_BYTES_MAX,
  type NodePlace,
  PIECES_MAX,
  type StatePages,
} from "../../../wire/peers/state-transfer.ts";
import { DecodeError } from "../../../wire/reader.ts";

/** Estimated size of a branch, used to fill requests. The exact size is unknown until the branch arrives. */
const BRANCH_BYTES = 700;
/**
 * The bytes of nodes that one request asks for. The rest is room for their lengths, because a link copies a
 * frame above 1 MiB three more times.
 */
const TASK_BYTES_MAX = NODES_BYTES_MAX - 8 * PIECES_MAX;

/** A branch whose subtree is incomplete. */
interface IncompleteBranch {
  readonly branch: Branch;
  /** Number of children whose subtrees are not completely on the disk. */
  left: number;
  readonly parent: IncompleteBranch | null;
}

/** A node that has to be fetched. */
interface MissingNode {
  readonly place: NodePlace;
  readonly digest: Digest;
  /** The stub in the parent branch that the fetched data fills in. */
  readonly node: Node;
  /** Size of the node itself, without its descendants. */
  readonly bytes: number;
  /** The nodes of local trees at the same position, or the page that covers this position in such a tree. */
  readonly others: readonly Node[];
  readonly parent: IncompleteBranch | null;
  isHere: boolean;
}

/** The nodes that one request asks for. Any peer that has the state can answer it. */
export interface Task {
  readonly nodes: readonly MissingNode[];
}

/** The outcome of processing an answer. */
interface Taken {
  /** The peer whose data does not match the certified root, if any. */
  readonly culprit: ReplicaId | null;
  /** Tasks to request next, from any source. */
  readonly next: readonly Task[];
}

export interface TreeCollectingOptions {
  readonly anchor: Anchor;
  readonly nodes: HotNodes;
  /**
   * The root of a local checkpoint whose nodes may be reused. They stay on the disk until the download is
   * complete.
   */
  readonly own: Branch | null;
  /** The superseded download of an older state, whose nodes may be reused. */
  readonly before: TreeCollecting | null;
  /** Ids of nodes that an interrupted transfer left on the disk, and the reusable ones by digest. */
  readonly left?: { readonly ids: readonly number[]; readonly found: Map<Digest, number> };
}

/**
 * Downloads a state tree from the root down. Each node is verified against the digest in its parent. A page
 * is written to the disk at once, and a branch when its subtree is complete. A subtree whose digest matches a
 * local tree is reused, so only the differences are fetched.
 */
export class TreeCollecting {
  /** The first request to every source. The answer shows whether the source has the state. */
  readonly opening: Task;
  /** Ids of the nodes that this download has written to the disk. */
  readonly written: number[];
  readonly #seq: number;
  readonly #nodes: HotNodes;
  readonly #root: Branch;
  readonly #reusableIds: Map<Digest, number>;
  /** Whether the download began without any local nodes to reuse. */
  readonly #isNew: boolean;
  /** Number of pages to fetch. Starts at the root's page count and falls as reusable subtrees are found. */
  #pages = 0;
  #collectedCount = 0;

  constructor({ anchor, nodes, own, before, left }: TreeCollectingOptions) {
    this.#seq = anchor.seq;
    this.#nodes = nodes;
    const [digest] = anchor.path;
    this.#root = new Branch(0, null, null);
    this.#root.digest = present(digest, "the path from the orderer's part leads past the tree");
    const others: Node[] = own === null ? [] : [own];
    if (before !== null) others.push(before.#root);
    this.written = before?.written ?? [...(left?.ids ?? [])];
    this.#reusableIds = before === null ? (left?.found ?? new Map()) : before.#reusableIds;
    this.#isNew = others.length === 0 && this.written.length === 0;
    const root: MissingNode = {
      place: { depth: 0, path: "" },
      digest: this.#root.digest,
      node: this.#root,
      bytes: BRANCH_BYTES,
      others: others.filter(isHere),
      parent: null,
      isHere: false,
    };
    this.opening = { nodes: [root] };
  }

  get complete(): boolean {
    return this.#root.id > 0;
  }

  /** Pages fetched and pages to fetch; 0 of 0 while the total is unknown. */
  get progress(): { readonly done: number; readonly of: number } {
    return { done: this.#collectedCount, of: this.#pages };
  }

  /**
   * Ids of all nodes of the tree, ascending; null if local nodes may have been reused. Only when {@link
   * complete}.
   */
  get numbers(): Float64Array | null {
    return this.#isNew ? Float64Array.from(this.written) : null;
  }

  /** The root of the fetched tree, whose nodes are all on the disk. Valid only when {@link complete}. */
  get root(): Branch {
    return this.#root;
  }

  request({ nodes }: Task, ticket: number): FetchNodes {
    return new FetchNodes({ seq: this.#seq, ticket, places: nodes.map((node) => node.place) });
  }

  /** Verifies and stores a source's answer. */
  take({ nodes }: Task, answer: StatePages, from: ReplicaId): Taken {
    if (answer.pieces.length !== nodes.length) return { culprit: from, next: [] };
    const found: MissingNode[] = [];
    for (const [at, node] of nodes.entries()) {
      const bytes = answer.pieces[at] as Uint8Array;
      if (node.isHere) continue;
      const digest = answer.pieceDigests?.[at] ?? this.#nodes.hash(bytes);
      if (digest !== node.digest) return { culprit: from, next: groupIntoTasks(found) };
      node.isHere = true;
      if (node.node instanceof Page) this.#onPage(node, node.node, bytes);
      else
        this.#fillBranch(
          node.node,
          decodeCertified(() => decodeBranch(bytes, node.place.depth)),
          node,
          found,
        );
    }
    return { culprit: null, next: groupIntoTasks(found) };
  }

  /** Whether all nodes that the task asks for have been received. */
  has({ nodes }: Task): boolean {
    return nodes.every((node) => node.isHere);
  }

  #onPage({ parent }: MissingNode, page: Page, bytes: Uint8Array): void {
    decodeCertified(() => checkPage(bytes));
    this.#nodes.deposit(page, bytes);
    this.written.push(page.id);
    this.#collectedCount += 1;
    this.#completeChild(parent);
  }

  /** Fills in the children of a branch, reusing local nodes, and adds the missing nodes to `found`. */
  #fillBranch(
    branch: Branch,
    children: readonly ChildSummary[],
    missing: Pick<MissingNode, "place" | "others" | "parent">,
    found: MissingNode[],
  ): void {
    const cells = cellsFor(children);
    branch.cells = cells;
    const { depth, path } = missing.place;
    const opened: IncompleteBranch = { branch, left: 1, parent: missing.parent };
    for (const child of children) {
      const others =
        child.bound === undefined
          ? this.#localNodesInCell(missing.others, child.cell)
          : this.#localNodesAt(missing.others, child.bound);
      const same = others.find((other) => other.id > 0 && isSame(other, child));
      const node = same === undefined ? this.#stubOf(child) : reused(same, child);
      place(cells, depth, child.cell, node);
      if (node.id > 0) continue;
      opened.left += 1;
      this.#expandOrRequest(
        child,
        { node, others, parent: opened, place: placeOf(path, depth, child) },
        found,
      );
    }
    measure(branch, cells);
    if (missing.parent === null) this.#pages += branch.pages;
    for (const node of distinct(cells)) if (node.id > 0) this.#pages -= node.pages;
    this.#completeChild(opened);
  }

  /**
   * Creates the stub of a child, linked to a node left by an earlier transfer if one matches. Empty pages are
   * not reused, because one digest may occur at several positions.
   */
  #stubOf(child: ChildSummary): Node {
    const node = stubOf(child);
    const id = child.length > EMPTY_PAGE.length ? this.#reusableIds.get(child.digest) : undefined;
    if (id === undefined) return node;
    this.#reusableIds.delete(child.digest);
    node.id = id;
    return node;
  }

  /**
   * Handles a child with an incomplete subtree: expands it if it is a locally known branch, else requests it.
   */
  #expandOrRequest(
    child: ChildSummary,
    fields: Pick<MissingNode, "node" | "others" | "parent" | "place">,
    found: MissingNode[],
  ): void {
    const { digest } = child;
    const { place, node, others, parent } = fields;
    const known = others.find((other) => other.digest === digest);
    if (known instanceof Branch)
      return this.#fillBranch(
        fields.node as Branch,
        decodeBranch(encodeBranch(this.#nodes.cellsOf(known), known.depth), known.depth),
        fields,
        found,
      );
    const bytes = bytesOf(child);
    found.push({ place, digest, node, bytes, others, parent, isHere: false });
  }

  /** Counts one child as complete. Writes each ancestor that becomes complete to the disk. */
  #completeChild(from: IncompleteBranch | null): void {
    for (let opened = from; opened !== null; opened = opened.parent) {
      opened.left -= 1;
      if (opened.left > 0) return;
      const { branch } = opened;
      this.#nodes.deposit(branch, encodeRecord(branch.cells as Node[], branch.depth).record);
      this.written.push(branch.id);
    }
  }

  /** The nodes that the local trees have in one cell of a branch. */
  #localNodesInCell(others: readonly Node[], cell: number): readonly Node[] {
    if (others.length === 0) return others;
    return others
      .map((other) => (other instanceof Page ? other : (this.#nodes.cellsOf(other)[cell] as Node)))
      .filter(isHere);
  }

  /**
   * The roots of the local ordered trees, which are among `others`, and all their nodes above a bound. A node
   * keeps its bound when its position changes.
   */
  #localNodesAt(others: readonly Node[], bound: string): readonly Node[] {
    const found = others.filter((other) => other instanceof Branch && other.depth !== ORDERED_DEPTH);
    for (const node of found) {
      const child =
        node instanceof Branch && this.#nodes.cellsOf(node).findLast((each) => each.bound <= bound);
      if (child && isHere(child)) found.push(child);
    }
    return found;
  }
}

/** Whether a node is on the disk, or is a branch whose children are known. */
function isHere(node: Node): boolean {
  return node.id > 0 || (node instanceof Branch && node.cells !== null);
}

/**
 * Whether a local node can be reused as this child. An empty page must also match in depth, because it may
 * correspond to several positions, each of which needs its own node.
 */
function isSame(other: Node, { digest, depth, length }: ChildSummary): boolean {
  return other.digest === digest && (other.depth === depth || length > EMPTY_PAGE.length);
}

/** Adapts a local node for reuse: an identical node may have another depth or bound in the new tree. */
function reused(node: Node, child: ChildSummary): Node {
  if (node.depth === child.depth && node.bound === (child.bound ?? "")) return node;
  return Object.assign(stubOf(child), { id: node.id });
}

/** The size of a node, or more. The root of the ordered tree has no stated size, so it is requested alone. */
function bytesOf({ isBranch, length, branchBytes = BRANCH_BYTES, depth, cell }: ChildSummary): number {
  if (!isBranch) return length;
  return depth === BRANCH_BITS && cell === ORDERED_CELL ? NODES_BYTES_MAX : branchBytes;
}

/** The position in the tree of a child of the branch at `path` and `above`. */
function placeOf(path: string, above: number, child: ChildSummary): NodePlace {
  const depth = child.depth === ORDERED_DEPTH ? above + BRANCH_BITS : child.depth;
  return { depth, path: extend(path, above, child.cell).slice(0, Math.ceil(depth / 8)) };
}

/** Appends the four bits of a cell index to the path of a branch. */
function extend(path: string, depth: number, cell: number): string {
  if (depth % 8 === 0) return path + String.fromCharCode(cell << 4);
  return path.slice(0, -1) + String.fromCharCode(path.charCodeAt(path.length - 1) | cell);
}

/** Groups the missing nodes into requests that respect the limits on count and size. */
function groupIntoTasks(found: readonly MissingNode[]): readonly Task[] {
  const tasks: Task[] = [];
  let nodes: MissingNode[] = [];
  let bytes = 0;
  for (const missing of found) {
    if (nodes.length === PIECES_MAX || (nodes.length > 0 && bytes + missing.bytes > TASK_BYTES_MAX)) {
      tasks.push({ nodes });
      nodes = [];
      bytes = 0;
    }
    nodes.push(missing);
    bytes += missing.bytes;
  }
  return nodes.length > 0 ? [...tasks, { nodes }] : tasks;
}

/**
 * Runs a decoder on certified bytes. f + 1 replicas vouch for them, so a failure is a fault of this software.
 */
export function decodeCertified<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new InvariantViolation(`a certified state that this replica cannot read: ${error.message}`);
  }
}
