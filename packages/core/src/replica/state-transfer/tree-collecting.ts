import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import { InvariantViolation, present } from "../../kernel/invariant.ts";
import { type HotNodes, measure } from "../../state-tree/hot-nodes.ts";
import {
  Branch,
  CELLS,
  type ChildSummary,
  childrenOf,
  decodeBranch,
  distinct,
  encodeRecord,
  type Node,
  Page,
  place,
  stubOf,
} from "../../state-tree/node.ts";
import { checkPage, EMPTY_PAGE } from "../../state-tree/page-bytes.ts";
import type { Anchor } from "../../wire/anchor.ts";
import type { Message } from "../../wire/messages.ts";
import { DecodeError } from "../../wire/reader.ts";
import {
  FetchNodes,
  NODES_BYTES_MAX,
  type NodePlace,
  PIECES_MAX,
  StatePages,
} from "../../wire/state-transfer.ts";
import type { Collecting, Progress, Taken } from "./collecting.ts";

/** What a branch is reckoned with when requests are cut: its exact length is not known before. */
const BRANCH_BYTES = 700;

/** A branch of which something below is missing. */
interface Opened {
  readonly branch: Branch;
  /** Children that are not on the disk with all below them. */
  left: number;
  readonly above: Opened | null;
}

/** A node that has to be fetched. */
interface Missing {
  readonly place: NodePlace;
  readonly digest: Digest;
  /** What the branch above has in its place, to be completed. */
  readonly node: Node;
  /** Of the node itself. */
  readonly bytes: number;
  /** What other trees have in the same place, or the page that they have instead of several there. */
  readonly others: readonly Node[];
  readonly above: Opened | null;
  isHere: boolean;
}

interface NodeTask {
  readonly nodes: readonly Missing[];
}

export interface TreeCollectingOptions {
  readonly anchor: Anchor;
  readonly nodes: HotNodes;
  /** Our own state as of some checkpoint, whose nodes stay on the disk until this one is here. */
  readonly own: Branch | null;
  /** An older state that was being fetched until now. */
  readonly before: Collecting | null;
  /** Numbers of nodes on the disk that are of no checkpoint, and some of them by their digests: they need not come again. */
  readonly left?: { readonly ids: readonly number[]; readonly found: Map<Digest, number> };
}

/**
 * A state's tree while it is fetched, from the root down. Every node is verified by itself, against the digest that the branch above
 * gives, and goes to the disk at once. Where another tree that is here has the same digest, all below is the same: what comes is what differs.
 */
export class TreeCollecting implements Collecting {
  readonly opening: NodeTask;
  readonly written: number[];
  readonly #seq: number;
  readonly #nodes: HotNodes;
  readonly #root: Branch;
  readonly #left: Map<Digest, number>;
  /** Nothing was here that could be the same. */
  readonly #isNew: boolean;
  /** Pages that differ from ours; known from the root on, and less with every branch that shows which do not. */
  #pages = 0;
  #done = 0;

