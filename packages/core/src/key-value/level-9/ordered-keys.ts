import { compareBytes } from "../../kernel/bytes.ts";
import { invariant, present } from "../../kernel/invariant.ts";
import { WORK } from "../../service/values/work.ts";
import type { Entry } from "../../state-tree/entries.ts";
import {
  compareKey,
  EMPTY_PAGE,
  endOf,
  entriesOf,
  FIRST,
  findEntry,
  HEAD_BYTES,
  startOfValue,
  valueAt,
  withEntry,
} from "../../state-tree/level-9/page-bytes.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { type Interval, NO_BYTES } from "../bytes.ts";
import type { OrderedMap } from "../ordered-map.ts";
import { type RecordKind, type Records, recordKey } from "../pending-writes.ts";

/**
 * A node is split when it exceeds this size. A node of this size still fits into a page of the state tree.
 */
const NODE_BYTES_MAX = 3900;
/** The halves of a leaf of this size are nearly full. */
const TWO_LEAVES_BYTES = 7400;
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

/**
 * A node on the way to a key. `at` is the offset of the child's entry in an inner node, and the result of
 * `findEntry` in a leaf.
 */
interface Visit {
  readonly id: Uint8Array;
  readonly node: Uint8Array;
  readonly at: number;
}

/**
 * A map in the order of its keys' bytes: a B+ tree whose nodes are entries of the state. A node has the
 * encoding of a page. An inner node maps the lowest key that a child may hold to the child's id, and its
 * first child also holds all lower keys, so its first key is empty. A node is removed when it is empty, and
 * never merged.
 */
