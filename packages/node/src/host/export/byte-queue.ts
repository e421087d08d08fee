/**
 * Reads a stream of chunks in pieces of any length. Waiting and taking are separate, so that most pieces need
 * no promise.
 */
export class ByteQueue {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #chunks: Uint8Array[] = [];
  /** The number of bytes that were already taken from the first chunk. */
  #firstChunkOffset = 0;
  #length = 0;
  #position = 0;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  /** Bytes that can be taken now. */
  get length(): number {
    return this.#length;
  }

  /** The number of bytes that were taken from the stream so far. */
  get position(): number {
    return this.#position;
  }

  /** Waits until `length` bytes can be taken. Returns false if the stream ends before that. */
  async fill(length: number): Promise<boolean> {
    while (this.#length < length) {
      const next = await this.#source.next();
      if (next.done === true) return false;
      const { buffer, byteOffset, byteLength } = next.value;
      this.#chunks.push(new Uint8Array(buffer, byteOffset, byteLength));
      this.#length += byteLength;
    }
    return true;
  }

  /**
   * Takes `length` bytes, which {@link fill} must have made available. The result may be a view into a chunk.
   */
  take(length: number): Uint8Array {
    const first = this.#takeOfChunk(length);
    if (first.length === length) return first;
    const bytes = new Uint8Array(length);
    bytes.set(first);
    for (let filled = first.length; filled < length;) {
      const piece = this.#takeOfChunk(length - filled);
      bytes.set(piece, filled);
      filled += piece.length;
    }
    return bytes;
  }

  /** Ends the stream. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }

  #takeOfChunk(most: number): Uint8Array {
    const chunk = this.#chunks[0] ?? new Uint8Array(0);
    const piece = chunk.subarray(this.#firstChunkOffset, this.#firstChunkOffset + most);
    this.#firstChunkOffset += piece.length;
    this.#length -= piece.length;
    this.#position += piece.length;
    if (this.#firstChunkOffset === chunk.length) {
      this.#chunks.shift();
      this.#firstChunkOffset = 0;
    }
    return piece;
  }
}