  constructor({ anchor, nodes, own, before, left }: TreeCollectingOptions) {
    this.#seq = anchor.seq;
    this.#nodes = nodes;
    const [digest] = anchor.path;
    this.#root = new Branch(0, null, null);
    this.#root.digest = present(digest, "the path from the orderer's part leads past the tree");
    const others: Node[] = own === null ? [] : [own];
    if (before instanceof TreeCollecting) others.push(before.#root);
    this.written = before instanceof TreeCollecting ? before.written : [...(left?.ids ?? [])];
    this.#left = before instanceof TreeCollecting ? before.#left : (left?.found ?? new Map());
    this.#isNew = others.length === 0 && this.written.length === 0;
    const root: Missing = {
      ...{ place: { depth: 0, path: "" }, digest: this.#root.digest, node: this.#root },
      ...{ bytes: BRANCH_BYTES, others: others.filter(isHere), above: null, isHere: false },
    };
    this.opening = { nodes: [root] };
  }

  get complete(): boolean {
    return this.#root.id > 0;
  }

  get progress(): Progress {
    return { done: this.#done, of: this.#pages };
  }

  /** Numbers of all its nodes, ascending, if each has come; null if some were here before. Only when {@link complete}. */
  get numbers(): Float64Array | null {
    return this.#isNew ? Float64Array.from(this.written) : null;
  }

  /** The tree, which is on the disk. Only when {@link complete}. */
  get root(): Branch {
    return this.#root;
  }

  request({ nodes }: NodeTask, ticket: number): Message {
    return new FetchNodes({ seq: this.#seq, ticket, places: nodes.map((node) => node.place) });
  }

  take({ nodes }: NodeTask, answer: Message, from: ReplicaId): Taken {
    if (!(answer instanceof StatePages) || answer.pieces.length !== nodes.length)
      return { culprit: from, next: [] };
    const found: Missing[] = [];
    for (const [at, node] of nodes.entries()) {
      const bytes = answer.pieces[at] as Uint8Array;
      if (node.isHere) continue;
      if (this.#nodes.hash(bytes) !== node.digest) return { culprit: from, next: cut(found) };
      node.isHere = true;
      if (node.node instanceof Page) this.#onPage(node, node.node, bytes);
      else
        this.#open(
          node.node,
          readable(() => decodeBranch(bytes, node.place.depth)),
          node,
          found,
        );
    }
    return { culprit: null, next: cut(found) };
  }

  has({ nodes }: NodeTask): boolean {
    return nodes.every((node) => node.isHere);
  }

  mayCome(): boolean {
    return true;
  }

  forsake(): readonly NodeTask[] {
    return [];
  }

  #onPage({ above }: Missing, page: Page, bytes: Uint8Array): void {
    readable(() => checkPage(bytes));
    this.#nodes.deposit(page, bytes);
    this.written.push(page.id);
    this.#done += 1;
    this.#settle(above);
  }

  /** The children of a branch are known. Notes what is missing below it. */
  #open(
    branch: Branch,
    children: readonly ChildSummary[],
    missing: Pick<Missing, "place" | "others" | "above">,
    found: Missing[],
  ): void {
    const cells = new Array<Node>(CELLS);
    branch.cells = cells;
    const { depth, path } = missing.place;
    const opened: Opened = { branch, left: 1, above: missing.above };
    for (const child of children) {
      const others = this.#below(missing.others, child.cell);
      const same = others.find((other) => other.id > 0 && isSame(other, child));
      const node = same === undefined ? this.#stubOf(child) : atDepth(same, child.depth);
      place(cells, depth, child.cell, node);
      if (node.id > 0) continue;
      opened.left += 1;
      this.#want(child, { node, others, above: opened, place: placeOf(path, depth, child) }, found);
    }
    measure(branch, cells);
    if (missing.above === null) this.#pages += branch.pages;
    for (const node of distinct(cells)) if (node.id > 0) this.#pages -= node instanceof Page ? 1 : node.pages;
    this.#settle(opened);
  }

  /** What is known of a child. It may be on the disk, left there by an earlier transfer; one without entries may have several places. */
  #stubOf(child: ChildSummary): Node {
    const node = stubOf(child);
    const id = child.length > EMPTY_PAGE.length ? this.#left.get(child.digest) : undefined;
    if (id === undefined) return node;
    this.#left.delete(child.digest);
    node.id = id;
    return node;
  }

  /** A child is not here with all below it. It may be a branch of which we know what it has. */
  #want(
    child: ChildSummary,
    fields: Pick<Missing, "node" | "others" | "above" | "place">,
    found: Missing[],
  ): void {
    const { digest, isBranch, length } = child;
    const { place, node, others, above } = fields;
    const known = others.find((other) => other.digest === digest);
    if (known instanceof Branch)
      return this.#open(
        fields.node as Branch,
        summariesOf(this.#nodes.cellsOf(known), known.depth),
        fields,
        found,
      );
    const bytes = isBranch ? BRANCH_BYTES : length;
    found.push({ place, digest, node, bytes, others, above, isHere: false });
  }

  /** One thing less is missing below a branch. */
  #settle(from: Opened | null): void {
    for (let opened = from; opened !== null; opened = opened.above) {
      opened.left -= 1;
      if (opened.left > 0) return;
      const { branch } = opened;
      this.#nodes.deposit(branch, encodeRecord(branch.cells as Node[], branch.depth).record);
      this.written.push(branch.id);
    }
  }

  /** What other trees have in a place of a branch. */
  #below(others: readonly Node[], cell: number): readonly Node[] {
    if (others.length === 0) return others;
    return others
      .map((other) => (other instanceof Page ? other : (this.#nodes.cellsOf(other)[cell] as Node)))
      .filter(isHere);
  }
}

/** Whether a node is on the disk, or is a branch of which we know what it has. */
function isHere(node: Node): boolean {
  return node.id > 0 || (node instanceof Branch && node.cells !== null);
}

/**
 * Whether a node is what a branch has in this place. One without entries may stand for several places, each of which needs a node of
 * its own.
 */
function isSame(other: Node, { digest, depth, length }: ChildSummary): boolean {
  return other.digest === digest && (other.depth === depth || length > EMPTY_PAGE.length);
}

/** A node of ours as it is in another tree: a page may have another depth there, though it is the same. */
function atDepth(node: Node, depth: number): Node {
  if (node.depth === depth || node instanceof Branch) return node;
  const page = new Page({ depth, length: node.length, bytes: null, owner: null });
  page.digest = node.digest;
  page.id = node.id;
  return page;
}

function summariesOf(cells: readonly Node[], depth: number): readonly ChildSummary[] {
  return [...childrenOf(cells, depth)].map(([cell, node]) => ({
    ...{ cell, depth: node.depth, length: node.length, digest: node.digest as Digest },
    ...{ isBranch: node instanceof Branch, pages: node instanceof Branch ? node.pages : 1 },
  }));
}

/** Where a child of a branch is. */
function placeOf(path: string, depth: number, child: ChildSummary): NodePlace {
  return { depth: child.depth, path: extend(path, depth, child.cell).slice(0, Math.ceil(child.depth / 8)) };
}

/** The path to a place in a branch, as far as the branch tells paths apart. */
function extend(path: string, depth: number, cell: number): string {
  if (depth % 8 === 0) return path + String.fromCharCode(cell << 4);
  return path.slice(0, -1) + String.fromCharCode(path.charCodeAt(path.length - 1) | cell);
}

/** As many nodes in a request as it may ask for. */
function cut(found: readonly Missing[]): readonly NodeTask[] {
  const tasks: NodeTask[] = [];
  let nodes: Missing[] = [];
  let bytes = 0;
  for (const missing of found) {
    if (nodes.length === PIECES_MAX || (nodes.length > 0 && bytes + missing.bytes > NODES_BYTES_MAX)) {
      tasks.push({ nodes });
      nodes = [];
      bytes = 0;
    }
    nodes.push(missing);
    bytes += missing.bytes;
  }
  return nodes.length > 0 ? [...tasks, { nodes }] : tasks;
}

/** f + 1 replicas vouch for these bytes: if they cannot be read, it is this software that cannot. */
function readable<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new InvariantViolation(`a certified state that this replica cannot read: ${error.message}`);
  }
}