export class OrderedKeys implements OrderedMap {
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
    const split = this.#store(id, withEntry(node, at, { key, value }), true);
    if (split !== null) this.#addChild(trail, split);
  }

  /**
   * Adds entries whose keys are new. Ascending neighbours share one search and one write of their leaf. Many
   * neighbours leave nearly full leaves behind.
   */
  addAll(entries: readonly Entry[]): void {
    for (let next = 0; next < entries.length;) {
      const trail = this.#descend((entries[next] as Entry).key);
      const { id, node } = trail.pop() as Visit;
      const run = runOf(entries, next, trail, TWO_LEAVES_BYTES - node.length);
      const split = this.#store(id, withEntries(node, run), true);
      if (split !== null) this.#addChild(trail, split);
      // The revision log earns the work for its trimming here, which may have to take the entries one by one.
      this.#writes.work.units += (run.length - 1) * 2 * WORK.write;
      next += run.length;
    }
  }

  delete(key: Uint8Array): void {
    const trail = this.#descend(key);
    const { node, at } = trail.at(-1) as Visit;
    if (at >= 0) this.#storeSmaller(trail, without(node, at, endOf(node, at)));
  }

  /**
   * Deletes keys that exist, and hands each with its value to `take`, until that returns false. Ascending
   * neighbours share one search and one write of their leaf.
   */
  takeAll(keys: readonly Uint8Array[], take?: (key: Uint8Array, value: Uint8Array) => boolean): void {
    let next = 0;
    let goesOn = true;
    while (goesOn && next < keys.length) {
      const trail = this.#descend(keys[next] as Uint8Array);
      const { node, at } = trail.at(-1) as Visit;
      invariant(at >= 0, "each key that is taken must exist");
      let end = at;
      for (; goesOn && hasKeyAt(node, end, keys[next]); end = endOf(node, end), next += 1)
        goesOn = take?.(keys[next] as Uint8Array, valueAt(node, end)) ?? true;
      this.#storeSmaller(trail, without(node, at, end));
    }
    this.#writes.work.units += next;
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

  /** Deletes the last record of a tree without entries. */
  erase(): void {
    this.#writes.set(recordKey(this.#recordKind), undefined);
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
    const upper = without(node, FIRST, middle);
    const upperId = this.#newId();
    this.#write(id, node.subarray(0, middle));
    this.#write(upperId, isLeaf ? upper : childrenFrom(node, middle));
    return { key: firstEntry(upper).key, value: upperId };
  }

  /** Enters the upper half of a split node into the inner nodes above it. */
  #addChild(trail: Visit[], child: Entry): void {
    let split: Entry | null = child;
    for (let parent = trail.pop(); split !== null && parent !== undefined; parent = trail.pop()) {
      split = this.#store(parent.id, withEntry(parent.node, ~endOf(parent.node, parent.at), split), false);
    }
    if (split === null) return;
    const first = withEntry(EMPTY_PAGE, ~FIRST, { key: NO_BYTES, value: this.#header.root });
    const root = this.#newId();
    this.#write(root, withEntry(first, ~first.length, split));
    this.#writeHeader({ ...this.#header, root, height: this.#header.height + 1 });
  }

  /** Writes the leaf at the end of a trail after a deletion, and removes the nodes that become empty. */
  #storeSmaller(trail: Visit[], leaf: Uint8Array): void {
    for (const [level, { id, node, at }] of trail.reverse().entries()) {
      const rest = level === 0 ? leaf : withoutChild(node, at);
      const isEmpty = rest.length === FIRST;
      this.#write(id, isEmpty ? undefined : rest);
      if (!isEmpty) break;
    }
    this.#shrink();
  }

  /**
   * Replaces a root that has one child by that child. So an inner root always has two children, and never
   * becomes empty.
   */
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

/** The ascending entries from `first` on that belong to the leaf below `trail`, until they exceed `room`. */
function runOf(entries: readonly Entry[], first: number, trail: readonly Visit[], room: number): Entry[] {
  const bound = trail.findLast(({ node, at }) => endOf(node, at) < node.length);
  let end = first + 1;
  for (let bytes = 0; end < entries.length; end += 1) {
    const previous = entries[end - 1] as Entry;
    const { key } = entries[end] as Entry;
    bytes += HEAD_BYTES + previous.key.length + previous.value.length;
    if (bytes > room || compareBytes(previous.key, key) > 0) break;
    if (bound !== undefined && compareKey(bound.node, endOf(bound.node, bound.at), key) <= 0) break;
  }
  return entries.slice(first, end);
}

function hasKeyAt(node: Uint8Array, at: number, key: Uint8Array | undefined): boolean {
  return key !== undefined && at < node.length && compareKey(node, at, key) === 0;
}

/** A copy of a leaf with further entries, whose keys are new and ascend. */
function withEntries(leaf: Uint8Array, entries: readonly Entry[]): Uint8Array {
  let bytes = leaf.length;
  for (const { key, value } of entries) bytes += HEAD_BYTES + key.length + value.length;
  const out = Writer.pooled(bytes);
  let copied = 0;
  let at = FIRST;
  for (const { key, value } of entries) {
    while (at < leaf.length && compareKey(leaf, at, key) < 0) at = endOf(leaf, at);
    if (copied < at) out.raw(leaf.subarray(copied, at));
    copied = at;
    out.u16(key.length).u32(value.length).raw(key).raw(value);
  }
  return out.raw(leaf.subarray(copied)).finish();
}

/** The offset of the last entry of an inner node whose key is not above `key`. */
function childAt(node: Uint8Array, key: Uint8Array): number {
  const found = findEntry(node, key);
  if (found >= 0) return found;
  let at = FIRST;
  for (let next = endOf(node, at); next < ~found; next = endOf(node, at)) at = next;
  return at;
}

/**
 * The entries of a leaf that are in the interval, or the entries of an inner node whose children may have
 * such keys.
 */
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

/** A copy of a node without the entries between two offsets. It is needed only until the commit. */
function without(node: Uint8Array, at: number, end: number): Uint8Array {
  if (at === FIRST && end === node.length) return EMPTY_PAGE;
  const out = Writer.pooled(node.length - (end - at));
  return out.raw(node.subarray(0, at)).raw(node.subarray(end)).finish();
}

function withoutChild(node: Uint8Array, at: number): Uint8Array {
  const end = endOf(node, at);
  return at === FIRST && end < node.length ? childrenFrom(node, end) : without(node, at, end);
}

/** An inner node with the children from an offset on. Its first key is empty. */
function childrenFrom(node: Uint8Array, at: number): Uint8Array {
  const rest = node.subarray(startOfValue(node, at));
  const out = Writer.pooled(FIRST + HEAD_BYTES + rest.length);
  return out.raw(EMPTY_PAGE).u16(0).u32(ID_BYTES).raw(rest).finish();
}
