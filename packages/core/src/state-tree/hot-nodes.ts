import type { Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { Hash } from "../wire/value.ts";
import { type Branch, type Child, measure, type Node, Page } from "./node.ts";
import { childrenInRecord, encodedIn, recordOf, rootFor, splitRecord } from "./node-formats.ts";
import type { NodeStore } from "./node-store.ts";
import { HELD_PER_USED, PageMemory, spaceOf, viewOf } from "./page-memory.ts";

/** Capacity of the cache of nodes that are also on disk, on a small machine and without a driver: 96 MiB. */
export const HOT_BYTES_MAX = 100_663_296;
/** Unsaved pages take up to 64 MiB beside the cache, and beyond that the room of cached nodes. */
const UNSAVED_BYTES_BESIDE = 67_108_864;
/**
 * The fraction of the cache that changed pages may take. They serve reads like cached pages, and each further change of
 * such a page spares a write.
 */
const CHANGED_FRACTION = 1 / 2;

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
  readonly memory: PageMemory = new PageMemory((slab) => this.#store.discardMemory?.(slab));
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
    return UNSAVED_BYTES_BESIDE + CHANGED_FRACTION * this.#bytesMax;
  }

  /** As `NodeStore.isBusy`. No result may depend on it. */
  get isStoreBusy(): boolean {
    return this.#store.isBusy === true;
  }

  /** A brief view of a page's bytes, which are loaded into the cache if necessary. */
  bytesOf(page: Page): Uint8Array {
    this.loadPage(page);
    return viewOf(page);
  }

  /** Makes sure that a page is in memory. It stays there until another node is loaded. */
  loadPage(page: Page): void {
    if (page.bytes === null) return this.#readPage(page);
    // Only a second access protects a page, so pages that are read once are evicted first.
    page.isUsed = true;
    this.#hits += 1;
  }

  #readPage(page: Page): void {
    this.#misses += 1;
    const stored = this.#read(page.id, true);
    if (stored.length !== page.length) throw this.#damageError(page.id);
    page.isUnverified = this.#store.hasChecksums === true;
    if (!page.isUnverified) this.#verify(page, stored);
    this.memory.setCopy(page, stored);
    this.#addToCache(page);
  }

  /**
   * The bytes that a node's digest covers: a page's entries, or a branch's summaries of its children. They never
   * change. The node is not added to the cache.
   */
  peek(node: Node): Uint8Array {
    if (node.isLoaded) return (node instanceof Page ? viewOf(node) : node.encode()).slice();
    const record = this.#read(node.id);
    const bytes = node instanceof Page ? record : this.#decoded(node.id, () => encodedIn(record));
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
    this.loadPage(page);
    if (page.id === 0) return this.memory.setCopy(next, viewOf(page));
    this.#count(page, -1);
    this.memory.move(page, next);
    this.#noteDropped();
  }

  /** Evicts a node that a tree has replaced. Older checkpoints read it from the store. An unsaved node keeps its content. */
  drop(node: Node): void {
    const page = pageOf(node);
    if (node.id === 0 && page !== null) this.memory.abandon(page);
    if (node.id === 0 || !node.isLoaded) return;
    this.#evict(node);
    this.#noteDropped();
  }

  #noteDropped(): void {
    this.#droppedCount += 1;
    if (2 * this.#droppedCount < this.#evictable.length) return;
    this.#evictable = this.#evictable.filter((node) => node.isLoaded);
    this.#droppedCount = 0;
  }

  /** Whether reading ahead is worth its cost at present. No result may depend on it. */
  get readsAhead(): boolean {
    return this.#store.isWaitingForDisk === true;
  }

  /** Hints that these nodes are needed next, so that the store can read the uncached ones in parallel. */
  prefetch(nodes: readonly Node[]): void {
    const cold = nodes.filter((node) => !node.isLoaded);
    if (cold.length > 0) this.#store.prefetch?.(cold.map(({ id }) => id));
  }

  /** As {@link loadPage}. */
  loadBranch(branch: Branch): void {
    branch.isUsed = true;
    if (!branch.isLoaded) this.#fill(branch, this.#read(branch.id, true));
  }

  /** As `Branch.children`. Does not add the branch to the cache, so no other node is evicted. */
  peekChildren(branch: Branch, bound?: string): Child[] {
    if (branch.isLoaded) return branch.children(bound);
    const record = this.#read(branch.id, true);
    const children = this.#decoded(branch.id, () => childrenInRecord(branch, record, bound));
    if (this.#store.hasChecksums !== true) this.#verify(branch, encodedIn(record));
    return children;
  }

  /** Loads the root with this id. Throws {@link DamagedStateError}. */
  rootAt(id: number): Branch {
    const record = this.#read(id, true);
    const root = rootFor(record);
    const children = this.#decoded(id, () => childrenInRecord(root, record)).map(({ node }) => node);
    root.digest = this.hash(encodedIn(record));
    root.id = id;
    measure(root, children);
    this.#fill(root, record);
    return root;
  }

  #fill(branch: Branch, record: Uint8Array): void {
    const { encoded, ids } = this.#decoded(branch.id, () => splitRecord(record));
    if (this.#store.hasChecksums !== true) this.#verify(branch, encoded);
    this.#decoded(branch.id, () => branch.load(encoded, ids));
    if (branch.table !== null) this.memory.setCopy(branch.table, encoded);
    this.#addToCache(branch);
  }

  /** As `NodeStore.hashPages`. */
  hashPages(pages: readonly Uint8Array[], done: (digests: readonly Digest[]) => void): void {
    if (this.#store.hashPages !== undefined) this.#store.hashPages(pages, done);
    else done(pages.map((bytes) => this.hash(bytes)));
  }

  /** Writes a page to the store. The page may be evicted afterwards. */
  save(page: Page, digest: Digest): void {
    page.digest = digest;
    page.summarize();
    this.memory.fit(page);
    this.#save(page, viewOf(page));
  }

  /** Computes a branch's digest and writes the branch to the store. Its children must be written already. */
  hashBranch(branch: Branch): void {
    const ids = branch.summarize(this.memory);
    if (branch.table !== null) this.memory.fit(branch.table);
    const encoded = branch.encode();
    branch.digest = this.hash(encoded);
    this.#save(branch, recordOf(encoded, ids));
  }

  /** Writes a node that was fetched from a peer to the store, without caching the node. */
  deposit(node: Node, record: Uint8Array): void {
    this.#write(node, record);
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
    this.#store.write(node.id, record);
  }

  #addToCache(node: Node): void {
    this.#count(node, 1);
    this.#makeRoom();
    // The new node is never evicted, whatever the limit is: the caller needs that node.
    this.#evictable.push(node);
  }

  #count(node: Node, sign: 1 | -1): void {
    const page = pageOf(node);
    if (page !== null) this.#pageBytes += sign * spaceOf(page);
    if (!(node instanceof Page) && node.isLoaded) this.#heapBytes += sign * node.heapBytes;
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
    const page = pageOf(node);
    if (page !== null) this.memory.release(page);
    if (!(node instanceof Page)) node.unload();
  }

  #verify(node: Node, bytes: Uint8Array): void {
    if (this.hash(bytes) !== node.digest) throw this.#damageError(node.id);
  }

  #decoded<T>(id: number, decode: () => T): T {
    try {
      return decode();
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

/** What a node has in the `PageMemory`. */
function pageOf(node: Node): Page | null {
  return node instanceof Page ? node : node.table;
}
