/** A map with at most so many keys: a further one replaces the key that was added first. */
export class BoundedMap<Key, Value> {
  readonly #sizeMax: number;
  readonly #values = new Map<Key, Value>();
  /** In a ring. To find the first key of a `Map`, V8 passes all that were deleted before it. */
  readonly #keys: Key[] = [];
  #next = 0;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get(key: Key): Value | undefined {
    return this.#values.get(key);
  }

  /** A key that is there keeps its age. */
  set(key: Key, value: Value): void {
    const { size } = this.#values;
    this.#values.set(key, value);
    if (this.#values.size === size) return;
    if (size === this.#sizeMax) this.#values.delete(this.#keys[this.#next] as Key);
    this.#keys[this.#next] = key;
    this.#next = (this.#next + 1) % this.#sizeMax;
  }
}
