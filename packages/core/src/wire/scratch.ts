import { encodeUtf8, writeUtf8 } from "./utf8.ts";

/**
 * A buffer for bytes that are copied or compared at once. Each result is valid until the next call. Making an array
 * takes longer than filling it, so there is one view for each length.
 */
export class Scratch {
  readonly #bytes: Uint8Array;
  readonly #views: (Uint8Array | undefined)[];

  /** A longer result gets an array of its own. */
  constructor(capacity: number) {
    // No view has the whole buffer, so a receiver can tell that it must copy.
    this.#bytes = new Uint8Array(capacity + 1).subarray(0, capacity);
    this.#views = new Array(capacity + 1).fill(undefined);
  }

  /** The first bytes of the buffer, as earlier calls have left them. */
  view(length: number): Uint8Array {
    if (length > this.#bytes.length) return new Uint8Array(length);
    this.#views[length] ??= this.#bytes.subarray(0, length);
    return this.#views[length];
  }

  /** The UTF-8 of a well-formed text. */
  encode(text: string): Uint8Array {
    const length = writeUtf8(text, this.#bytes);
    return length < 0 ? encodeUtf8(text) : this.view(length);
  }
}
