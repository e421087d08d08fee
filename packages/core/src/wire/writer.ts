import { DIGEST_BYTES, type Digest } from "../kernel/ids.ts";
import { violated } from "../kernel/invariant.ts";
import { pooledBytes } from "./pooled-bytes.ts";

/**
 * Writes little-endian fields into a growing buffer. A value out of range violates an invariant. The bytes
 * are written one by one, because creating a DataView would take longer than writing most messages.
 */
export class Writer {
  #bytes: Uint8Array;
  #length = 0;

  /** `room` is the initial capacity in bytes, or an existing buffer to write into. */
  constructor(room: number | Uint8Array = 256) {
    this.#bytes = typeof room === "number" ? new Uint8Array(room) : room;
  }

  /** A writer on a shared buffer, for bytes that are not kept for long: see {@link pooledBytes}. */
  static pooled(capacity: number): Writer {
    return new Writer(pooledBytes(capacity));
  }

  get length(): number {
    return this.#length;
  }

  /** Returns the written bytes without copying them. Do not write afterwards. */
  finish(): Uint8Array {
    return this.#length === this.#bytes.length ? this.#bytes : this.#bytes.subarray(0, this.#length);
  }

  /** A view of bytes that have been written. Further writing leaves it as it is. */
  view(start: number, end: number): Uint8Array {
    return this.#bytes.subarray(start, end);
  }

  /** Ensures capacity for `count` more bytes, with at most one allocation. */
  reserve(count: number): this {
    if (this.#length + count > this.#bytes.length) this.#grow(count);
    return this;
  }

  u8(value: number): this {
    if (value !== (value & 0xff)) violated("an 8-bit field");
    const at = this.#length;
    const bytes = at + 1 > this.#bytes.length ? this.#grow(1) : this.#bytes;
    bytes[at] = value;
    this.#length = at + 1;
    return this;
  }

  u16(value: number): this {
    if (value !== (value & 0xffff)) violated("a 16-bit field");
    const at = this.#length;
    const bytes = at + 2 > this.#bytes.length ? this.#grow(2) : this.#bytes;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    this.#length = at + 2;
    return this;
  }

  u32(value: number): this {
    if (value !== value >>> 0) violated("a 32-bit field");
    const at = this.#length;
    const bytes = at + 4 > this.#bytes.length ? this.#grow(4) : this.#bytes;
    for (let i = 0; i < 4; i += 1) bytes[at + i] = value >>> (8 * i);
    this.#length = at + 4;
    return this;
  }

  /** Writes an integer of 48 bits, as used for views, sequence numbers and timestamps. */
  u48(value: number): this {
    if (!(Number.isInteger(value) && value >= 0 && value < 2 ** 48)) violated("a 48-bit field");
    const at = this.#length;
    const bytes = at + 6 > this.#bytes.length ? this.#grow(6) : this.#bytes;
    for (let i = 0; i < 4; i += 1) bytes[at + i] = value >>> (8 * i);
    const high = Math.floor(value / 0x1_0000_0000);
    bytes[at + 4] = high;
    bytes[at + 5] = high >>> 8;
    this.#length = at + 6;
    return this;
  }

  digest(digest: Digest): this {
    if (digest.length !== DIGEST_BYTES) violated("a digest has 32 bytes");
    const at = this.#length;
    const bytes = at + DIGEST_BYTES > this.#bytes.length ? this.#grow(DIGEST_BYTES) : this.#bytes;
    for (let i = 0; i < DIGEST_BYTES; i += 1) bytes[at + i] = digest.charCodeAt(i);
    this.#length = at + DIGEST_BYTES;
    return this;
  }

  /** Writes digests without their number. */
  digests(digests: readonly Digest[]): this {
    const length = digests.length * DIGEST_BYTES;
    const bytes = this.#length + length > this.#bytes.length ? this.#grow(length) : this.#bytes;
    for (const digest of digests) {
      if (digest.length !== DIGEST_BYTES) violated("a digest has 32 bytes");
      const at = this.#length;
      for (let i = 0; i < DIGEST_BYTES; i += 1) bytes[at + i] = digest.charCodeAt(i);
      this.#length = at + DIGEST_BYTES;
    }
    return this;
  }

  /** Writes bytes without a length prefix. */
  raw(source: Uint8Array): this {
    const at = this.#length;
    const bytes = at + source.length > this.#bytes.length ? this.#grow(source.length) : this.#bytes;
    bytes.set(source, at);
    this.#length = at + source.length;
    return this;
  }

  /** Writes bytes with a 32-bit length prefix. */
  bytes(source: Uint8Array): this {
    return this.u32(source.length).raw(source);
  }

  /** Replaces the buffer by one with room for `count` more bytes, and returns the new buffer. */
  #grow(count: number): Uint8Array {
    const grown = new Uint8Array(Math.max(this.#length + count, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    return grown;
  }
}
