import { seenDownTo, seenUpTo } from "../../interface/state-observer.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import { Branch } from "./branch.ts";
import { HEAD, type Head, IndexNodes, type NodeRecords } from "./index-nodes.ts";
import type { Leaf } from "./leaf.ts";

/** Encoded size above which a node is split. */
const NODE_BYTES_MAX = 1_024;
/** A node with fewer keys than this is never split, however long the keys are. */
const SPLIT_KEYS_MIN = 4;

/** A branch on the path to a leaf, and the index of the child that the path follows. */
interface Step {
  readonly id: number;
  readonly branch: Branch;
  readonly at: number;
  readonly parent: Step | null;
}

/** A leaf and the path from the leaf to the root. */
interface LeafPath {
  readonly id: number;
  readonly leaf: Leaf;
  readonly parent: Step | null;
}

/**
 * The keys of one collection or the rows of one index, sorted by UTF-16 code units. The index is a B+ tree
 * whose nodes are stored in the same map as the collection's values. A new key usually changes one node of
 * about a kilobyte. The tree's shape depends on the order of the changes, which is the same at all replicas.
 */
export class KeyIndex {
  readonly #changes: NodeRecords;
  readonly #nodes: IndexNodes;
  /** The name of the index, and of the record with its size. */
  readonly #name: string;
  /** Counts changes, so that an iterator can detect a change during the iteration. */
  #version = 0;

  constructor(changes: NodeRecords, prefix: string) {
    this.#changes = changes;
    this.#name = prefix;
    this.#nodes = (changes.indexes.get(prefix) as IndexNodes | undefined) ?? new IndexNodes(changes, prefix);
    changes.indexes.set(prefix, this.#nodes);
  }

  get size(): number {
    this.#changes.observer?.read(this.#name);
    return this.#nodes.head().size;
  }

  /** Adds a key, which must not be in the index yet. */
  add(key: string): void {
    this.#changes.observer?.wroteKey(this.#name, key);
    const nodes = this.#nodes;
    const { id, leaf, parent } = this.#find(key, "change");
    let { size, root, height, next } = nodes.head();
    leaf.add(key);
    nodes.write(id, leaf);
    let split = this.#splitIfLarge(leaf);
    for (let step = parent; split !== null; step = step.parent) {
      nodes.write(next, split.half);
      if (step === null) {
        nodes.write(next + 1, new Branch(["", split.first], [root, next]));
        root = next + 1;
        height = height + 1;
        next = next + 2;
        break;
      }
      step.branch.insert(step.at + 1, split.first, next);
      nodes.write(step.id, step.branch);
      next += 1;
      split = this.#splitIfLarge(step.branch);
    }
    this.#writeHead({ height, next, root, size: size + 1 });
  }

  /** Removes a key, which must be in the index. */
  remove(key: string): void {
    this.#changes.observer?.wroteKey(this.#name, key);
    const nodes = this.#nodes;
    let { id, leaf, parent } = this.#find(key, "change");
    let { size, root, height, next } = nodes.head();
    leaf.remove(key);
    let left: Leaf | Branch = leaf;
    while (left.isEmpty && parent !== null) {
      nodes.delete(id);
      parent.branch.remove(parent.at);
      ({ id, branch: left, parent } = parent);
    }
    nodes.write(id, left);
    // A root with a single child gives way to that child.
    for (; height > 0; height -= 1) {
      const branch = nodes.branch(root, false);
      if (branch.ids.length > 1) break;
      nodes.delete(root);
      root = branch.ids[0] as number;
    }
    this.#writeHead({ height, next, root, size: size - 1 });
  }

  /** Deletes what an index without keys still stores. */
  discardEmpty(): void {
    for (const id of [this.#nodes.head().root, HEAD]) this.#nodes.delete(id);
  }

  /**
   * Deletes up to `count` nodes, and returns whether the whole index is deleted. After the first call, the
   * index can no longer be read.
   */
  discard(count: number): boolean {
    const head = this.#nodes.head();
    const next = Math.max(0, head.next - count);
    for (let id = next; id < head.next; id += 1) this.#nodes.delete(id);
    if (next === 0) this.#nodes.delete(HEAD);
    else this.#writeHead({ ...head, next });
    return next === 0;
  }

  /**
   * Yields the keys in `[from, to)` in ascending order. Insertions and removals during the iteration are
   * visible for keys that the iteration has not reached yet.
   */
  *ascending(from: string, to?: string): Generator<string> {
    const seen = this.#changes.observer?.readRange(this.#name, from, to);
    for (let start: string | undefined = from; start !== undefined;) {
      const path = this.#find(start, "at");
      const version = this.#version;
      const { keys, hasHigher } = path.leaf.between(start, to);
      start = hasHigher ? undefined : upperBoundOf(path);
      for (const key of keys) {
        yield seenUpTo(seen, key);
        if (version === this.#version) continue;
        start = `${key}\0`; // The smallest string after `key`.
        break;
      }
    }
    if (seen !== undefined) seen.to = to;
  }

  /** Like {@link ascending}, in descending order. */
  *descending(from: string, to?: string): Generator<string> {
    const seen = this.#changes.observer?.readRange(this.#name, from, to);
    for (let end = to; end !== "";) {
      const path = this.#find(end, "before");
      const version = this.#version;
      const { keys, hasLower } = path.leaf.between(from, end);
      end = hasLower ? "" : lowerBoundOf(path);
      for (const key of keys.reverse()) {
        yield seenDownTo(seen, key);
        if (version === this.#version) continue;
        end = key;
        break;
      }
    }
    if (seen !== undefined) seen.from = from;
  }

  #splitIfLarge(node: Leaf | Branch): { first: string; half: Leaf | Branch } | null {
    return node.length > NODE_BYTES_MAX ? node.split(SPLIT_KEYS_MIN, this.#changes.searchesNodes) : null;
  }

  #writeHead(head: Head): void {
    this.#version += 1;
    this.#nodes.write(HEAD, head);
  }

  /** Finds the leaf for a key, or for the keys just before that key. Undefined follows all keys. */
  #find(key: string | undefined, purpose: "at" | "before" | "change"): LeafPath {
    const { root, height } = this.#nodes.head();
    let id = root;
    let parent: Step | null = null;
    for (let level = height; level > 0; level -= 1) {
      const branch = this.#nodes.branch(id, purpose === "change");
      const at = key === undefined ? branch.ids.length - 1 : branch.find(key, purpose === "before");
      parent = { id, branch, at, parent };
      id = branch.ids[at] as number;
    }
    return { id, leaf: this.#nodes.leaf(id), parent };
  }
}

/** Inclusive; empty for the first leaf. */
function lowerBoundOf({ parent }: LeafPath | Step): string {
  if (parent === null) return "";
  return parent.at > 0 ? (parent.branch.bounds[parent.at] as string) : lowerBoundOf(parent);
}

/** Exclusive; undefined for the last leaf. */
function upperBoundOf({ parent }: LeafPath | Step): string | undefined {
  return parent === null ? undefined : (parent.branch.bounds[parent.at + 1] ?? upperBoundOf(parent));
}

// The iterators of a collection inherit from these generators.
freezeClass(KeyIndex);
