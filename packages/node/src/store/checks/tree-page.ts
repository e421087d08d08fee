/** The page types in an LMDB page header. */
export const PageKind = { Branch: 1, Leaf: 2, Overflow: 4 } as const;
/** Size in bytes of the page header, which precedes a page's nodes or an overflow value. */
export const HEADER_BYTES = 24;
/** Flag of a node whose value is on overflow pages. */
export const BIG_DATA = 1;

const TRANSACTION_OFFSET = 8;
const FLAGS_OFFSET = 18;
/** The header field that says where the page's free space begins, after the offsets of the entries. */
const LOWER_OFFSET = 20;
/** The header field that says where the page's free space ends and the entries begin. */
const UPPER_OFFSET = 22;
const OVERFLOW_PAGES_OFFSET = 20;
const NODE_HEADER_BYTES = 8;
/** Size of a reference to an overflow value: first page, transaction and page count. */
const BIG_DATA_BYTES = 24;

/** The header of a page. */
export interface PageHead {
  readonly number: bigint;
  /** The transaction that wrote the page. */
  readonly transaction: bigint;
  readonly kind: number;
  /** Number of pages of the value; meaningful only on the first overflow page. */
  readonly overflowPages: number;
}

/** An entry of a page. */
export interface Node {
  readonly key: Buffer;
  readonly flags: number;
  /** In a branch, the number of the child page; in a leaf, the length of the value. */
  readonly target: number;
  readonly value: Buffer;
  /** Offset of the entry, counted from the end of the page header; `bytes` is the entry's size. */
  readonly offset: number;
  readonly bytes: number;
}

/** Parses the header of a page. */
export function pageHead(page: Buffer): PageHead {
  return {
    number: page.readBigUInt64LE(0),
    transaction: page.readBigUInt64LE(TRANSACTION_OFFSET),
    kind: page.readUInt16LE(FLAGS_OFFSET),
    overflowPages: page.readUInt32LE(OVERFLOW_PAGES_OFFSET),
  };
}

/** The entries of a page; null if they do not lie within it. */
export function nodesOf(page: Buffer, isLeaf: boolean): Node[] | null {
  const lower = page.readUInt16LE(LOWER_OFFSET);
  const upper = page.readUInt16LE(UPPER_OFFSET);
  const room = page.length - HEADER_BYTES;
  if (lower % 2 !== 0 || lower > upper || upper > room || lower === 0) return null;
  const nodes: Node[] = [];
  for (let at = 0; at < lower; at += 2) {
    const offset = page.readUInt16LE(HEADER_BYTES + at);
    if (offset < upper || offset + NODE_HEADER_BYTES > room) return null;
    const node = nodeAt(page.subarray(HEADER_BYTES + offset), offset, isLeaf);
    if (node === null) return null;
    nodes.push(node);
  }
  return nodes;
}

/** Whether the entries fill the page to its end without gaps. LMDB moves entries by their stated lengths. */
export function checkNodes(page: Buffer, nodes: readonly Node[]): boolean {
  let end = page.readUInt16LE(UPPER_OFFSET);
  for (const { offset, bytes } of [...nodes].sort((a, b) => a.offset - b.offset)) {
    if (offset !== end) return false;
    end += bytes + (bytes % 2);
  }
  return end === page.length - HEADER_BYTES;
}

/** Converts a key so that bytewise order equals LMDB's order: little-endian integer keys are reversed. */
export function inSortingOrder(key: Buffer, isNumber: boolean): Buffer {
  return isNumber ? Buffer.from(key).reverse() : key;
}

function nodeAt(bytes: Buffer, offset: number, isLeaf: boolean): Node | null {
  const low = bytes.readUInt32LE(0);
  const flags = bytes.readUInt16LE(4);
  const end = NODE_HEADER_BYTES + bytes.readUInt16LE(6);
  const key = bytes.subarray(NODE_HEADER_BYTES, end);
  if (!isLeaf) {
    if (end > bytes.length) return null;
    return { key, flags, target: low + flags * 2 ** 32, value: Buffer.alloc(0), offset, bytes: end };
  }
  const isBig = (flags & BIG_DATA) !== 0;
  const valueEnd = end + (isBig ? BIG_DATA_BYTES : low);
  if ((flags & ~BIG_DATA) !== 0 || valueEnd > bytes.length) return null;
  return { key, flags, target: low, value: bytes.subarray(end, valueEnd), offset, bytes: valueEnd };
}
