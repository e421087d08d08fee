import { present } from "../../kernel/invariant.ts";
import {
  EMPTY_PAGE,
  type Entry,
  endOf,
  entriesOf,
  FIRST,
  findEntry,
  valueAt,
  withEntry,
  withoutEntry,
} from "../../state-tree/page-bytes.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { compareBytes, type Interval, joinBytes, NO_BYTES } from "./bytes.ts";
import { type RecordKind, type Records, recordKey } from "./pending-writes.ts";

/**
 * A node is split when it exceeds this size. A node of this size still fits into a page of the state tree.
 */
const NODE_BYTES_MAX = 3900;
/** A node with fewer entries is not split, so that each half has two, however long the keys are. */
const SPLIT_ENTRIES_MIN = 4;
const ID_BYTES = 6;

/** The stored record from which every search of the tree starts. */
interface TreeHeader {
  readonly root: Uint8Array;
  /** Levels of inner nodes above the leaves. */
  readonly height: number;
  /** The number of node ids that have been assigned so far. */
  readonly ids: number;
}

/** A node on the way to a key. `at` is the offset of the child's entry in an inner node, and the result of `findEntry` in a leaf. */
interface Visit {
  readonly id: Uint8Array;
  readonly node: Uint8Array;
  readonly at: number;
}

/**
 * A map in the order of its keys' bytes: a B+ tree whose nodes are entries of the state. A node has the encoding of a page. An inner node
 * maps the lowest key that a child may hold to the child's id, and its first child also holds all lower keys, so its first key is empty.
 * A node is removed when it is empty, and never merged.
 */
export class OrderedKeys {
  readonly #writes: Records;
  readonly #recordKind: RecordKind;
  #cachedHeader: TreeHeader | undefined;

  constructor(writes: Records, record: RecordKind) {
    this.#writes = writes;
    this.#recordKind = record;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const { node, at } = this.#descend(key).pop() as Visit;
    return at < 0 ? undefined : valueAt(node, at);
  }

  /** Sets a key's value. With `onlyNew`, a key that is there keeps its value. */
  set(key: Uint8Array, value: Uint8Array, onlyNew = false): void {
    const trail = this.#descend(key);
    const { id, node, at } = trail.pop() as Visit;
    if (onlyNew && at >= 0) return;
    let split = this.#store(id, withEntry(node, at, { key, value }), true);
    for (let parent = trail.pop(); split !== null && parent !== undefined; parent = trail.pop()) {
      split = this.#store(parent.id, withEntry(parent.node, ~endOf(parent.node, parent.at), split), false);
    }
    if (split === null) return;
    const first = withEntry(EMPTY_PAGE, ~FIRST, { key: NO_BYTES, value: this.#header.root });
    const root = this.#newId();
    this.#write(root, withEntry(first, ~first.length, split));
    this.#writeHeader({ ...this.#header, root, height: this.#header.height + 1 });
  }

  delete(key: Uint8Array): void {
    const trail = this.#descend(key);
    if ((trail.at(-1) as Visit).at < 0) return;
    for (const [level, { id, node, at }] of trail.reverse().entries()) {
      const rest = withoutEntry(node, at);
      const isEmpty = rest.length === FIRST;
      this.#write(id, isEmpty ? undefined : level > 0 && at === FIRST ? withEmptyFirstKey(rest) : rest);
      if (!isEmpty) break;
    }
    this.#shrink();
  }

  /** The first `count` entries of an interval, or with `reverse` the last ones in descending order. */
  list(interval: Interval, count: number, reverse = false): Entry[] {
    const found: Entry[] = [];
    const visit = (id: Uint8Array, height: number): void => {
      const entries = entriesWithin(this.#read(id), interval, height === 0);
      this.#writes.work.units += entries.length;
      for (const entry of reverse ? entries.reverse() : entries) {
        if (found.length >= count) return;
        if (height === 0) found.push(entry);
        else visit(entry.value, height - 1);
      }
    };
    if (compareBytes(interval.start, interval.end) < 0) visit(this.#header.root, this.#header.height);
    return found;
  }

  /** For each leaf that may have keys of an interval, the number of those keys. */
  *countByLeaf(
    interval: Interval,
    id: Uint8Array = this.#header.root,
    height: number = this.#header.height,
  ): Generator<number> {
    const node = this.#read(id);
    if (height === 0)
      yield offsetsOf(node.subarray(placeOf(node, interval.start) - FIRST, placeOf(node, interval.end)))
        .length;
    else
      for (const { value } of entriesWithin(node, interval, false))
        yield* this.countByLeaf(interval, value, height - 1);
  }

  /** The nodes from the root to the leaf that has the key or would get it. */
  #descend(key: Uint8Array): Visit[] {
    const trail: Visit[] = [];
    let id = this.#header.root;
    for (let { height } = this.#header; height > 0; height -= 1) {
      const node = this.#read(id);
      const at = childAt(node, key);
      trail.push({ id, node, at });
      id = valueAt(node, at);
    }
    const node = this.#read(id);
    trail.push({ id, node, at: findEntry(node, key) });
    return trail;
  }

  /** Writes a node. If the node had to be split, returns the parent's entry for the upper half. */
  #store(id: Uint8Array, node: Uint8Array, isLeaf: boolean): Entry | null {
    const offsets = node.length > NODE_BYTES_MAX ? offsetsOf(node) : [];
    if (offsets.length < SPLIT_ENTRIES_MIN) {
      this.#write(id, node);
      return null;
    }
    const middle = offsets[offsets.length >> 1] as number;
    const upper = joinBytes(EMPTY_PAGE, node.subarray(middle));
    const upperId = this.#newId();
    this.#write(id, node.subarray(0, middle));
    this.#write(upperId, isLeaf ? upper : withEmptyFirstKey(upper));
    return { key: firstEntry(upper).key, value: upperId };
  }

  /** Replaces a root that has one child by that child. So an inner root always has two children, and never becomes empty. */
  #shrink(): void {
    while (this.#header.height > 0) {
      const node = this.#read(this.#header.root);
      if (endOf(node, FIRST) < node.length) return;
      this.#write(this.#header.root, undefined);
      this.#writeHeader({ ...this.#header, root: valueAt(node, FIRST), height: this.#header.height - 1 });
    }
  }

  /** Reads a node. A node that is not stored is empty, which only the root can be. */
  #read(id: Uint8Array): Uint8Array {
    return this.#writes.get(recordKey(this.#recordKind, id)) ?? EMPTY_PAGE;
  }

