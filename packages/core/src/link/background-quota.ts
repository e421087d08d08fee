import { WINDOW_BYTES_MIN } from "../kernel/flow.ts";

/**
 * On saturated links, this many bytes of bulk allow one byte of background traffic: a quarter of all bytes.
 */
const BULK_PER_BACKGROUND_BYTE = 3;

/**
 * Limits catch-up, state transfer and exports together to a quota, a fraction of what a replica sends, while its links
 * are saturated. The senders have equal parts of that quota, so a peer that asks for much does not starve
 * another.
 */
export class BackgroundQuota {
  readonly #links: { readonly areSaturated: boolean };
  /** How far each sender is ahead of its quota. */
  readonly #aheadBytes = new Map<object, number>();

  constructor(links: { readonly areSaturated: boolean }) {
    this.#links = links;
  }

  /** Whether `sender`, which is any object that stands for a connection, may send now. */
  allows(sender: object): boolean {
    return (this.#aheadBytes.get(sender) ?? 0) < WINDOW_BYTES_MIN || !this.#links.areSaturated;
  }

  onBackgroundSent(sender: object, bytes: number): void {
    if (this.#links.areSaturated) this.#aheadBytes.set(sender, (this.#aheadBytes.get(sender) ?? 0) + bytes);
    else this.#aheadBytes.clear();
  }

  onBulkSent(bytes: number): void {
    const part = bytes / BULK_PER_BACKGROUND_BYTE / this.#aheadBytes.size;
    for (const [sender, ahead] of this.#aheadBytes) {
      if (ahead > part) this.#aheadBytes.set(sender, ahead - part);
      else this.#aheadBytes.delete(sender);
    }
  }
}
