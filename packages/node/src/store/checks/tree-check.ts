import { readSync } from "node:fs";
import { freeSpans, type PageUsage } from "./page-usage.ts";
import {
  BIG_DATA,
  checkNodes,
  HEADER_BYTES,
  inSortingOrder,
  type Node,
  nodesOf,
  type PageHead,
  PageKind,
  pageHead,
} from "./tree-page.ts";

const DEPTH_MAX = 32;

/** What LMDB's header says of one of its trees. */
export interface TreeHeader {
  /** Null if the tree is empty. */
  readonly rootPage: number | null;
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** Whether this tree is the free list, keyed by transaction number, rather than the tree of records. */
  readonly isFreeList: boolean;
}

/** The file that a tree lies in. */
export interface TreeFile {
  readonly fd: number;
  readonly pageBytes: number;
  /** The newest committed transaction. */
  readonly transaction: bigint;
  /** Shared by all trees of the file. */
  readonly usage: PageUsage;
  /** Throws an error that describes the damage to the operator. */
  readonly refuse: (what: string) => never;
}

/**
 * Limits that a page inherits from its ancestors: its keys lie in [from, to), where null means unbounded, and
 * it was written no later than `transaction`.
 */
interface Bounds {
  readonly from: Buffer | null;
  readonly to: Buffer | null;
  readonly transaction: bigint;
}

/**
 * Validates one of LMDB's trees by reading the file directly. LMDB trusts its pages, so a corrupt number can
 * make LMDB read beyond the file (which kills the process), miss records, return stale records, or overwrite
 * pages that are in use.
 */
export class TreeCheck {
  readonly #file: TreeFile;
  readonly #header: TreeHeader;
  #branchPages = 0;
  #leafPages = 0;
  #overflowPages = 0;
  #entries = 0;

  private constructor(file: TreeFile, header: TreeHeader) {
    this.#file = file;
    this.#header = header;
  }

  /** Calls `refuse` unless the tree matches its header and shares no page with another structure. */
  static run(file: TreeFile, header: TreeHeader): void {
    const check = new TreeCheck(file, header);
    const bounds = { from: null, to: null, transaction: file.transaction };
    if (header.rootPage !== null) check.#walk(header.rootPage, 1, bounds);
    check.#compareCountsWithHeader();
  }

