import { closeSync, existsSync, fstatSync, ftruncateSync, openSync, readSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { rewriteDurably, syncNow } from "@destiny/system/files/writing";
import { PageUsage } from "../checks/page-usage.ts";
import { TreeCheck, type TreeHeader } from "../checks/tree-check.ts";
import { pageHead } from "../checks/tree-page.ts";

/**
 * LMDB's file starts with two copies of its header; commits alternate between them. Offsets of lmdb 3.5's
 * layout.
 */
const MAGIC = 0xbeef_c0de;
const LMDB_FORMAT_VERSION = 2;
const MAGIC_OFFSET = 24;
const VERSION_OFFSET = 28;
const ADDRESS_OFFSET = 32;
const META_PAGE_KIND = 8;
const PAGE_BYTES_OFFSET = 48;
/** Header offsets of the descriptors of LMDB's two trees: the free list and the records. */
const TREE_OFFSETS = { free: 48, main: 96 } as const;
const TREE_FLAGS_OFFSET = 4;
const TREE_DEPTH_OFFSET = 6;
const TREE_COUNTS_OFFSET = 8;
const TREE_ROOT_OFFSET = 40;
const ROOT_PAGE_OFFSET = 136;
const LAST_PAGE_OFFSET = 144;
const TRANSACTION_OFFSET = 152;
const HEADER_BYTES = 168;
/** The offset, in every page, of the number of the transaction that wrote the page. */
const PAGE_TRANSACTION_OFFSET = 8;
const NO_PAGE = 0xffff_ffff_ffff_ffffn;
const PAGE_BYTES_MIN = 256;
const PAGE_BYTES_MAX = 65_536;

/** The file grows in steps of this size: see {@link DataFile.reserve}. */
const GROWTH_BYTES = 2 * 1024 * 1024;
/** Pages that a commit may add beside its values: the branches of the tree and the list of free pages. */
const COMMIT_OVERHEAD_PAGES = 256;

interface Header {
  readonly pageBytes: number;
  readonly rootPage: bigint;
  readonly lastPage: number;
  readonly transaction: bigint;
  /** The flags of both trees, joined for comparison. They never change. */
  readonly flags: string;
  readonly trees: readonly TreeHeader[];
}

/**
 * Checks LMDB's file before it is mapped into memory, and keeps it long enough. The checks are needed
 * because reading a truncated mapped file kills the process, and because LMDB silently falls back to the
 * previous commit when its newest header is damaged.
 *
 * LMDB itself may leave a file shorter than its header says. {@link DataFile.reserve} keeps the file longer,
 * so a short file is always a truncated one.
 */
export class DataFile {
  readonly #path: string;
  readonly #fd: number;
  readonly #pageBytes: number;
  #bytes: number;
  /** No page beyond this one can be in use. */
  #lastPageBound: number;
  /** Pages reserved for commits that have not ended. LMDB's headers do not count them yet. */
  #reservedPages = 0;

  /** Opens the file of a store that is open. */
  constructor(path: string) {
    this.#path = path;
    this.#fd = openSync(path, "r+");
    this.#bytes = fstatSync(this.#fd).size;
    const header = newestHeader(this.#fd, path);
    this.#pageBytes = header.pageBytes;
    this.#lastPageBound = header.lastPage;
  }

  /**
   * Checks the structure of a store's file. Returns false if the file does not exist.
   * @throws ConfigurationError when the file is damaged
   */
  static check(path: string): boolean {
    if (!existsSync(path)) return false;
    const fd = openSync(path, "r");
    try {
      const bytes = fstatSync(fd).size;
      if (bytes === 0) throw damaged(path, "it is empty");
      const newest = newestHeader(fd, path);
      const needed = (newest.lastPage + 1) * newest.pageBytes;
      if (bytes < needed)
        throw damaged(path, `it was cut short: ${bytes} of at least ${needed} bytes are left`);
      checkRoots(fd, path, newest.pageBytes);
      checkTrees(fd, path, newest);
    } finally {
      closeSync(fd);
    }
    return true;
  }

  /**
   * Makes the headers of a checked file durable. The last process may have ended while it wrote one, or
   * failed to write it.
   */
  static confirm(path: string): void {
    const fd = openSync(path, "r+");
    try {
      rewriteDurably(fd, 0, 2 * newestHeader(fd, path).pageBytes);
    } finally {
      closeSync(fd);
    }
  }

  /**
   * Sets the length of a closed file, written without {@link reserve}, to the length that its header states.
   */
  static fit(path: string): void {
    const fd = openSync(path, "r+");
    try {
      const { lastPage, pageBytes } = newestHeader(fd, path);
      ftruncateSync(fd, (lastPage + 1) * pageBytes);
      syncNow(fd, "all");
    } finally {
      closeSync(fd);
    }
  }

  /** Size of the file, in bytes; the disk space in use can be less. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Runs a commit of `values` values and `valueBytes` bytes, once the file is long enough for this commit and
   * all other pending commits. The new space is sparse.
   */
  async reserve(values: number, valueBytes: number, commit: () => Promise<void>): Promise<void> {
    const pages = Math.ceil(valueBytes / this.#pageBytes) + 2 * values + COMMIT_OVERHEAD_PAGES;
    if ((this.#lastPageBound + pages) * this.#pageBytes >= this.#bytes) {
      this.#lastPageBound = this.#lastCommittedPage() + this.#reservedPages;
    }
    this.#lastPageBound += pages;
    this.#reservedPages += pages;
    try {
      const needed = (this.#lastPageBound + 1) * this.#pageBytes;
      if (needed > this.#bytes) {
        const end = Math.ceil(needed / GROWTH_BYTES) * GROWTH_BYTES;
        ftruncateSync(this.#fd, end);
        this.#bytes = end;
      }
      await commit();
    } finally {
      this.#reservedPages -= pages;
    }
  }

  close(): void {
    closeSync(this.#fd);
  }

  /**
   * The highest page number that one of LMDB's two headers names. The headers are not compared with each
   * other: commits under way may replace both between the two reads.
   */
  #lastCommittedPage(): number {
    return Math.max(...[0, this.#pageBytes].map((at) => readHeader(this.#fd, at, this.#path).lastPage));
  }
}

function newestHeader(fd: number, path: string): Header {
  const first = readHeader(fd, 0, path);
  const second = readHeader(fd, first.pageBytes, path);
  const newest = first.transaction > second.transaction ? first : second;
  const oldest = newest === first ? second : first;
  const alike = first.pageBytes === second.pageBytes && first.flags === second.flags;
  if (newest.transaction - oldest.transaction > 1n || !alike) {
    throw damaged(path, "its two headers do not follow from each other");
  }
  return newest;
}

/**
 * Checks that each header and its root page name the same transaction. Every commit of the store rewrites the
 * root, so a mismatch means that the header or the root is damaged.
 */
function checkRoots(fd: number, path: string, pageBytes: number): void {
  for (const offset of [0, pageBytes]) {
    const { rootPage, lastPage, transaction } = readHeader(fd, offset, path);
    if (rootPage === NO_PAGE) continue;
    const page = Buffer.alloc(2 * PAGE_TRANSACTION_OFFSET);
    const exists =
      rootPage <= lastPage && readSync(fd, page, 0, page.length, rootPage * BigInt(pageBytes)) > 0;
    const same = exists && page.readBigUInt64LE(0) === rootPage;
    if (!same || page.readBigUInt64LE(PAGE_TRANSACTION_OFFSET) !== transaction) {
      throw damaged(path, "a header and the root that it names do not belong together");
    }
  }
}

function readHeader(fd: number, offset: number, path: string): Header {
  const bytes = Buffer.alloc(HEADER_BYTES);
  if (readSync(fd, bytes, 0, HEADER_BYTES, offset) !== HEADER_BYTES)
    throw damaged(path, "its header is cut short");
  const pageBytes = bytes.readUInt32LE(PAGE_BYTES_OFFSET);
  const plausible = pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX;
  if (!isHeader(bytes, offset) || !plausible) throw damaged(path, "it has no valid header");
  return {
    pageBytes,
    rootPage: bytes.readBigUInt64LE(ROOT_PAGE_OFFSET),
    lastPage: Number(bytes.readBigUInt64LE(LAST_PAGE_OFFSET)),
    transaction: bytes.readBigUInt64LE(TRANSACTION_OFFSET),
    flags: Object.values(TREE_OFFSETS)
      .map((at) => bytes.readUInt16LE(at + TREE_FLAGS_OFFSET))
      .join(),
    trees: [
      parseTreeHeader(bytes, TREE_OFFSETS.free, true),
      parseTreeHeader(bytes, TREE_OFFSETS.main, false),
    ],
  };
}

/** Validates the fixed fields of a header. LMDB's binding crashes on opening if some of them are wrong. */
function isHeader(bytes: Buffer, offset: number): boolean {
  const { number, kind } = pageHead(bytes);
  const isMeta = number === (offset === 0 ? 0n : 1n) && kind === META_PAGE_KIND;
  const isKnown =
    bytes.readUInt32LE(MAGIC_OFFSET) === MAGIC && bytes.readUInt32LE(VERSION_OFFSET) === LMDB_FORMAT_VERSION;
  // The store never maps its file at a fixed address, so that field must be zero.
  return isMeta && isKnown && bytes.readBigUInt64LE(ADDRESS_OFFSET) === 0n;
}

function parseTreeHeader(bytes: Buffer, offset: number, isFreeList: boolean): TreeHeader {
  const root = bytes.readBigUInt64LE(offset + TREE_ROOT_OFFSET);
  const [branchPages = 0, leafPages = 0, overflowPages = 0, entries = 0] = [0, 8, 16, 24].map((at) =>
    Number(bytes.readBigUInt64LE(offset + TREE_COUNTS_OFFSET + at)),
  );
  return {
    rootPage: root === NO_PAGE ? null : Number(root),
    depth: bytes.readUInt16LE(offset + TREE_DEPTH_OFFSET),
    branchPages,
    leafPages,
    overflowPages,
    entries,
    isFreeList,
  };
}

function checkTrees(fd: number, path: string, header: Header): void {
  const refuse = (what: string): never => {
    throw damaged(path, what);
  };
  const usage = new PageUsage(header.lastPage);
  for (const tree of header.trees) TreeCheck.run({ ...header, fd, usage, refuse }, tree);
}

/** The error for any damage to a store's file, with advice for the operator. */
export function damaged(path: string, what: string): ConfigurationError {
  return new ConfigurationError(
    `The store's file ${path} is damaged: ${what}. Do not start this replica from it: what it promised ` +
      "to others may be lost. Move the directory aside, check the disk, and let the replica rejoin from " +
      "its peers.",
  );
}
