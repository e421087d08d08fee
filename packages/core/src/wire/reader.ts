import { DIGEST_BYTES, type Digest } from "../kernel/ids.ts";

/**
 * Bytes from a peer, a client or a disk are malformed. The code that received the bytes must catch this
 * error.
 */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

/** Returns the result of `decode`, or null if `decode` throws a {@link DecodeError}. */
export function unlessMalformed<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/**
 * Decodes the fields that {@link Writer} encodes. Throws {@link DecodeError} for malformed input. The bytes
 * are read one by one, because creating a DataView would take longer than reading most messages.
 */
export class Reader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  /**
   * The input's `ArrayBuffer`, cached by the first call of `raw`. Getting it costs twice as much as creating
   * a view.
   */
  #buffer: ArrayBufferLike | null = null;

  constructor(bytes: Uint8Array) {
    // Subclasses are converted to a plain Uint8Array, because Buffer's `slice` returns a view instead of a
    // copy.
    const plain = bytes.constructor === Uint8Array;
    this.#bytes = plain ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  u8(): number {
    const byte = this.#bytes[this.#offset] ?? endsTooEarly();
    this.#offset += 1;
    return byte;
  }

  u16(): number {
    const at = this.#offset;
    const last = this.#bytes[at + 1] ?? endsTooEarly();
    this.#offset = at + 2;
    return (this.#bytes[at] as number) | (last << 8);
  }

  u32(): number {
    const at = this.#offset;
    let value = this.#bytes[at + 3] ?? endsTooEarly();
    for (let i = 2; i >= 0; i -= 1) value = value * 256 + (this.#bytes[at + i] as number);
    this.#offset = at + 4;
    return value;
  }

  u48(): number {
    const at = this.#offset;
    let value = this.#bytes[at + 5] ?? endsTooEarly();
    for (let i = 4; i >= 0; i -= 1) value = value * 256 + (this.#bytes[at + i] as number);
    this.#offset = at + 6;
    return value;
  }

  /** Reads 0 or 1. Any other byte is rejected as non-canonical. */
  flag(): boolean {
    const byte = this.u8();
    if (byte > 1) throw new DecodeError("a flag is 0 or 1");
    return byte === 1;
  }

  digest(): Digest {
    return digestAt(this.#bytes, this.#consume(DIGEST_BYTES));
  }

  /** A view of the next `length` bytes. The view keeps the whole frame in memory, so copy long-lived data. */
  raw(length: number): Uint8Array {
    const at = this.#consume(length);
    this.#buffer ??= this.#bytes.buffer;
    return new Uint8Array(this.#buffer, this.#bytes.byteOffset + at, length);
  }

  /** Reads a 32-bit length and returns a view of that many bytes. */
  bytes(lengthMax: number): Uint8Array {
    const length = this.u32();
    if (length > lengthMax) tooLong(length, lengthMax);
    return this.raw(length);
  }

  /** Like {@link bytes}, without making a view. */
  skipBytes(lengthMax: number): void {
    const length = this.u32();
    if (length > lengthMax) tooLong(length, lengthMax);
    this.#consume(length);
  }

  /**
   * Reads the number of items of a list. Rejects a number above `countMax`, or a number of items of at least
   * `bytesEach` bytes that the remaining input cannot hold.
   */
  count(countMax: number, bytesEach: number): number {
    const count = this.u32();
    if (count > countMax || count * bytesEach > this.remaining)
      throw new DecodeError("more items than allowed");
    return count;
  }

  /** Checks that all input was consumed. Trailing bytes are rejected as non-canonical. */
  end(): void {
    if (this.#offset < this.#bytes.length) throw new DecodeError(`${this.remaining} bytes after the end`);
  }

  #consume(count: number): number {
    const at = this.#offset;
    if (count > this.#bytes.length - at) endsTooEarly();
    this.#offset = at + count;
    return at;
  }
}

function tooLong(length: number, lengthMax: number): never {
  throw new DecodeError(`a field of ${length} bytes, above its limit of ${lengthMax}`);
}

function endsTooEarly(): never {
  throw new DecodeError("ends too early");
}

/** Converts 32 bytes to a `Digest`, the string form that can be compared with `===`. */
export function toDigest(bytes: Uint8Array): Digest {
  if (bytes.length !== DIGEST_BYTES) throw new DecodeError("a digest has 32 bytes");
  return digestAt(bytes, 0);
}

/** Scratch space of {@link digestAt}. */
const CODES: number[] = Array.from({ length: DIGEST_BYTES }, () => 0);

/** The digest that lies in an array from an offset on. */
export function digestAt(bytes: Uint8Array, at: number): Digest {
  for (let i = 0; i < DIGEST_BYTES; i += 1) CODES[i] = bytes[at + i] as number;
  // One call creates a flat string. Appending characters would create a rope with one part per character,
  // which takes twelve times the memory.
  return String.fromCharCode(...CODES);
}

/** The bytes of a digest. */
export function fromDigest(digest: Digest): Uint8Array {
  const bytes = new Uint8Array(DIGEST_BYTES);
  for (let i = 0; i < DIGEST_BYTES; i += 1) bytes[i] = digest.charCodeAt(i);
  return bytes;
}
