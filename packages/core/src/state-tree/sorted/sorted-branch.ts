import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { Leaf } from "../../wire/merkle.ts";
import { DecodeError, digestAt } from "../../wire/reader.ts";
import { Branch, type Child, charactersOf, type Owner, type Resizing } from "../node.ts";
import { viewOf } from "../page-memory.ts";
import { ENTRY_BYTES, SortedPage } from "./sorted-page.ts";
import { Span } from "./span.ts";
import { readNumber, Tally, writeNumber } from "./tally.ts";

/** The number of bits that name a child on a path from the root. */
const CHILD_BITS = 5;
export const CHILDREN_MAX: number = 2 ** CHILD_BITS;

/** Where the fields of a child's summary start, after its digest. `tableBytes` is 0 for a page. */
const AT = { count: 32, length: 38, pages: 44, tableBytes: 48, sums: 52 } as const;
const EMPTY_SUMMARY = Span.of(new Uint8Array(AT.sums));

const TABLE_BYTES_MAX = 65_536;

/** The estimated heap of a branch, and of each of its children. */
const BRANCH_HEAP_BYTES = 400;
const CHILD_HEAP_BYTES = 170;

export type SortedNode = SortedPage | SortedBranch;

/**
 * An inner node of the sorted tree. Its table is a page with one entry for each child: the child's lower bound, and
 * a summary. The first child has the branch's own bound, so a branch is split and joined as a leaf is.
 */
export class SortedBranch extends Branch {
  readonly table: SortedPage = new SortedPage(null, 0);
  /** Null until it is needed, and after each change below the branch. */
  tally: Tally | null = null;
  /** The object of a child is made when it is first needed. */
  #children: (SortedNode | undefined)[] | null = null;
  /** The id of each child, or 0 if its summary is stale. Such a child has an object, which has or can get a tally. */
  #ids: number[] | null = null;

  /** A writable branch without children. */
  static empty(memory: Resizing, owner: Owner): SortedBranch {
    const branch = new SortedBranch(owner);
    branch.table.clear(memory, Leaf.SortedBranch);
    branch.#children = [];
    branch.#ids = [];
    return branch;
  }

  get isLoaded(): boolean {
    return this.#children !== null;
  }

  get heapBytes(): number {
    return BRANCH_HEAP_BYTES + CHILD_HEAP_BYTES * this.count;
  }