  #write(id: Uint8Array, node: Uint8Array | undefined): void {
    this.#writes.set(recordKey(this.#recordKind, id), node);
  }

  #newId(): Uint8Array {
    const ids = this.#header.ids + 1;
    this.#writeHeader({ ...this.#header, ids });
    return new Writer(ID_BYTES).u48(ids).finish();
  }

  get #header(): TreeHeader {
    if (this.#cachedHeader !== undefined) return this.#cachedHeader;
    const input = new Reader(
      this.#writes.get(recordKey(this.#recordKind)) ?? new Uint8Array(2 * ID_BYTES + 1),
    );
    this.#cachedHeader = { root: input.raw(ID_BYTES), height: input.u8(), ids: input.u48() };
    return this.#cachedHeader;
  }

  #writeHeader(header: TreeHeader): void {
    this.#cachedHeader = header;
    this.#writes.set(
      recordKey(this.#recordKind),
      new Writer(16).raw(header.root).u8(header.height).u48(header.ids).finish(),
    );
  }
}

/** The offset of the last entry of an inner node whose key is not above `key`. */
function childAt(node: Uint8Array, key: Uint8Array): number {
  const found = findEntry(node, key);
  if (found >= 0) return found;
  let at = FIRST;
  for (let next = endOf(node, at); next < ~found; next = endOf(node, at)) at = next;
  return at;
}

/** The entries of a leaf that are in the interval, or the entries of an inner node whose children may have such keys. */
function entriesWithin(node: Uint8Array, { start, end }: Interval, isLeaf: boolean): Entry[] {
  const from = isLeaf ? placeOf(node, start) : childAt(node, start);
  // `entriesOf` skips the first byte, which in a whole page is the tag.
  return [...entriesOf(node.subarray(from - FIRST, placeOf(node, end)))];
}

/** The offset of the first entry whose key is not below `key`. */
function placeOf(node: Uint8Array, key: Uint8Array): number {
  const found = findEntry(node, key);
  return found < 0 ? ~found : found;
}

function offsetsOf(node: Uint8Array): number[] {
  const offsets: number[] = [];
  for (let at = FIRST; at < node.length; at = endOf(node, at)) offsets.push(at);
  return offsets;
}

function firstEntry(node: Uint8Array): Entry {
  const [first] = entriesOf(node);
  return present(first, "the node must have an entry");
}

function withEmptyFirstKey(node: Uint8Array): Uint8Array {
  return withEntry(withoutEntry(node, FIRST), ~FIRST, { key: NO_BYTES, value: valueAt(node, FIRST) });
}
