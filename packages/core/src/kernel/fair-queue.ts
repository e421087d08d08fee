type Path = readonly [string, ...unknown[]] | readonly string[];
type Level<Item> = Map<unknown, Level<Item> | Item>;

/**
 * Items that wait under paths of equal length, such as organisation, user and session. At each level of the paths,
 * the names take turns, one item at a time (hierarchical round robin).
 */
export class FairQueue<Item extends object> {
  readonly #root: Level<Item> = new Map();
  /** Only this class changes the size. */
  size = 0;

  /** An item that waits under this path already keeps its turn. */
  add(path: Path, item: Item): void {
    let level = this.#root;
    for (const name of path.slice(0, -1)) {
      if (!level.has(name)) level.set(name, new Map());
      level = level.get(name) as Level<Item>;
    }
    this.size -= level.size;
    this.size += level.set(path.at(-1), item).size;
  }

  delete(path: Path): void {
    this.#deleteIn(this.#root, path);
  }

  /** Removes the item whose turn it is, and returns that item with the first name of its path. Given names have the turn. */
  take(...names: [first?: string | undefined, second?: unknown]): readonly [string, Item] | undefined {
    return this.size === 0 ? undefined : (this.#takeFrom(this.#root, names) as [string, Item]);
  }

  /** The next item of each second name, under the first name whose turn it is. */
  get candidates(): Item[] {
    const nextOf = (below: Level<Item> | Item): Item =>
      below instanceof Map ? nextOf(below.values().next().value as Level<Item> | Item) : below;
    const [level] = this.#root.values();
    return level instanceof Map ? [...level.values()].map(nextOf) : [];
  }

  /**
   * The first names in the order of their turns, or the second names under `first`. The iterator comes back to a name
   * that still has items after a `take`.
   */
  names(first?: string): IteratorObject<string> {
    const level = first === undefined ? this.#root : this.#root.get(first);
    return (level instanceof Map ? level.keys() : [].values()) as IteratorObject<string>;
  }

  /** Whether an item waits under this first name. */
  has(first: string): boolean {
    return this.#root.has(first);
  }

  #deleteIn(level: Level<Item>, [name, ...rest]: readonly unknown[]): void {
    const below = level.get(name);
    if (below instanceof Map) {
      this.#deleteIn(below, rest);
      if (below.size === 0) level.delete(name);
    } else if (level.delete(name)) this.size -= 1;
  }

  #takeFrom(level: Level<Item>, [name = level.keys().next().value, ...rest]: unknown[]): [unknown, Item] {
    const below = level.get(name) as Level<Item> | Item;
    level.delete(name);
    if (!(below instanceof Map)) {
      this.size -= 1;
      return [name, below];
    }
    const [, item] = this.#takeFrom(below, rest);
    if (below.size > 0) level.set(name, below);
    return [name, item];
  }
}