  get count(): number {
    return (this.#ids as number[]).length;
  }

  /** The size of the table without sums. Unlike the table's size, it does not depend on when the branch was hashed. */
  get boundsBytes(): number {
    let bytes = this.count * (ENTRY_BYTES + AT.sums);
    for (let slot = 0; slot < this.count; slot += 1)
      bytes += this.table.valueStartOf(slot) - this.table.startOf(slot) - 2;
    return bytes;
  }

  child(slot: number): SortedNode {
    const children = this.#children as SortedNode[];
    children[slot] ??= stubAt(this.table, slot, (this.#ids as number[])[slot] as number);
    return children[slot];
  }

  /** Sets a child that is about to change, or that has a tally. */
  setChild(slot: number, node: SortedNode): void {
    (this.#children as SortedNode[])[slot] = node;
    (this.#ids as number[])[slot] = 0;
    this.tally = null;
  }

  /** As {@link setChild}, for a further child. */
  insert(memory: Resizing, slot: number, bound: Span, node: SortedNode): void {
    this.table.insert(memory, slot, bound, EMPTY_SUMMARY);
    this.#children?.splice(slot, 0, node);
    this.#ids?.splice(slot, 0, 0);
    this.tally = null;
  }

  remove(memory: Resizing, slot: number): void {
    this.table.remove(memory, slot);
    this.#children?.splice(slot, 1);
    this.#ids?.splice(slot, 1);
    this.tally = null;
  }

  /** Appends the children of another branch from a slot on. */
  append(memory: Resizing, source: SortedBranch, first: number): void {
    this.table.append(memory, source.table, first);
    this.#children?.push(...(source.#children as SortedNode[]).slice(first));
    this.#ids?.push(...(source.#ids as number[]).slice(first));
    this.tally = null;
  }

  /** Removes the children from a slot on. */
  truncate(memory: Resizing, first: number): void {
    this.table.truncate(memory, first);
    this.#children?.splice(first);
    this.#ids?.splice(first);
    this.tally = null;
  }

  /** Adds the children before a slot to a tally. */
  addTo(tally: Tally, end: number, withSums: boolean): void {
    const { table } = this;
    const bytes = table.bytes as Uint8Array;
    for (let slot = 0; slot < end; slot += 1) {
      if (this.#ids?.[slot] === 0) tally.add(tallyOf(this.child(slot)));
      else {
        const at = table.valueStartOf(slot);
        tally.count += readNumber(bytes, at + AT.count, 6);
        tally.length += readNumber(bytes, at + AT.length, 6);
        tally.pages += readNumber(bytes, at + AT.pages, 4);
        if (withSums) tally.addSums(bytes, at + AT.sums, table.startOf(slot + 1));
      }
    }
  }

  children(): Child[] {
    return childrenOf(this.table, (slot) => this.child(slot));
  }

  decode(encoded: Uint8Array): Child[] {
    const table = SortedPage.over(encoded);
    table.check(Leaf.SortedBranch);
    if (table.count < 1 || table.count > CHILDREN_MAX) throw new DecodeError("a branch with a wrong count");
    return childrenOf(table, (slot) => {
      if (table.valueAt(slot).length < AT.sums) throw new DecodeError("a branch without a child's summary");
      return stubAt(table, slot, 0);
    });
  }

  load(_encoded: Uint8Array, ids: number[]): void {
    this.#children = ids.map(() => undefined);
    this.#ids = ids;
  }

  unload(): void {
    this.#children = null;
    this.#ids = null;
  }

  successor(owner: Owner): SortedBranch {
    const copy = new SortedBranch(owner);
    copy.#children = (this.#children as SortedNode[]).slice();
    copy.#ids = (this.#ids as number[]).slice();
    return copy;
  }

  changedChildren(): SortedNode[] {
    return (this.#children as SortedNode[]).filter((_, slot) => this.#ids?.[slot] === 0);
  }

  summarize(memory: Resizing): readonly number[] {
    const ids = this.#ids as number[];
    const { length, pages } = tallyOf(this);
    this.length = length;
    this.pages = pages;
    for (let slot = ids.indexOf(0); slot >= 0; slot = ids.indexOf(0, slot + 1)) {
      const child = this.child(slot);
      this.#writeSummary(memory, slot, child);
      ids[slot] = child.id;
    }
    invariant(this.table.length <= TABLE_BYTES_MAX, "the offsets of a table have 16 bits");
    return ids;
  }

  encode(): Uint8Array {
    return viewOf(this.table);
  }

  #writeSummary(memory: Resizing, slot: number, child: SortedNode): void {
    const tally = tallyOf(child);
    const digest = child.digest as Digest;
    const at = this.table.resizeValue(memory, slot, AT.sums + tally.sumsBytes);
    const bytes = this.table.bytes as Uint8Array;
    for (let byte = 0; byte < DIGEST_BYTES; byte += 1) bytes[at + byte] = digest.charCodeAt(byte);
    writeNumber(bytes, at + AT.count, 6, tally.count);
    writeNumber(bytes, at + AT.length, 6, tally.length);
    writeNumber(bytes, at + AT.pages, 4, tally.pages);
    writeNumber(bytes, at + AT.tableBytes, 4, child instanceof SortedBranch ? child.table.length : 0);
    tally.writeSums(bytes, at + AT.sums);
  }
}

/** The tally of a node whose summary in its parent is stale. */
function tallyOf(node: SortedNode): Tally {
  if (node instanceof SortedPage) return node.summarize();
  if (node.tally !== null) return node.tally;
  const tally = new Tally();
  node.addTo(tally, node.count, true);
  node.tally = tally.carry();
  return tally;
}

/** Creates a node from its summary, without loading its content. */
function stubAt(table: SortedPage, slot: number, id: number): SortedNode {
  const bytes = table.bytes as Uint8Array;
  const at = table.valueStartOf(slot);
  const tableBytes = readNumber(bytes, at + AT.tableBytes, 4);
  const node = tableBytes === 0 ? new SortedPage(null, 0) : new SortedBranch(null);
  node.digest = digestAt(bytes, at);
  node.length = readNumber(bytes, at + AT.length, 6);
  node.id = id;
  if (node instanceof SortedBranch) {
    node.pages = readNumber(bytes, at + AT.pages, 4);
    node.table.length = tableBytes;
  }
  return node;
}

function childrenOf(table: SortedPage, nodeAt: (slot: number) => SortedNode): Child[] {
  return Array.from({ length: table.count }, (_, index) => {
    const node = nodeAt(index);
    const bytes = node instanceof SortedBranch ? node.table.length : node.length;
    return { node, bits: CHILD_BITS, index, bound: boundOfKey(table.keyAt(index).view()), bytes };
  });
}

/** The {@link Child.bound} of a key. It begins with the cell in which a trie's root holds a sorted tree. */
export function boundOfKey(key: Uint8Array): string {
  return `\0${charactersOf(key)}`;
}
