import { invariant } from "../../kernel/invariant.ts";
import type { HotNodes } from "../hot-nodes.ts";
import { PAGE_BYTES_LIMIT, PAGE_BYTES_MAX } from "../node.ts";
import type { EntryBytes, Position, SortedEntries } from "../sorted-entries.ts";
import { NO_SUMS, type Total } from "../totals.ts";
import type { TreeChanges } from "../tree-changes.ts";
import { cutFor } from "./page-cut.ts";
import type { SortedBranch } from "./sorted-branch.ts";
import { EMPTY_BYTES, ENTRY_BYTES, KEY_BYTES_MAX, type SortedPage } from "./sorted-page.ts";
import { Span } from "./span.ts";
import type { Tally } from "./tally.ts";
import { TreePath } from "./tree-path.ts";
import { TreeShape } from "./tree-shape.ts";

/** A page that has shrunk below this size looks for a neighbour to join. */
const SMALL_BYTES = PAGE_BYTES_MAX / 2;
const PARTS = 16;

/** A slot of a page. The slot is still right as long as the page has this stamp. */
class Place implements Position {
  readonly isFound: boolean;
  readonly bytes: Uint8Array;
  readonly keyStart: number;
  readonly valueStart: number;
  readonly end: number;
  readonly page: SortedPage;
  readonly slot: number;
  readonly stamp: number;

  constructor(page: SortedPage, slot: number, isFound: boolean) {
    this.isFound = isFound;
    this.bytes = page.bytes as Uint8Array;
    this.keyStart = isFound ? page.startOf(slot) + 2 : 0;
    this.valueStart = isFound ? page.valueStartOf(slot) : 0;
    this.end = isFound ? page.startOf(slot + 1) : 0;
    this.page = page;
    this.slot = slot;
    this.stamp = page.stamp;
  }
}

/** Searches and changes the entries of a sorted tree. */
export class SortedMap implements SortedEntries {
  readonly #nodes: HotNodes;
  readonly #changes: TreeChanges;
  readonly #shape: TreeShape;
  readonly #path: TreePath;
  /** The key of the running search or write, and the value of the running write. */
  readonly #key: Span;
  readonly #value = new Span();
  /** The size of the entries of each part, with their headers. */
  readonly #partBytes = new Float64Array(PARTS);

  constructor(nodes: HotNodes, changes: TreeChanges, root?: SortedBranch) {
    this.#nodes = nodes;
    this.#changes = changes;
    this.#shape = new TreeShape(nodes, changes, root);
    this.#path = new TreePath(nodes);
    this.#key = this.#path.search.key;
    if (root !== undefined) this.#measureParts();
  }

  get root(): SortedBranch {
    return this.#shape.root;
  }

  bytesOf(part: number): number {
    return this.#partBytes[part] as number;
  }

  find(bytes: Uint8Array, start: number, end: number): Position {
    this.#key.set(bytes, start, end);
    const page = this.#path.descend(this.root);
    return new Place(page, this.#path.slot, this.#path.search.isFound);
  }

  step(from: Position, reverse: boolean): Position | null {
    const { page, slot, isFound } = from as Place;
    if (!page.isLoaded) this.#nodes.loadPage(page);
    const next = reverse ? slot - 1 : slot + Number(isFound);
    if (next >= 0 && next < page.count) return new Place(page, next, true);
    // Only the page of an empty tree has no entry.
    if (page.count === 0) return null;
    const { bytes, start, end } = page.keyAt(0);
    this.#key.set(bytes, start, end);
    this.#path.pageOf(this.root);
    const beside = this.#path.pageBeside(this.root, reverse ? -1 : 1);
    if (beside === null) return null;
    this.#nodes.loadPage(beside);
    return new Place(beside, reverse ? beside.count - 1 : 0, true);
  }

  put({ bytes, keyStart, valueStart, end }: EntryBytes, at: Position): void {
    this.#key.set(bytes, keyStart, valueStart);
    this.#writeAt(at as Place, this.#checked(this.#value.set(bytes, valueStart, end)));
  }

  delete({ bytes, keyStart, valueStart }: EntryBytes, at: Position): void {
    this.#key.set(bytes, keyStart, valueStart);
    this.#writeAt(at as Place, null);
  }

  total(from: Uint8Array, to: Uint8Array, withSums: boolean): Total {
    const tally = this.#tallyBelow(to, withSums);
    tally.add(this.#tallyBelow(from, withSums), -1);
    return withSums ? tally.toTotal() : { count: tally.count, sums: NO_SUMS };
  }

  /** As `Entries.get`. */
  get(key: Uint8Array, isBrief: boolean): Uint8Array | undefined {
    this.#key.set(key, 0, key.length);
    const page = this.#path.descend(this.root);
    const { slot, search } = this.#path;
    if (!search.isFound) return undefined;
    // The buffer of a long value changes only with its own key.
    if (isBrief || (page.room === 0 && page.length > PAGE_BYTES_MAX)) return page.valueAt(slot);
    return (page.bytes as Uint8Array).slice(page.valueStartOf(slot), page.startOf(slot + 1));
  }

  /** Sets or, for null, removes an entry. Returns whether the key had one. */
  set(key: Uint8Array, value: Uint8Array | null): boolean {
    this.#key.set(key, 0, key.length);
    return this.#write(value && this.#checked(this.#value.set(value, 0, value.length)));
  }

  #checked(value: Span): Span {
    const { length } = this.#key;
    invariant(
      length <= KEY_BYTES_MAX && length + value.length < PAGE_BYTES_LIMIT - 8,
      "an entry must fit into a page",
    );
    return value;
  }

  /** Most writes need no search: their page is open, and keeps its bounds. */
  #writeAt({ page, slot, stamp, isFound }: Place, value: Span | null): void {
    if (page.stamp === stamp && this.#shape.isOpen(page) && (isFound || value !== null)) {
      const growth = this.#growth(page, slot, isFound, value);
      if (page.length + growth <= PAGE_BYTES_MAX && !leavesSmall(page, growth))
        return this.#change(page, slot, isFound, value);
    }
    this.#write(value);
  }

