import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { Hash } from "../wire/value.ts";
import {
  Branch,
  CELLS,
  decodeRecord,
  encodeBranch,
  encodedIn,
  encodeRecord,
  isLoaded,
  type Node,
  Page,
} from "./node.ts";
import type { NodeStore } from "./node-store.ts";
import { HELD_PER_USED, PageMemory, spaceOf, viewOf } from "./page-memory.ts";

/** Capacity of the cache of nodes that are also on disk, on a small machine and without a driver: 96 MiB. */
export const HOT_BYTES_MAX = 100_663_296;
/** Unsaved pages take up to 64 MiB beside the cache, and beyond that the room of cached nodes. */
const UNSAVED_BYTES_BESIDE = 67_108_864;
/**
 * The share of the cache that changed pages may take. They serve reads like cached pages, and each further change of
 * such a page spares a write.
 */
const CHANGED_SHARE = 1 / 2;
/** The estimated heap overhead of a branch, and of each child of a branch. */
const BRANCH_OVERHEAD = 280;
const CHILD_OVERHEAD = 170;

/** The size of the cache, and its accesses since the replica has started or entered its epoch. */
export interface CacheUsage {
  readonly bytes: number;
  readonly limitBytes: number;
  /** Accesses to pages that were in memory. */
  readonly hits: number;
  /** Accesses that had to read their page from the state's file. */
  readonly misses: number;
}

/** A node on disk is missing, unreadable or does not match its digest. */
export class DamagedStateError extends Error {
  override readonly name = "DamagedStateError";
}

/**
 * The cache of tree nodes, shared by all state trees of one replica. Nodes that were not used recently are
 * evicted (clock algorithm) and read from disk on demand. A node that is read from disk is verified against
 * the digest in its parent, unless the store has checksums and the node stays in this replica.
 */
export class HotNodes {
  readonly hash: Hash;
  /** Has the bytes of the cached pages, and of those that are not saved yet. */
  readonly memory: PageMemory = new PageMemory();
  readonly #store: NodeStore;
  readonly #bytesMax: number;
  #nextId: number;
  /** The cached nodes that are also on disk, and so may be evicted. */
  #evictable: Node[] = [];
  #evictionCursor = 0;
  /** What the cached nodes take in the `PageMemory`, and on the heap. */
  #pageBytes = 0;
  #heapBytes = 0;
  #droppedCount = 0;
  #hits = 0;
  #misses = 0;
  #damage: DamagedStateError | null = null;

  constructor(hash: Hash, store: NodeStore, bytesMax: number = store.cacheBytesMax ?? HOT_BYTES_MAX) {
    this.hash = hash;
    this.#store = store;
    this.#bytesMax = bytesMax;
    this.#nextId = store.end;
  }

  /** The next node id to be assigned. All existing nodes have lower ids. */
  get end(): number {
    return this.#nextId;
  }