  #compareCountsWithHeader(): void {
    const { branchPages, leafPages, overflowPages, entries } = this.#header;
    const found = [this.#branchPages, this.#leafPages, this.#overflowPages, this.#entries];
    const said = [branchPages, leafPages, overflowPages, entries];
    if (found.join() !== said.join())
      this.#file.refuse(
        `its tree has ${found} branch pages, leaf pages, overflow pages and entries, and should have ${said}`,
      );
  }

  #walk(number: number, depth: number, bounds: Bounds): void {
    if (depth > DEPTH_MAX) this.#refusePage(number);
    this.#markUsed(number, 1);
    const page = this.#read(number, this.#file.pageBytes);
    const isLeaf = depth === this.#header.depth;
    const { transaction } = this.#checkPageHead(page, number, {
      kind: isLeaf ? PageKind.Leaf : PageKind.Branch,
      youngest: bounds.transaction,
    });
    const nodes = nodesOf(page, isLeaf);
    if (nodes === null || !checkNodes(page, nodes)) return this.#refusePage(number);
    // The first key of a branch page is skipped, as LMDB ignores it too.
    this.#checkOrder(number, isLeaf ? nodes : nodes.slice(1), bounds);
    if (isLeaf) this.#readLeaf(number, nodes, transaction);
    else this.#descend(nodes, depth, { ...bounds, transaction });
  }

  #readLeaf(number: number, nodes: readonly Node[], youngest: bigint): void {
    this.#leafPages += 1;
    this.#entries += nodes.length;
    for (const node of nodes) {
      const isBig = (node.flags & BIG_DATA) !== 0;
      const first = isBig ? this.#checkBigData(number, node, youngest) : null;
      if (!this.#header.isFreeList) continue;
      this.#checkFreed(number, node);
      this.#markFree(number, first === null ? node.value : this.#bytesAt(first, node.target));
    }
  }

  #descend(nodes: readonly Node[], depth: number, bounds: Bounds): void {
    this.#branchPages += 1;
    for (const [at, { key, target }] of nodes.entries()) {
      const from = at === 0 ? bounds.from : key;
      this.#walk(target, depth + 1, { ...bounds, from, to: nodes[at + 1]?.key ?? bounds.to });
    }
  }

  /** Checks that the key of a free-list record is the number of a transaction that has already committed. */
  #checkFreed(number: number, { key }: Node): void {
    const freedBy = key.length === 8 ? key.readBigUInt64LE(0) : 0n;
    // Transactions count from 1. With a key of 0, every write of LMDB fails.
    if (freedBy === 0n || freedBy > this.#file.transaction) this.#refusePage(number);
  }

  #markFree(number: number, record: Buffer): void {
    for (const span of freeSpans(record)) {
      if (span === null) return this.#refusePage(number);
      this.#markUsed(span.first, span.count);
    }
  }

  #checkOrder(number: number, nodes: readonly Node[], bounds: Bounds): void {
    const { isFreeList } = this.#header;
    const sorting = (key: Buffer | null): Buffer | null =>
      key === null ? null : inSortingOrder(key, isFreeList);
    const to = sorting(bounds.to);
    let last = sorting(bounds.from);
    for (const [at, node] of nodes.entries()) {
      const key = inSortingOrder(node.key, isFreeList);
      const order = last === null ? -1 : Buffer.compare(last, key);
      if (order > 0 || (order === 0 && at > 0)) this.#refusePage(number);
      last = key;
    }
    if (last !== null && to !== null && Buffer.compare(last, to) >= 0) this.#refusePage(number);
  }

  /**
   * Checks a value on overflow pages and returns its first page. The value may have more pages than it needs,
   * because LMDB reuses the pages of a longer value replaced in the same transaction. The first page must
   * name the same transaction and page count as the reference.
   */
  #checkBigData(number: number, { target, value }: Node, youngest: bigint): number {
    const first = Number(value.readBigUInt64LE(0));
    const written = value.readBigUInt64LE(8);
    const pages = Number(value.readBigUInt64LE(16));
    const needed = Math.floor((HEADER_BYTES - 1 + target) / this.#file.pageBytes) + 1;
    if (pages < needed || written > youngest) this.#refusePage(number);
    this.#markUsed(first, pages);
    const head = this.#checkPageHead(this.#read(first, HEADER_BYTES), first, {
      kind: PageKind.Overflow,
      youngest,
    });
    if (head.overflowPages !== pages || head.transaction !== written) this.#refusePage(first);
    this.#overflowPages += pages;
    return first;
  }

  #checkPageHead(page: Buffer, number: number, expected: { kind: number; youngest: bigint }): PageHead {
    const head = pageHead(page);
    const { kind, youngest } = expected;
    const isSame = head.number === BigInt(number) && head.kind === kind;
    // LMDB would treat a page with a future transaction number as that transaction's own, and modify it in
    // place.
    if (!isSame || head.transaction > youngest) this.#refusePage(number);
    return head;
  }

  #markUsed(first: number, count: number): void {
    if (!this.#file.usage.take(first, count)) {
      this.#file.refuse(`page ${first} is outside the file, or is used twice`);
    }
  }

  #read(number: number, bytes: number): Buffer {
    const page = Buffer.alloc(bytes);
    const { fd, pageBytes } = this.#file;
    if (readSync(fd, page, 0, bytes, number * pageBytes) !== bytes) this.#refusePage(number);
    return page;
  }

  /** Reads the value that starts on overflow page `first`, after the page header. */
  #bytesAt(first: number, bytes: number): Buffer {
    return this.#read(first, HEADER_BYTES + bytes).subarray(HEADER_BYTES);
  }

  #refusePage(number: number): never {
    return this.#file.refuse(`page ${number} is not what was written`);
  }
}