  #write(value: Span | null): boolean {
    const path = this.#path;
    const found = path.descend(this.root);
    const { slot, slots } = path;
    const { isFound } = path.search;
    if (!isFound && value === null) return false;
    const growth = this.#growth(found, slot, isFound, value);
    if (found.length + growth > PAGE_BYTES_MAX && found.count > Number(isFound)) {
      this.#shape.split(slots, cutFor(found, { key: this.#key, slot, added: Number(!isFound), growth }));
      return this.#write(value);
    }
    const isOpen = this.#shape.isOpen(found);
    if (!isOpen && growth === 0 && hasValue(found, slot, value as Span)) return true;
    const mayJoin = leavesSmall(found, growth);
    this.#change(isOpen ? found : this.#shape.open(slots), slot, isFound, value);
    if (mayJoin) this.#shape.join(slots);
    return isFound;
  }

  #growth(page: SortedPage, slot: number, isFound: boolean, value: Span | null): number {
    const after = value === null ? 0 : ENTRY_BYTES + this.#key.length + value.length;
    return isFound ? after - (page.startOf(slot + 1) - page.startOf(slot) + 2) : after;
  }

  #change(page: SortedPage, slot: number, isFound: boolean, value: Span | null): void {
    const { memory } = this.#nodes;
    const key = this.#key;
    // A key that is deleted may lie in the page itself.
    const part = key.length === 0 ? PARTS : (key.bytes[key.start] as number);
    const before = page.length;
    if (value === null) page.remove(memory, slot);
    else if (isFound) {
      const start = page.resizeValue(memory, slot, value.length);
      value.copyTo(page.bytes as Uint8Array, start);
    } else page.insert(memory, slot, key, value);
    this.#changes.bytes += page.length - before;
    if (part < PARTS) (this.#partBytes[part] as number) += page.length - before;
  }

  #tallyBelow(key: Uint8Array, withSums: boolean): Tally {
    this.#key.set(key, 0, key.length);
    return this.#path.tallyBelow(this.root, withSums);
  }

  /** A branch knows the size of its children's pages, so only the pages between two parts are read. */
  #measureParts(): void {
    const starts = Array.from({ length: PARTS + 1 }, (_, part) => {
      const { length, pages } = this.#tallyBelow(Uint8Array.of(part), false);
      return length - pages * EMPTY_BYTES;
    });
    this.#partBytes.set(starts.slice(1).map((end, part) => end - (starts[part] as number)));
  }
}

function leavesSmall(page: SortedPage, growth: number): boolean {
  return growth < 0 && page.length + growth < SMALL_BYTES;
}

/** Whether an entry has this value, whose length is the same. */
function hasValue(page: SortedPage, slot: number, value: Span): boolean {
  const start = page.valueStartOf(slot);
  return value.sharedWith(page.bytes as Uint8Array, start, start + value.length) === value.length;
}
