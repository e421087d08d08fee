import { compareBytes } from "../../kernel/bytes.ts";
import { Scratch } from "../../wire/scratch.ts";
import type { Entry, OrderedEntries, OrderedRange, ScannedPage } from "../entries.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { type Node, PAGE_BYTES_MAX } from "../node.ts";
import { prefetchKeys } from "../read-ahead.ts";
import type { Position } from "../sorted-entries.ts";
import type { Total } from "../totals.ts";
import type { TreeChanges } from "../tree-changes.ts";
import { ORDERED_PART, type TreeContent } from "../tree-content.ts";
import { KeySearch } from "./key-search.ts";
import type { SortedBranch } from "./sorted-branch.ts";
import { SortedMap } from "./sorted-map.ts";
import { ENTRY_BYTES, SortedPage } from "./sorted-page.ts";
import { TreePath } from "./tree-path.ts";

const KEY = new Scratch(512);

/**
 * All parts of the state in one copy-on-write Merkle B+ tree, in the order of their keys' bytes. Its shape depends
 * on the order of the writes, which is the same at all replicas, and on neither captures nor the cache
 * (docs/design.md#the-state-tree).
 */
export class SortedTree implements TreeContent {
  readonly sorted: SortedMap;
  readonly ordered: OrderedEntries;
  readonly #nodes: HotNodes;

  /** Without a root, the tree is empty. */
  constructor(nodes: HotNodes, changes: TreeChanges, root?: SortedBranch) {
    this.#nodes = nodes;
    this.sorted = new SortedMap(nodes, changes, root);
    this.ordered = new OrderedView(this);
  }

  get root(): SortedBranch {
    return this.sorted.root;
  }

  bytesOf(first: number): number {
    return this.sorted.bytesOf(first);
  }

  get(key: Uint8Array, isBrief = false): Uint8Array | undefined {
    return this.sorted.get(key, isBrief);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return this.sorted.set(key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.sorted.set(key, null);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    if (!this.#nodes.readsAhead) return;
    prefetchKeys<SortedBranch>(this.#nodes, this.root, keys(), (key) => {
      const search = new KeySearch();
      search.key.set(key, 0, key.length);
      return (branch): Node => branch.child(search.childIn(branch));
    });
  }

  entries(): Generator<Entry> {
    return this.#entriesFrom(new Uint8Array(0));
  }

  *part(first: number): Generator<Entry> {
    for (const entry of this.#entriesFrom(Uint8Array.of(first))) {
      if (entry.key[0] !== first) return;
      yield entry;
    }
  }

  /**
   * A position is the next key. A portion has about the size of a page, and depends only on the part's entries.
   * Any other position, such as one of level 9, starts the scan again.
   */
  scan(part: number, position: Uint8Array): ScannedPage {
    const entries: Entry[] = [];
    let size = 0;
    let at = firstFrom(this.sorted, position[0] === part ? position : Uint8Array.of(part));
    for (; at !== null && at.bytes[at.keyStart] === part; at = this.sorted.step(at, false)) {
      const { bytes, keyStart, valueStart, end } = at;
      size += ENTRY_BYTES + end - keyStart;
      if (size > PAGE_BYTES_MAX && entries.length > 0)
        return { entries, next: bytes.slice(keyStart, valueStart) };
      const entry = bytes.slice(keyStart + 1, end);
      const keyLength = valueStart - keyStart - 1;
      entries.push({ key: entry.subarray(0, keyLength), value: entry.subarray(keyLength) });
    }
    return { entries, next: null };
  }

  /** Reads copies of the pages, which it does not add to the cache. */
  *#entriesFrom(from: Uint8Array): Generator<Entry> {
    const path = new TreePath(this.#nodes);
    const { search } = path;
    search.key.set(from, 0, from.length);
    for (let next: SortedPage | null = path.pageOf(this.root); next !== null;) {
      const page = SortedPage.over(this.#nodes.peek(next));
      yield* page.entries(search.restart().slotIn(page, 0));
      if (page.count === 0) return;
      const { bytes, start, end } = page.keyAt(page.count - 1);
      search.key.set(bytes, start, end);
      path.pageOf(this.root);
      next = path.pageBeside(this.root, 1);
    }
  }
}

/** The entries of {@link ORDERED_PART}, whose keys lack that byte. */
class OrderedView implements OrderedEntries {
  readonly #tree: SortedTree;

  constructor(tree: SortedTree) {
    this.#tree = tree;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#tree.get(fullKey(key), true);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return this.#tree.put(fullKey(key), value);
  }

  delete(key: Uint8Array): boolean {
    return this.#tree.delete(fullKey(key));
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#tree.readAhead(() => keys().map((key) => fullKey(key).slice()));
  }

  keys({ from, to, reverse, limit }: OrderedRange): Uint8Array[] {
    const { sorted } = this.#tree;
    const keys: Uint8Array[] = [];
    const start = fullKey(reverse ? to : from);
    let at = reverse ? sorted.step(sorted.find(start, 0, start.length), true) : firstFrom(sorted, start);
    while (at !== null && at.bytes[at.keyStart] === ORDERED_PART && keys.length < limit) {
      const key = at.bytes.subarray(at.keyStart + 1, at.valueStart);
      if (reverse ? compareBytes(key, from) < 0 : compareBytes(key, to) >= 0) break;
      at = keys.push(key) < limit ? sorted.step(at, reverse) : null;
    }
    return keys;
  }

  total(from: Uint8Array, to: Uint8Array, withSums = true): Total {
    return this.#tree.sorted.total(fullKey(from).slice(), fullKey(to), withSums);
  }
}

/** The first entry whose key is not lower than this key. */
function firstFrom(sorted: SortedMap, key: Uint8Array): Position | null {
  const at = sorted.find(key, 0, key.length);
  return at.isFound ? at : sorted.step(at, false);
}

/** The result is valid until the next call. */
function fullKey(key: Uint8Array): Uint8Array {
  const full = KEY.view(1 + key.length);
  full[0] = ORDERED_PART;
  full.set(key, 1);
  return full;
}
