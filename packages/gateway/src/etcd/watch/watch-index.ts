import { contains, type Interval } from "@destiny/core/key-value/bytes";
import type { Scope } from "./watch-scope.ts";

/** A set of watches that finds those of a key with one lookup for each length of their scopes' keys. */
export class WatchIndex<Item extends { readonly keys: Interval; readonly scope: Scope }> {
  readonly #byLength = new Map<number, Map<string, Set<Item>>>();

  get isEmpty(): boolean {
    return this.#byLength.size === 0;
  }

  add(item: Item): void {
    const prefix = textOf(item.scope.key);
    const byPrefix = this.#byLength.get(prefix.length) ?? new Map<string, Set<Item>>();
    byPrefix.set(prefix, (byPrefix.get(prefix) ?? new Set<Item>()).add(item));
    this.#byLength.set(prefix.length, byPrefix);
  }

  delete(item: Item): void {
    const prefix = textOf(item.scope.key);
    const byPrefix = this.#byLength.get(prefix.length);
    byPrefix?.get(prefix)?.delete(item);
    if (byPrefix?.get(prefix)?.size === 0) byPrefix.delete(prefix);
    if (byPrefix?.size === 0) this.#byLength.delete(prefix.length);
  }

  of(key: Uint8Array): Item[] {
    const text = textOf(key);
    const found: Item[] = [];
    for (const [length, byPrefix] of this.#byLength) {
      for (const item of byPrefix.get(text.slice(0, length)) ?? [])
        if (contains(item.keys, key)) found.push(item);
    }
    return found;
  }

  all(): Item[] {
    return [...this.#byLength.values()].flatMap((byPrefix) =>
      [...byPrefix.values()].flatMap((set) => [...set]),
    );
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}