  /**
   * Rethrows an earlier {@link DamagedStateError}, if there was one. A service may have caught that error,
   * and the service's results after the error must not be used.
   */
  check(): void {
    if (this.#damage !== null) throw this.#damage;
  }

  /**
   * Runs reads on which no result of this replica depends. At a damaged node, reports the damage and returns
   * undefined, and {@link check} does not throw because of it.
   */
  readForPeer<T>(read: () => T): T | undefined {
    this.check();
    try {
      return read();
    } catch (error) {
      if (!(error instanceof DamagedStateError)) throw error;
      this.#damage = null;
      this.#store.reportDamage?.(error);
      return undefined;
    }
  }

  /** The memory that counts against the cache's limit, with the free frames that its pages may keep. */
  get bytes(): number {
    const pageBytes = Math.max(this.#pageBytes, this.memory.usedBytes - UNSAVED_BYTES_BESIDE);
    return this.#heapBytes + Math.ceil(HELD_PER_USED * pageBytes);
  }

  get usage(): CacheUsage {
    return { bytes: this.bytes, limitBytes: this.#bytesMax, hits: this.#hits, misses: this.#misses };
  }

  /** The size of changed pages above which they should be saved ahead of the next checkpoint. */
  get changedBytesMax(): number {
    return UNSAVED_BYTES_BESIDE + CHANGED_SHARE * this.#bytesMax;
  }

  /** As `NodeStore.isBusy`. No result may depend on it. */
  get isStoreBusy(): boolean {
    return this.#store.isBusy === true;
  }

  /** A brief view of a page's bytes, which are loaded into the cache if necessary. */
  bytesOf(page: Page): Uint8Array {
    if (page.bytes !== null) {
      // Only a second access protects a page, so pages that are read once are evicted first.
      page.isUsed = true;
      this.#hits += 1;
      return viewOf(page);
    }
    this.#misses += 1;
    const stored = this.#read(page.id, true);
    if (stored.length !== page.length) throw this.#damageError(page.id);
    page.isUnverified = this.#store.hasChecksums === true;
    if (!page.isUnverified) this.#verify(page, stored);
    this.memory.setCopy(page, stored);
    this.#addToCache(page);
    return viewOf(page);
  }

  /**
   * The bytes that a node's digest covers: a page's entries, or a branch's summaries of its children. They never
   * change. The node is not added to the cache.
   */
  peek(node: Node): Uint8Array {
    if (node instanceof Page && node.bytes !== null) return viewOf(node).slice();
    if (node instanceof Branch && node.cells !== null) return encodeBranch(node.cells, node.depth);
    const record = this.#read(node.id);
    const bytes = node instanceof Page ? record : encodedIn(record);
    if (this.#store.hasChecksums !== true) this.#verify(node, bytes);
    return bytes;
  }

  /** As {@link peek}, for a saved node that leaves this replica. Others would blame the replica for wrong bytes. */
  peekVerified(node: Node): Uint8Array {
    const bytes = this.peek(node);
    const isKnown = node instanceof Page && node.bytes !== null && !node.isUnverified;
    if (!isKnown && this.#store.hasChecksums === true) this.#verify(node, bytes);
    return bytes;
  }

  /**
   * Lets other pages have the memory of evicted pages, for which any page may move. To be called between commands,
   * when no brief view is left.
   */
  reuseEvicted(): void {
    this.#makeRoom();
    this.memory.reuse();
  }

  /** Gives the bytes of a captured page to the page that replaces it. Only an unsaved page is copied. */
  passOn(page: Page, next: Page): void {
    const bytes = this.bytesOf(page);
    if (page.id === 0) return this.memory.setCopy(next, bytes);
    this.#count(page, -1);
    this.memory.move(page, next);
    this.#noteDropped();
  }

  /** Evicts a node that a tree has replaced. Older checkpoints read it from the store. An unsaved node keeps its content. */
  drop(node: Node): void {
    if (node.id === 0 && node instanceof Page) this.memory.abandon(node);
    if (node.id === 0 || !isLoaded(node)) return;
    this.#evict(node);
    this.#noteDropped();
  }

  #noteDropped(): void {
    this.#droppedCount += 1;
    if (2 * this.#droppedCount < this.#evictable.length) return;
    this.#evictable = this.#evictable.filter(isLoaded);
    this.#droppedCount = 0;
  }

  /** Whether reading ahead is worth its cost at present. No result may depend on it. */
  get readsAhead(): boolean {
    return this.#store.isWaitingForDisk === true;
  }

  /** Hints that these nodes are needed next, so that the store can read the uncached ones in parallel. */
  prefetch(nodes: readonly Node[]): void {
    const cold = nodes.filter((node) => !isLoaded(node));
    if (cold.length > 0) this.#store.prefetch?.(cold.map(({ id }) => id));
  }

  /** A branch's cells, loaded into the cache if necessary. */
  cellsOf(branch: Branch): Node[] {
    branch.isUsed = true;
    if (branch.cells !== null) return branch.cells;
    const cells = this.peekCells(branch);
    branch.cells = cells;
    this.#addToCache(branch);
    return cells;
  }

  /** Like {@link cellsOf}, but does not add the branch to the cache, so no other node is evicted. */
  peekCells(branch: Branch): Node[] {
    if (branch.cells !== null) return branch.cells;
    const { encoded, cells } = this.#readAndDecode(branch.id, branch.depth);
    if (this.#store.hasChecksums !== true) this.#verify(branch, encoded);
    return cells;
  }

  /** Loads the root with this id. Throws {@link DamagedStateError}. */
  rootAt(id: number): Branch {
    const { encoded, cells } = this.#readAndDecode(id, 0);
    const root = new Branch(0, cells, null);
    root.digest = this.hash(encoded);
    root.id = id;
    measure(root, cells);
    this.#addToCache(root);
    return root;
  }

  /** As `NodeStore.hashPages`. */
  hashPages(pages: readonly Uint8Array[], done: (digests: readonly Digest[]) => void): void {
    if (this.#store.hashPages !== undefined) this.#store.hashPages(pages, done);
    else done(pages.map((bytes) => this.hash(bytes)));
  }

  /** Writes a page to the store. The page may be evicted afterwards. */
  save(page: Page, digest: Digest): void {
    page.digest = digest;
    this.memory.fit(page);
    this.#save(page, viewOf(page));
  }

  /** Computes a branch's digest and writes the branch to the store. Its children must be written already. */
  seal(branch: Branch): void {
    const cells = branch.cells as Node[];
    measure(branch, cells);
    const { encoded, record } = encodeRecord(cells, branch.depth);
    branch.digest = this.hash(encoded);
    branch.branchBytes = encoded.length;
    this.#save(branch, record);
  }

  /** Writes a node that was fetched from a peer to the store, without caching the node. */
  deposit(node: Node, record: Uint8Array): void {
    this.#write(node, record);
    if (node instanceof Branch) node.cells = null;
    this.#store.hurry?.();
  }

  #save(node: Node, record: Uint8Array): void {
    this.#write(node, record);
    this.#addToCache(node);
  }

  #write(node: Node, record: Uint8Array): void {
    invariant(node.id === 0, "a node is saved once");
    node.id = this.#nextId;
    this.#nextId += 1;
    this.#store.write(node.id, record, node instanceof Page ? node.former : 0);
  }

  #addToCache(node: Node): void {
    this.#count(node, 1);
    this.#makeRoom();
    // The new node is never evicted, whatever the limit is: the caller needs that node.
    this.#evictable.push(node);
  }

  #count(node: Node, sign: 1 | -1): void {
    if (node instanceof Page) this.#pageBytes += sign * spaceOf(node);
    else this.#heapBytes += sign * heapBytesOf(node);
  }

  #makeRoom(): void {
    while (this.bytes > this.#bytesMax && this.#evictable.length > 0) this.#sweep();
  }

  /** One step of the clock algorithm: evicts the node at the hand unless it was used since the last visit. */
  #sweep(): void {
    if (this.#evictionCursor >= this.#evictable.length) this.#evictionCursor = 0;
    const node = this.#evictable[this.#evictionCursor] as Node;
    if (node.isUsed) {
      node.isUsed = false;
      this.#evictionCursor += 1;
      return;
    }
    const last = this.#evictable.pop() as Node;
    if (last !== node) this.#evictable[this.#evictionCursor] = last;
    this.#evictionCursor += 1;
    this.#evict(node);
  }

  #evict(node: Node): void {
    this.#count(node, -1);
    if (node instanceof Page) this.memory.release(node);
    else node.cells = null;
  }

  #verify(node: Node, bytes: Uint8Array): void {
    if (this.hash(bytes) !== node.digest) throw this.#damageError(node.id);
  }

  #readAndDecode(id: number, depth: number): ReturnType<typeof decodeRecord> {
    const record = this.#read(id, true);
    try {
      return decodeRecord(record, depth);
    } catch (error) {
      throw this.#damageError(id, error);
    }
  }

  #read(id: number, isBrief = false): Uint8Array {
    let bytes: Uint8Array | undefined;
    try {
      bytes = this.#store.read(id, isBrief);
    } catch (error) {
      throw this.#damageError(id, error);
    }
    if (bytes === undefined) throw this.#damageError(id);
    return bytes;
  }

  #damageError(id: number, cause?: unknown): DamagedStateError {
    this.#damage ??= new DamagedStateError(
      `Node ${id} of the replicated state is damaged or missing on the disk. Move the replica's data folder aside, check the disk, and ` +
        "start the replica again: it gets the state from its peers.",
      { cause },
    );
    return this.#damage;
  }
}

/** Sets a branch's `length` and `pages` to the totals of its children. */
export function measure(branch: Branch, cells: readonly Node[]): void {
  branch.length = 0;
  branch.pages = 0;
  let last: Node | null = null;
  for (const node of cells) {
    if (node === last) continue;
    last = node;
    branch.length += node.length;
    branch.pages += node.pages;
  }
}

function heapBytesOf(branch: Branch): number {
  if (branch.cells === null) return 0;
  return BRANCH_OVERHEAD + branch.branchBytes + CHILD_OVERHEAD * Math.min(branch.pages, CELLS);
}
