import type { ByteRange } from "../../../wire/byte-ranges.ts";

const BLOCK_BYTES = 32_768;

/**
 * Has the keys and rows that one call makes. A writer calls {@link reserve}, writes to `bytes`, and calls
 * {@link take}. No user's code may run in between, because that code may use a collection. Taken bytes stay where
 * they are until the call ends.
 */
export class CallMemory {
  bytes: Uint8Array = new Uint8Array(0);
  #used = 0;
  #size = 0;

  /** Returns the offset from which `bytes` has this much room. */
  reserve(size: number): number {
    if (this.#used + size > this.#size) {
      this.#size = Math.max(size, BLOCK_BYTES);
      this.bytes = new Uint8Array(this.#size);
      this.#used = 0;
    }
    return this.#used;
  }

  /** Keeps the reserved bytes up to an offset. */
  take(end: number): ByteRange {
    const start = this.#used;
    this.#used = end;
    return { bytes: this.bytes, start, end };
  }

  /** To be called when a call has ended. */
  clear(): void {
    this.#used = 0;
    if (this.#size === BLOCK_BYTES) return;
    this.bytes = new Uint8Array(0);
    this.#size = 0;
  }
}
