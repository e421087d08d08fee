import { encodeJson } from "./canonical-json.ts";
import type { CollectionChanges } from "./collection-changes.ts";

/** Encoded size above which a node is split. */
const NODE_BYTES_MAX = 1_024;
/** A node with fewer keys than this is never split, however long the keys are. */
const SPLIT_KEYS_MIN = 4;

/**
 * A leaf is a sorted list of keys. A branch lists, for each child, the lower bound of its keys and its id.
 */
type Leaf = string[];
type Branch = [string, number][];
type Item = (Leaf | Branch)[number];

/** The metadata of an index. */
interface Head {
  /** Number of keys. */
  readonly size: number;
  /** Id of the root node. */
  readonly root: number;
  /** Levels above the leaves. */
  readonly height: number;
  /** Id of the next node to be created. */
  readonly next: number;
}

const EMPTY_HEAD: Head = { size: 0, root: 0, height: 0, next: 1 };

/** A branch on the path to a leaf, and the index of the child that the path follows. */
interface Step {
  readonly id: number;
  readonly branch: Branch;
  readonly at: number;
}

/** A leaf and the path from the root to the leaf. */
interface LeafPath {
  readonly steps: readonly Step[];
  readonly id: number;
  readonly leaf: Leaf;
  /** Inclusive lower bound of the leaf's keys; empty for the first leaf. */
  readonly start: string;
  /** Exclusive upper bound of the leaf's keys; undefined for the last leaf. */
  readonly end: string | undefined;
}

/**
 * The keys of one collection or the rows of one index, sorted by UTF-16 code units. The index is a B+ tree
 * whose nodes are stored in the same map as the collection's values. A new key usually changes one node of
 * about a kilobyte. The tree's shape depends on the order of the changes, which is the same at all replicas.
 */
export class KeyIndex {
  readonly #values: CollectionChanges;
  /** A node is stored under this prefix followed by its id, and the head under the prefix alone. */
  readonly #prefix: string;
  /** Counts changes, so that an iterator can detect a change during the iteration. */
  #version = 0;

  constructor(values: CollectionChanges, prefix: string) {
    this.#values = values;
    this.#prefix = prefix;
  }

  get size(): number {
    return this.#head.size;
  }

