import type { StateRequest } from "@destiny/core/effects/effects";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { Store } from "../../store/store.ts";

/** Reads pieces of saved pages for peers. The last page is cached, as one page may span many pieces. */
export class PageReader {
  readonly #store: Pick<Store, "pageForPeer">;
  #cachedPage: { readonly seq: SequenceNumber; readonly index: number; readonly bytes: Uint8Array } | null =
    null;

  constructor(store: Pick<Store, "pageForPeer">) {
    this.#store = store;
  }

  /**
   * The pieces of pages that a peer has requested; null if the store lacks the checkpoint or one of the
   * pieces, or cannot read one.
   */
  pieces({ seq, pieces }: StateRequest): Uint8Array[] | null {
    const found: Uint8Array[] = [];
    for (const { index, offset, length } of pieces) {
      const page = this.#page(seq, index);
      if (page === undefined || page.length < offset + length) return null;
      found.push(page.subarray(offset, offset + length));
      this.#cachedPage = length < page.length ? { seq, index, bytes: page } : null;
    }
    return found;
  }

  #page(seq: SequenceNumber, index: number): Uint8Array | undefined {
    const last = this.#cachedPage;
    if (last !== null && last.seq === seq && last.index === index) return last.bytes;
    return this.#store.pageForPeer(seq, index);
  }
}
