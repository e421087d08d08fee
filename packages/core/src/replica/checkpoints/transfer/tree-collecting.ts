import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { InvariantViolation, present } from "../../../kernel/invariant.ts";
import type { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { type Branch, type Child, measure, Page } from "../../../state-tree/node.ts";
import { checkPage, recordOf, rootFor } from "../../../state-tree/node-formats.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import {
  FetchNodes,
  NODES_BYTES_MAX,
  type NodePlace,
  PIECES_MAX,
  type StatePages,
} from "../../../wire/peers/state-transfer.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { isBlank, LocalTree, type ReceivedBranch } from "./local-tree.ts";
import { placeBelow, ROOT_PLACE } from "./node-places.ts";

/**
 * The bytes of nodes that one request asks for. The rest is room for their lengths, because a link copies a
 * frame above 1 MiB three more times.
 */
const TASK_BYTES_MAX = NODES_BYTES_MAX - 8 * PIECES_MAX;

/** A branch whose subtree is incomplete. */
interface IncompleteBranch extends ReceivedBranch {
  readonly branch: Branch;
  /** Number of children whose subtrees are not completely on the disk. */
  left: number;
  readonly parent: IncompleteBranch | null;
}

/** A node that has to be fetched. */
interface MissingNode {
  readonly place: NodePlace;
  readonly digest: Digest;
  /** What the parent says about the node; null for the root. */
  readonly child: Child | null;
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
  /** Null until its bytes have arrived, which tell its kind. */
  #root: Branch | null = null;
  readonly #incomplete = new Map<Branch, IncompleteBranch>();
  readonly #localTrees: LocalTree[];
  readonly #reusableIds: Map<Digest, number>;
  /** Whether the download began without any local nodes to reuse. */
  readonly #isNew: boolean;
  /** Number of pages to fetch. Starts at the root's page count and falls as reusable subtrees are found. */
  #pages = 0;
  #collectedCount = 0;

  constructor({ anchor, nodes, own, before, left }: TreeCollectingOptions) {
    this.#seq = anchor.seq;
    this.#nodes = nodes;
    const digest = present(anchor.path[0], "the path from the orderer's part leads past the tree");
    this.#localTrees = own === null ? [] : [new LocalTree(nodes, own)];
    if (before !== null && before.#root !== null)
      this.#localTrees.push(new LocalTree(nodes, before.#root, before.#incomplete));
    this.written = before?.written ?? [...(left?.ids ?? [])];
    this.#reusableIds = before === null ? (left?.found ?? new Map()) : before.#reusableIds;
    this.#isNew = own === null && before === null && this.written.length === 0;
    this.opening = { nodes: [{ place: ROOT_PLACE, digest, child: null, parent: null, isHere: false }] };
  }

  get complete(): boolean {
    return this.#root !== null && this.#root.id > 0;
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
    return present(this.#root, "a complete download has a root");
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
      if (node.child?.node instanceof Page) this.#onPage(node, node.child.node, bytes);
      // A piece is a view into its whole message.
      else this.#onBranch(node, new Uint8Array(bytes), found);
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

  /** Reuses local nodes for the children of a branch, and adds the missing nodes to `found`. */
  #onBranch({ place, digest, child, parent }: MissingNode, encoded: Uint8Array, found: MissingNode[]): void {
    const branch = (child?.node as Branch | undefined) ?? rootFor(encoded);
    const children = decodeCertified(() => branch.decode(encoded, child?.bound));
    const opened: IncompleteBranch = { branch, encoded, children, left: 1, parent };
    this.#incomplete.set(branch, opened);
    if (child === null) {
      this.#root = branch;
      branch.digest = digest;
      measure(
        branch,
        children.map(({ node }) => node),
      );
      this.#pages += branch.pages;
    }
    for (const each of children) this.#reuseOrRequest(each, placeBelow(place, each), opened, found);
    this.#completeChild(opened);
  }

  #reuseOrRequest(child: Child, place: NodePlace, parent: IncompleteBranch, found: MissingNode[]): void {
    const { node } = child;
    const equals = this.#localTrees.map((tree) => tree.find(child));
    node.id = equals.find((equal) => equal !== undefined && "id" in equal)?.id ?? this.#takeLeftId(child);
    if (node.id > 0) {
      this.#pages -= node.pages;
      return;
    }
    parent.left += 1;
    const missing = { place, digest: node.digest as Digest, child, parent, isHere: false };
    const received = equals.find((equal) => equal !== undefined && "encoded" in equal);
    if (received === undefined) found.push(missing);
    else this.#onBranch(missing, received.encoded, found);
  }

  /** The id of an equal node that an interrupted transfer has left on the disk, or 0. */
  #takeLeftId(child: Child): number {
    const digest = child.node.digest as Digest;
    const id = isBlank(child) ? undefined : this.#reusableIds.get(digest);
    if (id !== undefined) this.#reusableIds.delete(digest);
    return id ?? 0;
  }

  /** Counts one child as complete. Writes each ancestor that becomes complete to the disk. */
  #completeChild(from: IncompleteBranch | null): void {
    for (let opened = from; opened !== null; opened = opened.parent) {
      opened.left -= 1;
      if (opened.left > 0) return;
      const { branch, encoded, children } = opened;
      const ids = children.map(({ node }) => node.id);
      this.#nodes.deposit(branch, recordOf(encoded, ids));
      this.#incomplete.delete(branch);
      this.written.push(branch.id);
    }
  }
}

/** Groups the missing nodes into requests that respect the limits on count and size. */
function groupIntoTasks(found: readonly MissingNode[]): readonly Task[] {
  const tasks: Task[] = [];
  let nodes: MissingNode[] = [];
  let bytes = 0;
  for (const missing of found) {
    const size = missing.child?.bytes ?? 0;
    if (nodes.length === PIECES_MAX || (nodes.length > 0 && bytes + size > TASK_BYTES_MAX)) {
      tasks.push({ nodes });
      nodes = [];
      bytes = 0;
    }
    nodes.push(missing);
    bytes += size;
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