  /** Adds a key, which must not be in the index yet. */
  add(key: string): void {
    const { steps, id, leaf } = this.#find((first) => first <= key, true);
    let { size, root, height, next } = this.#head;
    let below = id;
    let half = this.#insertOrSplit(id, countBefore(leaf, key), key, next);
    for (const step of steps.toReversed()) {
      if (half === null) break;
      below = step.id;
      half = this.#insertOrSplit(below, step.at + 1, [half, next], next + 1);
      next += 1;
    }
    if (half !== null) {
      root = next + 1;
      height += 1;
      this.#write(root, [
        ["", below],
        [half, next],
      ]);
      next += 2;
    }
    size += 1;
    this.#writeHead({ size, root, height, next });
  }

  /** Removes a key, which must be in the index. */
  remove(key: string): void {
    const { steps, id, leaf } = this.#find((first) => first <= key, true);
    const { size, next, ...top } = this.#head;
    leaf.splice(countBefore(leaf, key), 1);
    let below = id;
    let left: Leaf | Branch = leaf;
    for (const { id: above, branch, at } of steps.toReversed()) {
      if (left.length > 0) break;
      this.#values.delete(this.#prefix + below);
      branch.splice(at, 1);
      below = above;
      left = branch;
    }
    this.#write(below, left);
    this.#writeHead({ size: size - 1, next, ...this.#collapseRoot(top) });
  }

  /**
   * Deletes up to `count` nodes, and returns whether the whole index is deleted. After the first call, the
   * index can no longer be read.
   */
  discard(count: number): boolean {
    const head = this.#head;
    const next = Math.max(0, head.next - count);
    for (let id = next; id < head.next; id += 1) this.#values.delete(this.#prefix + id);
    if (next === 0) this.#values.delete(this.#prefix);
    else this.#writeHead({ ...head, next });
    return next === 0;
  }

  /**
   * Yields the keys in `[from, to)` in ascending order. Insertions and removals during the iteration are
   * visible for keys that the iteration has not reached yet.
   */
  *ascending(from: string, to?: string): Generator<string> {
    for (let start: string | undefined = from; start !== undefined; ) {
      const first: string = start;
      const { leaf, end } = this.#find((each) => each <= first);
      const version = this.#version;
      start = end;
      for (const key of leaf.slice(countBefore(leaf, first))) {
        if (to !== undefined && key >= to) return;
        yield key;
        if (version === this.#version) continue;
        start = `${key}\0`; // The smallest string after `key`.
        break;
      }
    }
  }

  /** Like {@link ascending}, in descending order. */
  *descending(from: string, to?: string): Generator<string> {
    for (let end = to; end !== ""; ) {
      const last = end;
      const { leaf, start } = this.#find((each) => last === undefined || each < last);
      const version = this.#version;
      end = start;
      for (const key of leaf.slice(0, last === undefined ? leaf.length : countBefore(leaf, last)).reverse()) {
        if (key < from) return;
        yield key;
        if (version === this.#version) continue;
        end = key;
        break;
      }
    }
  }

  get #head(): Head {
    return (this.#values.read(this.#prefix) ?? EMPTY_HEAD) as unknown as Head;
  }

  #writeHead(head: Head): void {
    this.#version += 1;
    this.#values.write(this.#prefix, head);
  }

  /** Finds the last leaf whose lower bound satisfies `isBefore`, or else the first leaf. */
  #find(isBefore: (first: string) => boolean, isForChange = false): LeafPath {
    const { root, height } = this.#head;
    const steps: Step[] = [];
    let id = root;
    let start = "";
    let end: string | undefined;
    for (let level = height; level > 0; level -= 1) {
      const branch = this.#read<Branch>(id, isForChange, true);
      const at = Math.max(
        0,
        branch.findLastIndex((item) => isBefore(item[0])),
      );
      steps.push({ id, branch, at });
      if (at > 0) [start] = branch[at] as [string, number];
      end = branch[at + 1]?.[0] ?? end;
      [, id] = branch[at] as [string, number];
    }
    return { steps, id, leaf: this.#read<Leaf>(id, isForChange), start, end };
  }

  /** Reads a node. Only a node that is read for a change may be changed in place. */
  #read<T extends Leaf | Branch>(id: number, isForChange = false, isKept = false): T {
    const name = this.#prefix + id;
    return (isForChange
      ? this.#values.record(name, [], isKept).value
      : (this.#values.read(name, isKept) ?? [])) as unknown as T;
  }

  #write(id: number, node: Leaf | Branch): void {
    this.#values.write(this.#prefix + id, node);
  }

  /**
   * Inserts an item into a node, and splits the node if it is too large. After a split, the second half has
   * the id `next` and its first key is returned. Returns null if there was no split.
   */
  #insertOrSplit(id: number, at: number, item: Item, next: number): string | null {
    const record = this.#values.record<Item[]>(this.#prefix + id, []);
    const node = record.value;
    const comma = Number(node.length > 0);
    record.bytes = (record.bytes ?? encodeJson(node).length) + comma + encodeJson(item).length;
    record.isChanged = true;
    node.splice(at, 0, item);
    if (record.bytes <= NODE_BYTES_MAX || node.length < SPLIT_KEYS_MIN) return null;
    const half = node.splice(node.length >> 1);
    record.bytes = null;
    this.#write(next, half as Leaf | Branch);
    const [first] = half as [Item];
    return typeof first === "string" ? first : first[0];
  }

  /** Removes root branches that have a single child, and returns the resulting root and height. */
  #collapseRoot({ root, height }: Pick<Head, "root" | "height">): Pick<Head, "root" | "height"> {
    if (height === 0) return { root, height };
    const branch = this.#read<Branch>(root);
    if (branch.length > 1) return { root, height };
    this.#values.delete(this.#prefix + root);
    const [[, child]] = branch as [[string, number]];
    return this.#collapseRoot({ root: child, height: height - 1 });
  }
}

/** Number of keys in the sorted list `keys` that are less than `key`. */
function countBefore(keys: readonly string[], key: string): number {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
