import type { Entries } from "@destiny/core/state-tree/entries";
import type { EntryBytes, Position, SortedEntries } from "@destiny/core/state-tree/sorted-entries";
import { inScope } from "../program/command-scope.ts";

/** Wraps a service's entries so that each access runs in the replica's scope, where the store may use the clock. */
export function unguardedEntries(entries: Entries): Entries {
  const { tree, ordered } = entries;
  let last: UnguardedSorted | undefined;
  return {
    sorted() {
      const target = entries.sorted?.();
      if (last?.target !== target) last = target && new UnguardedSorted(target);
      return last;
    },
    ordered: ordered && {
      get: (key) => inScope("replica", () => ordered.get(key)),
      put: (key, value) => inScope("replica", () => ordered.put(key, value)),
      delete: (key) => inScope("replica", () => ordered.delete(key)),
      keys: (range) => inScope("replica", () => ordered.keys(range)),
      total: (...given) => inScope("replica", () => ordered.total(...given)),
    },
    tree: tree && {
      generation: tree.generation,
      hash: (...parts) => inScope("replica", () => tree.hash(...parts)),
      scan: (position) => inScope("replica", () => tree.scan(position)),
    },
    get: (key, isBrief) => inScope("replica", () => entries.get(key, isBrief)),
    put: (key, value) => inScope("replica", () => entries.put(key, value)),
    delete: (key) => inScope("replica", () => entries.delete(key)),
    *entries() {
      const iterator = inScope("replica", () => entries.entries()[Symbol.iterator]());
      const next = () => inScope("replica", () => iterator.next());
      for (let step = next(); step.done !== true; step = next()) yield step.value;
    },
  };
}

class UnguardedSorted implements SortedEntries {
  readonly target: SortedEntries;

  constructor(target: SortedEntries) {
    this.target = target;
  }

  find(bytes: Uint8Array, start: number, end: number): Position {
    return inScope("replica", () => this.target.find(bytes, start, end));
  }

  step(from: Position, reverse: boolean): Position | null {
    return inScope("replica", () => this.target.step(from, reverse));
  }

  put(entry: EntryBytes, at: Position): void {
    inScope("replica", () => this.target.put(entry, at));
  }

  delete(entry: EntryBytes, at: Position): void {
    inScope("replica", () => this.target.delete(entry, at));
  }

  total(from: Uint8Array, to: Uint8Array, withSums: boolean): ReturnType<SortedEntries["total"]> {
    return inScope("replica", () => this.target.total(from, to, withSums));
  }
}
