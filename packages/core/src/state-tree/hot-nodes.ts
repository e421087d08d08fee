import { invariant } from "../kernel/invariant.ts";
import type { Hash } from "../wire/value.ts";
import { Branch, decodeRecord, encodeBranch, encodedIn, encodeRecord, type Node, Page } from "./node.ts";
import type { NodeStore } from "./node-store.ts";

/** Bytes of nodes that memory holds although the disk has them: 96 MiB. */
const HOT_BYTES_MAX = 100_663_296;
/** What the runtime needs for a node, beside a page's bytes: for the page, and for a branch with its children. */
const PAGE_OVERHEAD = 300;
const BRANCH_OVERHEAD = 3_000;

/** The disk does not give back what was written to it. */
export class DamagedStateError extends Error {
  override readonly name = "DamagedStateError";
}

/**
 * The nodes of all trees of one replica, where only those that are in use take up memory: the others are on the disk, and are read when
 * they are needed. Whatever comes back is compared with its digest.
 */
export class HotNodes {
  readonly hash: Hash;
  readonly #store: NodeStore;
  readonly #bytesMax: number;
  #next: number;
  /** Nodes that memory holds and the disk has too. */
  readonly #ring: Node[] = [];
  #hand = 0;
  #bytes = 0;
  #damage: DamagedStateError | null = null;

  constructor(hash: Hash, store: NodeStore, bytesMax: number = HOT_BYTES_MAX) {
    this.hash = hash;
    this.#store = store;
    this.#bytesMax = bytesMax;
    this.#next = store.end;
  }

  /** No node has a number from here on. */
  get end(): number {
    return this.#next;
  }

  /** Throws what was thrown before, if anything was: a service may have caught it, and what it did then counts for nothing. */
  check(): void {
    if (this.#damage !== null) throw this.#damage;
  }

  /** Bytes that memory holds although the disk has them. */
  get bytes(): number {
    return this.#bytes;
  }

  /** A page's entries. They stay what they are, but do not stay in memory for ever: keep them no longer than a moment. */
  bytesOf(page: Page): Uint8Array {
    page.isUsed = true;
    if (page.bytes !== null) return page.bytes;
    const bytes = this.peek(page);
    page.bytes = bytes;
    this.#hold(page);
    return bytes;
  }

  /** What a node's digest is over, for somebody who needs it just once: a page's entries, or what a branch says of its children. */
  peek(node: Node): Uint8Array {
    if (node instanceof Page && node.bytes !== null) return node.bytes;
    if (node instanceof Branch && node.cells !== null) return encodeBranch(node.cells, node.depth);
    const record = this.#read(node.id);
    const bytes = node instanceof Page ? record : encodedIn(record);
    if (this.hash(bytes) !== node.digest) throw this.#damaged(node.id);
    return bytes;
  }

  /** These are needed next: the disk may read those side by side that memory does not hold. */
  prefetch(nodes: readonly Node[]): void {
    const cold = nodes.filter((node) => (node instanceof Page ? node.bytes : node.cells) === null);
    this.#store.prefetch?.(cold.map(({ id }) => id));
  }

  /** What is in the places of a branch. */
  cellsOf(branch: Branch): Node[] {
    branch.isUsed = true;
    if (branch.cells !== null) return branch.cells;
    const cells = this.peekCells(branch);
    branch.cells = cells;
    this.#hold(branch);
    return cells;
  }

  /** The same for somebody who needs them just once: nothing that is in use has to leave memory for them. */
  peekCells(branch: Branch): Node[] {
    if (branch.cells !== null) return branch.cells;
    const { encoded, cells } = this.#open(branch.id, branch.depth);
    if (this.hash(encoded) !== branch.digest) throw this.#damaged(branch.id);
    return cells;
  }

  /** The root that has this number. Throws {@link DamagedStateError}. */
  rootAt(id: number): Branch {
    const { encoded, cells } = this.#open(id, 0);
    const root = new Branch(0, cells, null);
    root.digest = this.hash(encoded);
    root.id = id;
    measure(root, cells);
    this.#hold(root);
    return root;
  }

  /** Puts a page that has its digest onto the disk. Memory may let it go from then on. */
  save(page: Page): void {
    this.#save(page, page.bytes as Uint8Array);
  }

  /** Gives a branch its digest and puts it onto the disk, after all that is below it. */
  seal(branch: Branch): void {
    const cells = branch.cells as Node[];
    measure(branch, cells);
    const { encoded, record } = encodeRecord(cells, branch.depth);
    branch.digest = this.hash(encoded);
    this.#save(branch, record);
  }

  /** Puts a node that was fetched onto the disk, and does not hold it. */
  deposit(node: Node, record: Uint8Array): void {
    this.#write(node, record);
    if (node instanceof Branch) node.cells = null;
    this.#store.hurry?.();
  }

  #save(node: Node, record: Uint8Array): void {
    this.#write(node, record);
    this.#hold(node);
  }

  #write(node: Node, record: Uint8Array): void {
    invariant(node.id === 0, "a node is saved once");
    node.id = this.#next;
    this.#next += 1;
    this.#store.write(node.id, record, node instanceof Page ? node.former : 0);
  }

  #hold(node: Node): void {
    this.#ring.push(node);
    this.#bytes += weigh(node);
    // The one that has just come is needed, whatever the limit is.
    while (this.#bytes > this.#bytesMax && this.#ring.length > 1) this.#sweep();
  }

  /** Looks at one node: lets it go unless it was used since the last look. */
  #sweep(): void {
    if (this.#hand >= this.#ring.length - 1) this.#hand = 0;
    const node = this.#ring[this.#hand] as Node;
    if (node.isUsed) {
      node.isUsed = false;
      this.#hand += 1;
      return;
    }
    const last = this.#ring.pop() as Node;
    if (last !== node) this.#ring[this.#hand] = last;
    this.#bytes -= weigh(node);
    if (node instanceof Page) node.bytes = null;
    else node.cells = null;
  }

  #open(id: number, depth: number): ReturnType<typeof decodeRecord> {
    const record = this.#read(id);
    try {
      return decodeRecord(record, depth);
    } catch (error) {
      throw this.#damaged(id, error);
    }
  }

  #read(id: number): Uint8Array {
    let bytes: Uint8Array | undefined;
    try {
      bytes = this.#store.read(id);
    } catch (error) {
      throw this.#damaged(id, error);
    }
    if (bytes === undefined) throw this.#damaged(id);
    return bytes;
  }

  #damaged(id: number, cause?: unknown): DamagedStateError {
    this.#damage ??= new DamagedStateError(
      `Node ${id} of the replicated state is damaged or missing on the disk. Move the replica's data folder aside, check the disk, and ` +
        "start the replica again: it gets the state from its peers.",
      { cause },
    );
    return this.#damage;
  }
}

/** Sums up what is below a branch. */
export function measure(branch: Branch, cells: readonly Node[]): void {
  branch.length = 0;
  branch.pages = 0;
  let last: Node | null = null;
  for (const node of cells) {
    if (node === last) continue;
    last = node;
    branch.length += node.length;
    branch.pages += node instanceof Page ? 1 : node.pages;
  }
}

function weigh(node: Node): number {
  return node instanceof Page ? node.length + PAGE_OVERHEAD : BRANCH_OVERHEAD;
}
