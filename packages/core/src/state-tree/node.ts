import type { Digest } from "../kernel/ids.ts";
import { invariant, present } from "../kernel/invariant.ts";
import { Leaf } from "../wire/merkle.ts";
import { DecodeError, Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";

/** Bits of a path that one branch tells apart. */
export const BRANCH_BITS = 4;
/** Places in a branch. */
export const CELLS: number = 2 ** BRANCH_BITS;
/** Bits of a path: as many as a digest has. */
const PATH_BITS = 256;
/** Most bytes that one page has: its one entry may be larger than a page should be. */
export const PAGE_BYTES_LIMIT = 524_288;

const IS_BRANCH = 8;
const CHILD_BYTES = 43;
const ID_BYTES = 6;
/** Of what a branch says of its children. */
export const BRANCH_BYTES_MAX: number = 1 + CELLS * CHILD_BYTES;

/** What a tree marks the nodes with that it has made since it was last captured. */
export type Owner = object;

/** The entries whose paths begin alike. Once it is captured it never changes, but for where its bytes are. */
export class Page {
  /** Bits that the paths have in common: at least one. */
  readonly depth: number;
  /** Who may still change its bytes: null is nobody. See `StateTree`. */
  readonly owner: Owner | null;
  readonly length: number;
  /** Null while only the disk has them. To be read by `HotNodes.bytesOf`. */
  bytes: Uint8Array | null;
  digest: Digest | null = null;
  /** Its number on the disk; 0 while it is not there. */
  id = 0;
  /** The number of a page on the disk that has much in common with it, or once was there; 0 if none is known. */
  former = 0;
  /** It was read lately. */
  isUsed = false;

  constructor(fields: Pick<Page, "depth" | "owner" | "length" | "bytes">) {
    this.depth = fields.depth;
    this.owner = fields.owner;
    this.length = fields.length;
    this.bytes = fields.bytes;
  }
}

/**
 * Tells sixteen continuations of a path apart. A page or a branch for each; a page whose paths have fewer bits in common
 * takes up two, four or eight places that follow each other.
 */
export class Branch {
  /** A multiple of {@link BRANCH_BITS}. */
  readonly depth: number;
  readonly owner: Owner | null;
  /** Null while only the disk has them. To be read by `HotNodes.cellsOf`. */
  cells: Node[] | null;
  /** Null while something below it has changed; what follows counts only with it. */
  digest: Digest | null = null;
  /** Bytes of all pages below. */
  length = 0;
  /** Pages below: at least two. */
  pages = 0;
  id = 0;
  isUsed = false;

  constructor(depth: number, cells: Node[] | null, owner: Owner | null) {
    this.depth = depth;
    this.cells = cells;
    this.owner = owner;
  }
}

export type Node = Page | Branch;

/** What a branch says of a node below it: enough to fetch it, and to know it when it has come. */
export interface ChildSummary {
  readonly cell: number;
  readonly depth: number;
  readonly isBranch: boolean;
  readonly digest: Digest;
  /** Of all pages in it. */
  readonly length: number;
  readonly pages: number;
}

/** The different nodes in the places of a branch, each with its first place. */
export function* childrenOf(cells: readonly Node[], depth: number): Generator<readonly [number, Node]> {
  for (let cell = 0; cell < CELLS; ) {
    const node = present(cells[cell], "a node in every place");
    yield [cell, node];
    cell += spanOf(depth, node.depth);
  }
}

/** The same without their places. */
export function distinct(cells: readonly Node[]): Node[] {
  return cells.filter((node, cell) => cell === 0 || node !== cells[cell - 1]);
}

/** Places that a node with so many common bits takes up in a branch of this depth. */
export function spanOf(branch: number, depth: number): number {
  return CELLS >> (depth - branch);
}

/** Puts a node into all the places that are its own, in a branch of this depth. */
export function place(cells: Node[], branch: number, cell: number, node: Node): void {
  const span = spanOf(branch, node.depth);
  for (let at = cell; at < cell + span; at += 1) cells[at] = node;
}

/** The bit of a path after so many. */
export function bitOf(path: Digest, depth: number): number {
  return (path.charCodeAt(depth >> 3) >> (7 - (depth & 7))) & 1;
}

/** The place in a branch of this depth that a path leads to. */
export function cellOf(path: Digest, depth: number): number {
  const byte = path.charCodeAt(depth >> 3);
  return (depth & BRANCH_BITS) === 0 ? byte >> BRANCH_BITS : byte & (CELLS - 1);
}

/** What a branch's digest is over. Its children have digests. */
export function encodeBranch(cells: readonly Node[], depth: number): Uint8Array {
  return writeBranch(distinct(cells), depth).finish();
}

/** A branch as it is on the disk: what its digest is over, and then its children's numbers there, which are a matter of this replica alone. */
export function encodeRecord(
  cells: readonly Node[],
  depth: number,
): { readonly encoded: Uint8Array; readonly record: Uint8Array } {
  const children = distinct(cells);
  const out = writeBranch(children, depth);
  const { length } = out;
  for (const { id } of children) {
    invariant(id > 0, "a branch goes to the disk after what is below it");
    out.u48(id);
  }
  const record = out.finish();
  return { encoded: record.subarray(0, length), record };
}

/** The part of a branch's record that its digest is over. */
export function encodedIn(record: Uint8Array): Uint8Array {
  const children = Math.floor(record.length / (CHILD_BYTES + ID_BYTES));
  return record.subarray(0, record.length - children * ID_BYTES);
}

/** The part of a record that the branch's digest is over, and the children as they are on the disk. Throws {@link DecodeError}. */
export function decodeRecord(
  record: Uint8Array,
  depth: number,
): { readonly encoded: Uint8Array; readonly cells: Node[] } {
  const input = new Reader(record);
  const children = readBranch(input, depth);
  const encoded = encodedIn(record);
  const cells = new Array<Node>(CELLS);
  for (const child of children) {
    const node = stubOf(child);
    node.id = input.u48();
    place(cells, depth, child.cell, node);
  }
  input.end();
  return { encoded, cells };
}

/** What a branch of this depth says of its children. Throws {@link DecodeError}. */
export function decodeBranch(bytes: Uint8Array, depth: number): readonly ChildSummary[] {
  const input = new Reader(bytes);
  const children = readBranch(input, depth);
  input.end();
  return children;
}

/** A node of which no more is known than what the branch above it says. */
export function stubOf({ depth, isBranch, digest, length, pages }: ChildSummary): Node {
  const node = isBranch
    ? new Branch(depth, null, null)
    : new Page({ depth, length, bytes: null, owner: null });
  node.digest = digest;
  if (node instanceof Branch) {
    node.length = length;
    node.pages = pages;
  }
  return node;
}

function writeBranch(children: readonly Node[], depth: number): Writer {
  const out = new Writer(1 + children.length * (CHILD_BYTES + ID_BYTES)).u8(Leaf.TreeBranch);
  for (const node of children) {
    const isBranch = node instanceof Branch;
    invariant(node.digest !== null, "a branch is sealed after what is below it");
    out.u8(node.depth - depth + (isBranch ? IS_BRANCH : 0)).digest(node.digest);
    out.u48(node.length).u32(isBranch ? node.pages : 1);
  }
  return out;
}

function readBranch(input: Reader, depth: number): readonly ChildSummary[] {
  if (input.u8() !== Leaf.TreeBranch) throw new DecodeError("no branch of a state's tree");
  const children: ChildSummary[] = [];
  let cell = 0;
  while (cell < CELLS) {
    const head = input.u8();
    const isBranch = head >= IS_BRANCH;
    const bits = head % IS_BRANCH;
    const isFitting = isBranch ? bits === BRANCH_BITS : bits >= 1 && bits <= BRANCH_BITS;
    const span = CELLS >> bits;
    if (!isFitting || cell % span !== 0 || depth + bits > PATH_BITS)
      throw new DecodeError("a branch that is none");
    const digest = input.digest();
    const length = input.u48();
    children.push({ cell, depth: depth + bits, isBranch, digest, length, pages: input.u32() });
    cell += span;
  }
  return children;
}
