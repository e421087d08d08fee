import { Writer } from "@destiny/core/wire/writer";

/**
 * Above this size a frame's buffer grows as its bytes arrive, so that announcing a large frame takes little
 * memory.
 */
const FIRST_BUFFER_BYTES = 1_048_576;

/** Joins the chunks of one lane into frames. */
export class ChunkAssembler {
  readonly #frameBytesMax: number;
  #partial: Writer | null = null;
  #restBytes = 0;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /**
   * Whether a chunk begins a frame within the limit, or agrees with the length of the frame that it
   * continues.
   */
  accepts(chunk: Uint8Array, restBytes: number): boolean {
    const bytes = chunk.length + restBytes;
    return this.#partial === null ? bytes <= this.#frameBytesMax : bytes === this.#restBytes;
  }

  /** Adds an accepted chunk. Returns the frame if it is complete. A frame of one chunk is not copied. */
  add(chunk: Uint8Array, restBytes: number): Uint8Array | null {
    if (this.#partial === null && restBytes === 0) return chunk;
    const frame = this.#partial ?? new Writer(Math.min(chunk.length + restBytes, FIRST_BUFFER_BYTES));
    frame.raw(chunk);
    this.#restBytes = restBytes;
    this.#partial = restBytes === 0 ? null : frame;
    if (restBytes > 0) return null;
    // A buffer that has grown is up to twice as long as the frame, which may be kept for long.
    return frame.length > FIRST_BUFFER_BYTES ? frame.finish().slice() : frame.finish();
  }
}
