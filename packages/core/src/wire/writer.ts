import { DIGEST_BYTES, type Digest } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import { pooledBytes } from "./pooled-bytes.ts";

/** Writes little-endian fields into a growing buffer. A value out of range violates an invariant. */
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

  /** Ensures capacity for `count` more bytes, with at most one allocation. */
  reserve(count: number): this {
    const needed = this.#length + count;
    if (needed > this.#bytes.length) this.#grow(needed);
    return this;
  }

  u8(value: number): this {
    invariant(Number.isInteger(value) && value >= 0 && value <= 0xff, "an 8-bit field");
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    invariant(Number.isInteger(value) && value >= 0 && value <= 0xffff, "a 16-bit field");
    this.#writeLittleEndian(value, 2);
    return this;
  }

  u32(value: number): this {
    invariant(Number.isInteger(value) && value >= 0 && value <= 0xffff_ffff, "a 32-bit field");
    this.#writeLittleEndian(value, 4);
    return this;
  }

  /** Writes an integer of 48 bits, as used for views, sequence numbers and timestamps. */
  u48(value: number): this {
    invariant(Number.isInteger(value) && value >= 0 && value < 2 ** 48, "a 48-bit field");
    this.#writeLittleEndian(value | 0, 4);
    this.#writeLittleEndian(Math.floor(value / 0x1_0000_0000), 2);
    return this;
  }

  digest(digest: Digest): this {
    invariant(digest.length === DIGEST_BYTES, "a digest has 32 bytes");
    const at = this.#reserve(DIGEST_BYTES);
    const bytes = this.#bytes;
    for (let i = 0; i < DIGEST_BYTES; i += 1) bytes[at + i] = digest.charCodeAt(i);
    return this;
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes bytes with a 32-bit length prefix. */
  bytes(bytes: Uint8Array): this {
    return this.u32(bytes.length).raw(bytes);
  }

  /**
   * Writes the lowest `count` bytes of an integer, little-endian. Creating a DataView would take longer than
   * writing most messages.
   */
  #writeLittleEndian(value: number, count: number): void {
    const at = this.#reserve(count); // Must come first, because `#reserve` may replace the buffer.
    for (let i = 0; i < count; i += 1) this.#bytes[at + i] = value >>> (8 * i);
  }

  #reserve(count: number): number {
    const at = this.#length;
    const needed = at + count;
    if (needed > this.#bytes.length) this.#grow(needed);
    this.#length = needed;
    return at;
  }

  #grow(needed: number): void {
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}
