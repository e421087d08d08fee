import { compareBytes } from "../../kernel/bytes.ts";
import { sameBytes } from "../../wire/clients/reply.ts";
import type { Entry, OrderedEntries, OrderedRange, ScannedPage } from "../entries.ts";
import type { HotNodes } from "../hot-nodes.ts";
import type { Move, MoveProgress } from "../move.ts";
import type { Branch } from "../node.ts";
import { SortedTree } from "../sorted/sorted-tree.ts";
import { addTo, type Total } from "../totals.ts";
import type { TreeChanges } from "../tree-changes.ts";
import { ORDERED_PART, type TreeContent } from "../tree-content.ts";
import type { Trie } from "./trie.ts";

/** An entry costs its bytes, and more for its place. State digests depend on these figures. */
export const STEP_COSTS = {
  /** A step ends with the entry that reaches this cost. */
  max: 524_288,
  /** Hashed entries come in no order, so each changes another page of the new tree. */
  hashedEntry: 1_024,
  orderedEntry: 192,
} as const;

/** The ordered part is the last. No entry has the part 0, whose cell holds the new tree. */
const PARTS = Array.from({ length: ORDERED_PART }, (_, index) => index + 1);

type Writable = Pick<OrderedEntries, "get" | "put" | "delete">;

/**
 * The state between a raise from feature level 9 and the end of the move (packages/core/src/state-tree/README.md). Each
 * key is either in the old trees or in the new one, which hangs in the old root.
 */
export class MovingTree implements TreeContent, Move {
  readonly ordered: OrderedEntries;
  readonly #old: Trie;
  readonly #new: SortedTree;
  readonly #onEnd: (moved: SortedTree) => void;

  /** `onEnd` is called by the last step. This object must not be used afterwards. */
  constructor(nodes: HotNodes, changes: TreeChanges, old: Trie, onEnd: (moved: SortedTree) => void) {
    this.#old = old;
    this.#new = new SortedTree(nodes, changes, old.sortedRoot ?? undefined);
    this.#onEnd = onEnd;
    this.ordered = new JoinedOrder(old.ordered, this.#new.ordered);
  }

  get root(): Branch {
    this.#old.hang(this.#new.root);
    return this.#old.root;
  }

  get progress(): MoveProgress {
    const sizeOf = (tree: TreeContent): number => PARTS.reduce((sum, part) => sum + tree.bytesOf(part), 0);
    return { movedBytes: sizeOf(this.#new), remainingBytes: sizeOf(this.#old) };
  }

  bytesOf(first: number): number {
    return this.#old.bytesOf(first) + this.#new.bytesOf(first);
  }

  get(key: Uint8Array, isBrief?: boolean): Uint8Array | undefined {
    return this.#new.get(key, isBrief) ?? (this.#mayBeOld(key) ? this.#old.get(key, isBrief) : undefined);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return this.#mayBeOld(key) ? putMoving(this.#old, this.#new, key, value) : this.#new.put(key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.#new.delete(key) || (this.#mayBeOld(key) && this.#old.delete(key));
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#new.readAhead(keys);
    this.#old.readAhead(keys);
  }

  *entries(): Generator<Entry> {
    yield* this.#old.entries();
    yield* this.#new.entries();
  }

  *part(first: number): Generator<Entry> {
    yield* this.#old.part(first);
    yield* this.#new.part(first);
  }

  /** The old tree comes first, so a key that moves during a scan is not missed. Only new positions begin with the part. */
  scan(part: number, position: Uint8Array): ScannedPage {
    if (position[0] === part) return this.#new.scan(part, position);
    const { entries, next } = this.#old.scan(part, position);
    return { entries, next: next ?? Uint8Array.of(part) };
  }

  /** Takes the first entries of the old trees. These have no emptied pages to pass, so a step needs no cursor. */
  step(): void {
    let budget: number = STEP_COSTS.max;
    for (const part of PARTS) {
      if (budget > 0 && this.#old.bytesOf(part) > 0)
        budget = part === ORDERED_PART ? this.#moveOrdered(budget) : this.#moveHashed(part, budget);
    }
    if (this.progress.remainingBytes > 0) return;
    this.#old.release();
    this.#onEnd(this.#new);
  }

  /** Returns what is left of the budget. */
  #moveHashed(part: number, budget: number): number {
    const { entries, left } = firstEntries(this.#old.part(part), budget, STEP_COSTS.hashedEntry);
    this.#new.readAhead(() => entries.map(({ key }) => key));
    moveEntries(entries, this.#old, this.#new);
    return left;
  }

  /** The old trees must have no other entries. */
  #moveOrdered(budget: number): number {
    const { entries, left } = firstEntries(this.#old.entries(), budget, STEP_COSTS.orderedEntry);
    moveEntries(entries, this.#old.ordered, this.#new.ordered);
    return left;
  }

  /** Spares the digest of a key whose part has moved. */
  #mayBeOld(key: Uint8Array): boolean {
    return this.#old.bytesOf(key[0] as number) > 0;
  }
}

/** The ordered entries of both trees. */
class JoinedOrder implements OrderedEntries {
  readonly #old: OrderedEntries;
  readonly #new: OrderedEntries;

  constructor(old: OrderedEntries, moved: OrderedEntries) {
    this.#old = old;
    this.#new = moved;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#new.get(key) ?? this.#old.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): boolean {
    return putMoving(this.#old, this.#new, key, value);
  }

  delete(key: Uint8Array): boolean {
    return this.#new.delete(key) || this.#old.delete(key);
  }

  readAhead(keys: () => readonly Uint8Array[]): void {
    this.#new.readAhead?.(keys);
    this.#old.readAhead?.(keys);
  }

  keys(range: OrderedRange): Uint8Array[] {
    const sign = range.reverse ? -1 : 1;
    const keys = this.#old.keys(range).concat(this.#new.keys(range));
    return keys.sort((a, b) => sign * compareBytes(a, b)).slice(0, range.limit);
  }

  total(from: Uint8Array, to: Uint8Array, withSums?: boolean): Total {
    const total = this.#new.total(from, to, withSums);
    const { count, sums } = this.#old.total(from, to, withSums);
    addTo(total, count, sums);
    return total;
  }
}

/**
 * Sets a value in the new tree, and says whether the key had one. An equal value stays where it is, because only
 * some replicas write it again after a restart.
 */
function putMoving(old: Writable, moved: Writable, key: Uint8Array, value: Uint8Array): boolean {
  const before = old.get(key, true);
  if (before === undefined) return moved.put(key, value);
  if (!sameBytes(before, value)) moveEntries([{ key, value }], old, moved);
  return true;
}

function moveEntries(entries: readonly Entry[], old: Writable, moved: Writable): void {
  for (const { key, value } of entries) {
    moved.put(key, value);
    old.delete(key);
  }
}

/** The first entries up to the one that uses up the budget, and what they leave of it. */
function firstEntries(all: Iterable<Entry>, budget: number, entryCost: number) {
  const entries: Entry[] = [];
  let left = budget;
  for (const entry of all) {
    entries.push(entry);
    left -= entryCost + entry.key.length + entry.value.length;
    if (left <= 0) break;
  }
  return { entries, left };
}
