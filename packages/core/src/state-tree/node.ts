import type { Digest } from "../kernel/ids.ts";
import { LIMITS } from "../wire/limits.ts";

/**
 * Maximum size of a page with more than one entry. Together with the store's overhead, such a page fits into
 * one disk page, which is the unit of writing.
 */
export const PAGE_BYTES_MAX = 4_032;
/** Hard limit on the size of a page. A page with a single entry may exceed the usual page size. */
export const PAGE_BYTES_LIMIT: number = LIMITS.pageBytesMax;

/** A token that marks the nodes that a tree has created since its last capture (snapshot). */
export type Owner = object;

export type Node = Page | Branch;

/** The part of `PageMemory` that changes to a page need. */
export interface Resizing {
  resize(page: Page, length: number): void;
}

/**
 * A leaf of the state tree. After a capture the content is immutable, although the bytes may be evicted from
 * memory and loaded again.
 */
export abstract class Page {
  /** The token of the tree that may still change the bytes in place, or null. See `StateTree`. */
  readonly owner: Owner | null;
  length: number;
  /** Null while the bytes are only on disk. See `Framed`. */
  bytes: Uint8Array | null = null;
  offset = 0;
  room = 0;
  frame = 0;
  /** Whether the bytes in memory were read from the store without a check against the digest. */
  isUnverified = false;
  digest: Digest | null = null;
  /** The page's id in the node store; 0 until the page is written. */
  id = 0;
  /** Whether the page was read recently, which protects it from eviction. */
  isUsed = false;

  constructor(owner: Owner | null, length: number) {
    this.owner = owner;
    this.length = length;
  }

  get pages(): number {
    return 1;
  }

  get isLoaded(): boolean {
    return this.bytes !== null;
  }

  /** A writable page that takes this page's place. It has no bytes yet. */
  abstract successor(owner: Owner): Page;

  /** Notes what the page's parent will say about it. Is called before the bytes can be evicted. */
  abstract summarize(): unknown;
}

/** An inner node of the state tree. Its digest covers a summary of each child. */
export abstract class Branch {
  readonly owner: Owner | null;
  /** Null until the branch is hashed. `length` and `pages` are valid only when the digest is set. */
  digest: Digest | null = null;
  /** The total size of all pages in the branch's subtree. */
  length = 0;
  /** The number of pages in the branch's subtree. */
  pages = 0;
  id = 0;
  isUsed = false;
  /** Holds the encoding of a loaded branch, if the branch is searched and changed in that form. */
  abstract readonly table: Page | null;

  constructor(owner: Owner | null) {
    this.owner = owner;
  }

  abstract get isLoaded(): boolean;

  /** The estimated memory of a loaded branch and of its children's objects, without its table. */
  abstract get heapBytes(): number;

  /** The children of a loaded branch. `bound` is the branch's own {@link Child.bound}. */
  abstract children(bound?: string): Child[];

  /** The children that an encoding of this branch names, with neither content nor id. Throws `DecodeError`. */
  abstract decode(encoded: Uint8Array, bound?: string): Child[];

  /** Takes the branch's content from its record. The caller fills the table. */
  abstract load(encoded: Uint8Array, ids: number[]): void;

  /** Drops the content. The caller releases the table. */
  abstract unload(): void;

  /** A writable copy of a loaded branch. The caller copies the table. */
  abstract successor(owner: Owner): Branch;

  /** Among them are all children of a loaded branch that may not be saved. */
  abstract changedChildren(): readonly Node[];

  /** Brings the summaries, `length` and `pages` up to date, once all children are saved. Returns the children's ids. */
  abstract summarize(memory: Resizing): readonly number[];

  /** A brief view of the bytes that the digest of a loaded and summarized branch covers. */
  abstract encode(): Uint8Array;
}

/** A branch's description of one child, which suffices to fetch the child and to verify it. */
export interface Child {
  readonly node: Node;
  /** The child's step on a path from the root: `index`, as a number of so many bits. */
  readonly bits: number;
  readonly index: number;
  /** Orders all places of a state, whatever its shape: nothing below the child has a lower bound. */
  readonly bound: string;
  /** The size of the child without its descendants, or an estimate; infinite if it is unknown. */
  readonly bytes: number;
}

/** The child below which a bound lies. */
export function childAt(children: readonly Child[], bound: string): Child {
  return children.findLast((child) => child.bound <= bound) ?? (children[0] as Child);
}

/** Sets a branch's `length` and `pages` to the totals of its children. */
export function measure(branch: Branch, children: readonly Node[]): void {
  branch.length = 0;
  branch.pages = 0;
  for (const { length, pages } of children) {
    branch.length += length;
    branch.pages += pages;
  }
}

/** A key as a text, with one character for each byte. */
export function charactersOf(key: Uint8Array): string {
  return String.fromCharCode.apply(null, key as unknown as number[]);
}
