/** Both ends of a connection must have the same limits, so other limits need another ALPN name. */
export const KEPT_LIMITS = { count: 512, bytes: 4_194_304 } as const;

/**
 * The newest view changes and new views in one direction of a connection. Both ends add the same messages in
 * the same order. So the sender can repeat a message by its index, and the receiver delivers its own copy.
 */
export class KeptMessages<Item extends { readonly length: number }> {
  readonly #items: Item[] = [];
  #bytes = 0;

  /** Oldest first. */
  get items(): readonly Item[] {
    return this.#items;
  }

  /** Keeps a message of any length, and forgets older ones above the limits. */
  add(item: Item): void {
    const items = this.#items;
    this.#bytes += item.length;
    while (items.length >= KEPT_LIMITS.count || (items.length > 0 && this.#bytes > KEPT_LIMITS.bytes))
      this.#bytes -= (items.shift() as Item).length;
    items.push(item);
  }
}
