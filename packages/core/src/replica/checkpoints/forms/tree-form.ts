import { invariant } from "../../../kernel/invariant.ts";
import type { PagedState } from "../../../service/interface/service.ts";
import type { Entry } from "../../../state-tree/entries.ts";
import type { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { Branch, type Node } from "../../../state-tree/node.ts";
import type { SavedNodes } from "../../../state-tree/node-store.ts";
import type { SortedEntries } from "../../../state-tree/sorted-entries.ts";
import { type Entries, type Replaced, StateTree, type TreeView } from "../../../state-tree/state-tree.ts";
import { TreeHashing } from "../../../state-tree/tree-hashing.ts";
import { WatchedEntries } from "../../../state-tree/watched-entries.ts";
import { MerkleTree } from "../../../wire/merkle.ts";
import { type Anchor, pageLeaf } from "../../../wire/peers/anchor.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import { Scratch } from "../../../wire/scratch.ts";
import { Writer } from "../../../wire/writer.ts";
import type { StateParts } from "../../execution/execution-state.ts";
import {
  ClientPart,
  type CopiedPart,
  type DirectPart,
  findPart,
  PagedPart,
  Part,
} from "../../state/tree/tree-parts.ts";
import { decodeCertified, type TreeCollecting } from "../transfer/tree-collecting.ts";
import { TreeSnapshot } from "../transfer/tree-snapshot.ts";
import type { OlderCheckpoint, RestoredState, TakenState, Taking } from "./taken-state.ts";

/** A saved checkpoint has two pages: the orderer's part, and a record with the id of the tree's root. */
const OWN_PAGES = 2;
/** Leaves under a checkpoint's root: the orderer's part and the tree. Anchors of a flat state, which only a bridge runs, have many more. */
export const TREE_LEAVES = 2;
/** The first four bytes of page 1. A flat state's page 1 begins with its page count, which is never 0. */
const TREE_MARK = 0;
/**
 * Hashing proceeds at least this many times as fast as commands change pages. Otherwise large batches outrun
 * the slices, unhashed pages pile up in memory, and the next checkpoint has to hash them all at once.
 */
const HASHED_PER_CHANGED = 2;

const KEY = new Scratch(512);

/**
 * The state as a tree of small pages. The cost of hashing, saving and transferring a checkpoint is
 * proportional to the changes. A checkpoint's root covers two leaves: the orderer's part and the tree.
 */
export class TreeForm {
  readonly #nodes: HotNodes;
  readonly #tree: StateTree;
  readonly #parts: readonly CopiedPart[];
  readonly #directParts: readonly DirectPart[];
  readonly #service: PagedState;
  /** The root of the tree at the newest checkpoint. */
  #checkpointRoot: Branch | null = null;
  /** Nodes that were replaced since the newest checkpoint. The next checkpoint lists them as dropped. */
  #replacedNodes: readonly Replaced[] = [];
  /** Ids of nodes that are on the disk but in no tree. */
  #orphanIds: readonly number[] = [];
  /** The running early write of changes, ahead of the next checkpoint. */
  #earlyWrite: TreeHashing | null = null;
  /** The tree's `changedBytes` at the previous slice of hashing. */
  #changedAtSlice = 0;

  constructor(nodes: HotNodes, { clients, epoch, service, direct = [], quota, rules }: StateParts) {
    this.#nodes = nodes;
    this.#tree = new StateTree(nodes, rules);
    this.#directParts = quota === undefined ? direct : [...direct, quota];
    this.#service = service;
    const serviceEntries = new PartEntries(this.#tree, Part.Map);
    quota?.attach(this.#tree, serviceEntries);
    const parts: CopiedPart[] = [
      new ClientPart(clients, this.#tree),
      new PagedPart(Part.Members, epoch, this.#tree),
    ];
    if (service.moveInto === undefined) parts.push(new PagedPart(Part.Pages, service, this.#tree));
    this.#parts = parts;
    service.moveInto?.(serviceEntries);
    this.#openDirectParts();
  }

  /** The root of the tree at the newest checkpoint; null before the first. */
  get saved(): Branch | null {
    return this.#checkpointRoot;
  }

  /** Begins a checkpoint of the current state and the given orderer's part. */
  take(part: Uint8Array): Taking {
    this.#earlyWrite = null;
    this.#service.background?.beforeCheckpoint();
    for (const each of this.#parts) each.copyToTree(this.#checkpointRoot === null);
    for (const each of this.#directParts) each.flush?.();
    this.#service.onCheckpoint?.();
    const root = this.#captureRoot();
    const replaced = this.#replacedNodes;
    this.#replacedNodes = [];
    const orphanIds = this.#orphanIds;
    this.#orphanIds = [];
    const hashing = new TreeHashing(root, this.#nodes);
    return {
      advance: (bytes) =>
        hashing.advance(this.#paced(bytes))
          ? this.#takenState(part, root, { dropped: idsOf(replaced).concat(orphanIds) })
          : null,
    };
  }

  /**
   * Writes about `bytes` bytes of changes to the disk, once the changes take too much memory. A page that
   * changes again afterwards is written twice.
   */
  writeEarly(bytes: number): void {
    const slice = this.#paced(bytes);
    if (this.#earlyWrite === null && this.#tree.changedBytes > this.#nodes.changedBytesMax)
      this.#earlyWrite = new TreeHashing(this.#captureRoot(), this.#nodes);
    if (this.#earlyWrite?.advance(slice) === true) this.#earlyWrite = null;
  }

  /** Whether {@link writeEarly} has begun to write changes and has not finished. */
  get isWritingEarly(): boolean {
    return this.#earlyWrite !== null;
  }

  /** Marks unreferenced nodes on the disk, so that the next checkpoint drops them. */
  forget(ids: readonly number[]): void {
    this.#orphanIds = [...this.#orphanIds, ...ids];
  }

  /** Loads a state from the disk. Throws `DecodeError` if the pages are invalid. */
  restore(pages: readonly Uint8Array[]): RestoredState {
    const [part, record] = pages;
    if (part === undefined || record === undefined || !isTreeOnDisk(pages))
      throw new DecodeError("a state that is no tree");
    const root = this.#nodes.rootAt(rootIn(record));
    this.#adoptRoot(root);
    return { part, taken: this.#takenState(part, root, { dropped: [] }) };
  }

  /** Serves an older checkpoint on the disk. `newest` has the restored one's pages. Throws `DecodeError`. */
  olderSnapshot({ pages }: OlderCheckpoint, newest: readonly Uint8Array[]): TreeSnapshot {
    const [, record = newest[1]] = [...pages].map((page) => page ?? undefined);
    if (record === undefined) throw new DecodeError("a state that is no tree");
    return new TreeSnapshot(this.#nodes.rootAt(rootIn(record)), this.#nodes);
  }

  /** Installs a transferred state. */
  install({ part }: Anchor, collected: TreeCollecting): TakenState {
    const { root } = collected;
    this.#earlyWrite = null;
    this.#replacedNodes = [];
    this.#orphanIds = [];
    decodeCertified(() => this.#adoptRoot(root));
    return this.#takenState(part, root, keepOnly(collected, this.#nodes));
  }

  /**
   * The size of the next slice of hashing: `bytes`, or more if commands have changed many pages since the
   * previous slice. While the disk is busy, only those changes count, so that its backlog holds up no command.
   */
  #paced(bytes: number): number {
    const growth = this.#tree.changedBytes - this.#changedAtSlice;
    this.#changedAtSlice = this.#tree.changedBytes;
    const mayYield = bytes < Number.POSITIVE_INFINITY && this.#nodes.isStoreBusy;
    return Math.max(mayYield ? 0 : bytes, HASHED_PER_CHANGED * growth);
  }

  #captureRoot(): Branch {
    this.#changedAtSlice = 0;
    const { root, replaced } = this.#tree.capture();
    this.#replacedNodes = this.#replacedNodes.concat(replaced);
    return root;
  }

  #adoptRoot(root: Branch): void {
    this.#tree.adopt(root);
    this.#service.onCheckpoint?.();
    for (const each of this.#parts) each.load(findPart(this.#tree.part(each.part)));
    this.#openDirectParts();
  }

  #openDirectParts(): void {
    for (const each of this.#directParts) each.open(new PartEntries(this.#tree, each.part));
  }

  #takenState(part: Uint8Array, root: Branch, gone: Pick<SavedNodes, "dropped" | "only">): TakenState {
    invariant(root.digest !== null, "the tree must be hashed");
    const tree = new MerkleTree([pageLeaf(0, part, this.#nodes.hash), root.digest], this.#nodes.hash);
    this.#checkpointRoot = root;
    return {
      root: tree.root,
      opening: { pageCount: TREE_LEAVES, path: tree.path(0) },
      saved: savedTree(part, root.id, { end: this.#nodes.end, ...gone }),
      snapshot: new TreeSnapshot(root, this.#nodes),
    };
  }
}

/** Builds the data that the disk must save for a checkpoint whose tree has the root `rootId`. */
export function savedTree(part: Uint8Array, rootId: number, nodes: SavedNodes): TakenState["saved"] {
  const pages = [part, new Writer(10).u32(TREE_MARK).u48(rootId).finish()];
  return { pages: pages.map((bytes, index) => ({ index, bytes })), pageCount: OWN_PAGES, nodes };
}

/**
 * Builds the data that the disk must save for a fetched tree. `before` is the saved tree whose nodes the
 * transfer has reused, if no other node was written since. The cost is then proportional to the difference
 * between the two trees.
 */
export function savedTransfer(
  part: Uint8Array,
  collected: TreeCollecting,
  before: Branch | null,
  nodes: HotNodes,
): TakenState["saved"] {
  const gone = before === null ? keepOnly(collected, nodes) : { dropped: unusedBy(collected, before, nodes) };
  return savedTree(part, collected.root.id, { end: nodes.end, ...gone });
}

/**
 * The nodes of the tree `before`, and the nodes that the transfer has written, which the fetched tree does
 * not contain.
 */
function unusedBy({ root, written }: TreeCollecting, before: Branch, nodes: HotNodes): number[] {
  const unused = new Set(written);
  const shared = new Set<number>();
  walk(nodes, root, ({ id }) => {
    const isWritten = unused.delete(id);
    if (!isWritten) shared.add(id);
    return isWritten;
  });
  walk(nodes, before, ({ id }) => {
    if (!shared.has(id)) unused.add(id);
    return !shared.has(id);
  });
  return [...unused];
}

/** Tells the disk to keep only the nodes of the fetched tree. */
function keepOnly({ numbers, root }: TreeCollecting, nodes: HotNodes): Pick<SavedNodes, "dropped" | "only"> {
  return { dropped: [], only: numbers ?? idsBelow(nodes, root) };
}

/** Whether the pages of a saved checkpoint name a tree. A flat state needs the bridge. */
export function isTreeOnDisk([, record]: readonly Uint8Array[]): boolean {
  return record !== undefined && record.length >= 4 && new Reader(record).u32() === TREE_MARK;
}

/** Reads the id of the tree's root from page 1 of a saved checkpoint. Throws {@link DecodeError}. */
export function rootIn(record: Uint8Array): number {
  const input = new Reader(record);
  if (input.u32() !== TREE_MARK) throw new DecodeError("a state that is no tree");
  const id = input.u48();
  input.end();
  return id;
}

function idsOf(nodes: readonly Replaced[]): number[] {
  return nodes.map((node) => (typeof node === "number" ? node : node.id)).filter((id) => id > 0);
}

/** The ids of all nodes of a tree, ascending. */
function idsBelow(nodes: HotNodes, root: Branch): Float64Array {
  const ids: number[] = [];
  walk(nodes, root, ({ id }) => ids.push(id) > 0);
  return Float64Array.from(ids).sort();
}

/** Visits a node, and its descendants if `visit` returns true. */
function walk(nodes: HotNodes, node: Node, visit: (node: Node) => boolean): void {
  if (!visit(node) || !(node instanceof Branch)) return;
  for (const child of nodes.peekChildren(node)) walk(nodes, child.node, visit);
}

/**
 * A view of the tree's entries that belong to one part of the state. Its keys lack the part's prefix byte.
 */
export class PartEntries implements Entries {
  readonly tree: TreeView;
  readonly ordered: Entries["ordered"];
  /** Called before each write while a quota watches the entries. `value` is undefined for a deletion. */
  onWrite: ((key: Uint8Array, value: Uint8Array | undefined) => void) | null = null;
  readonly #tree: StateTree;
  readonly #part: Part;
  /** The tree's sorted entries as the watchers see them. */
  #watched: WatchedEntries | null = null;

  constructor(tree: StateTree, part: Part) {
    this.#tree = tree;
    this.#part = part;
    this.tree = tree.viewOf(part);
    this.ordered = part === Part.Map ? tree.ordered : undefined;
  }

  readonly sorted = (): SortedEntries | undefined => {
    const entries = this.#tree.sortedEntries;
    if (entries === undefined) return undefined;
    if (this.#watched?.entries !== entries)
      this.#watched = new WatchedEntries(entries, this, this.#tree.ordered);
    return this.#watched;
  };

  get(key: Uint8Array, isBrief?: boolean): Uint8Array | undefined {
    return this.#tree.get(this.#keyOf(key), isBrief);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#tree.readAhead(() => keys().map((key) => this.#keyOf(key).slice()));
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    this.onWrite?.(key, value);
    return this.#tree.put(this.#keyOf(key), value);
  }

  delete(key: Uint8Array): boolean {
    this.onWrite?.(key, undefined);
    return this.#tree.delete(this.#keyOf(key));
  }

  *entries(): Generator<Entry> {
    for (const { key, value } of this.#tree.part(this.#part)) yield { key: key.subarray(1), value };
  }

  /**
   * The key in the tree. The result is valid until the next call, which suffices because the tree copies what
   * it keeps.
   */
  #keyOf(key: Uint8Array): Uint8Array {
    const full = KEY.view(1 + key.length);
    full[0] = this.#part;
    full.set(key, 1);
    return full;
  }
}
