import { NEWEST_FEATURE_LEVEL, type Rules, rulesOf } from "../kernel/rules.ts";
import type { Entries, Entry, OrderedEntries, OrderedRange, TreeView, WriteWatcher } from "./entries.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { MovingTree } from "./level-9/moving-tree.ts";
import { Trie } from "./level-9/trie.ts";
import type { TrieBranch } from "./level-9/trie-node.ts";
import type { Move } from "./move.ts";
import { type Branch, type Node, Page } from "./node.ts";
import { SortedBranch } from "./sorted/sorted-branch.ts";
import { SortedTree } from "./sorted/sorted-tree.ts";
import type { SortedEntries } from "./sorted-entries.ts";
import type { Total } from "./totals.ts";
import { type Replaced, TreeChanges } from "./tree-changes.ts";
import { ORDERED_PART, type TreeContent } from "./tree-content.ts";

export type { Entries, Replaced, TreeView };

/** An immutable snapshot of the tree. */
export interface Capture {
  readonly root: Branch;
  /** The nodes of the previous capture that this capture does not contain. */
  readonly replaced: readonly Replaced[];
}

/**
 * A map stored as a copy-on-write Merkle tree. The cost of hashing and saving depends on the changes, and the
 * use of memory on the nodes in use, not on the size of the map. The first byte of a key names its part of the state.
 *
 * A checkpoint first calls `capture`. `TreeHashing` then hashes the new nodes and writes them through `HotNodes`
 * to the `NodeStore`. Captured nodes are immutable: a later change copies the nodes from the root to the
 * entry, so an old root remains a valid snapshot.
 */
export class StateTree implements Entries {
  readonly ordered: OrderedPart = new OrderedPart(() => this.#content);
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;
  readonly #rules: Rules;
  #content: TreeContent;
  #generation = 0;

  constructor(nodes: HotNodes, rules: Rules = rulesOf({ featureLevel: NEWEST_FEATURE_LEVEL })) {
    this.#nodes = nodes;
    this.#rules = rules;
    this.#changes = new TreeChanges(nodes);
    this.#content = rules.oneTree ? new SortedTree(nodes, this.#changes) : new Trie(nodes, this.#changes);
  }

  /** Total size of the pages created since the last capture. These pages cannot be evicted from memory. */
  get changedBytes(): number {
    return this.#changes.bytes;
  }

  /** Direct access to all entries, if they are in one sorted tree. Writes through it are not watched. */
  get sortedEntries(): SortedEntries | undefined {
    return this.#content.sorted;
  }

  /** Present from the adoption of an earlier level's root until its entries have moved. */
  get move(): Move | undefined {
    return this.#content instanceof MovingTree ? this.#content : undefined;
  }

  /** As {@link TreeContent.bytesOf}. */
  bytesOf(first: number): number {
    return this.#content.bytesOf(first);
  }

  /** Begins a new generation, so that services drop what they have cached about the entries. */
  invalidate(): void {
    this.#generation += 1;
  }

  get(key: Uint8Array, isBrief = false): Uint8Array | undefined {
    return this.#content.get(key, isBrief);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#content.readAhead(keys);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return this.#content.put(key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.#content.delete(key);
  }

  entries(): Iterable<Entry> {
    return this.#content.entries();
  }

  /** The entries whose keys begin with this byte. */
  part(first: number): Iterable<Entry> {
    return this.#content.part(first);
  }

  /** The view of the entries whose keys begin with this byte, which must be below 16. */
  viewOf(first: number): TreeView {
    return {
      hash: this.#nodes.hash,
      generation: () => this.#generation,
      scan: (position) => this.#content.scan(first, position),
    };
  }

  /** Takes a snapshot in constant time. Later changes copy the captured nodes instead of modifying them. */
  capture(): Capture {
    const { root } = this.#content;
    return { root, replaced: this.#changes.capture() };
  }

  /** Replaces the tree by the tree with this hashed root. Changes since the last capture are discarded. */
  adopt(root: Branch): void {
    this.#changes.discard(this.#content.root);
    this.#changes.capture();
    this.#content = this.#contentOf(root);
    this.#generation += 1;
  }

  #contentOf(root: Branch): TreeContent {
    if (root instanceof SortedBranch) return new SortedTree(this.#nodes, this.#changes, root);
    const trie = new Trie(this.#nodes, this.#changes, root as TrieBranch);
    if (!this.#rules.oneTree) return trie;
    return new MovingTree(this.#nodes, this.#changes, trie, (moved) => {
      this.#content = moved;
    });
  }
}

/** The entries of {@link ORDERED_PART}, whichever form the tree has. */
class OrderedPart implements OrderedEntries {
  /** Called before each write while a quota watches the entries. */
  onWrite: WriteWatcher | null = null;
  readonly #content: () => TreeContent;

  constructor(content: () => TreeContent) {
    this.#content = content;
  }

  /** The size of the entries, with their headers. */
  get bytes(): number {
    return this.#content().bytesOf(ORDERED_PART);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#content().ordered.get(key);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#content().ordered.readAhead?.(keys);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    this.onWrite?.(key, value);
    return this.#content().ordered.put(key, value);
  }

  /** The watcher is not told of a key that is absent. */
  delete(key: Uint8Array): boolean {
    if (this.onWrite !== null && this.get(key) !== undefined) this.onWrite(key, undefined);
    return this.#content().ordered.delete(key);
  }

  keys(range: OrderedRange): Uint8Array[] {
    return this.#content().ordered.keys(range);
  }

  total(from: Uint8Array, to: Uint8Array, withSums = true): Total {
    return this.#content().ordered.total(from, to, withSums);
  }
}

/** Yields every page in the subtree of `node`, which may itself be a page. */
export function* pagesOf(nodes: HotNodes, node: Node): Generator<Page> {
  if (node instanceof Page) return yield node;
  for (const child of nodes.peekChildren(node)) yield* pagesOf(nodes, child.node);
}
