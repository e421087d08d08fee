import { HEADER_BYTES } from "@destiny/core/wire/frame-parser";
import { Writer } from "@destiny/core/wire/writer";

/**
 * Smaller frames are copied together, since a write costs more than a copy; larger ones are written as they
 * are.
 */
const COPY_BELOW_BYTES = 16_384;
/**
 * Approximate memory overhead of a queued frame. It counts against the queue's limit, because many tiny
 * frames would otherwise use several times the allowed memory.
 */
export const FRAME_COST_BYTES = 128;

/**
 * Frames that wait to be written to one peer, in order, bounded in bytes of memory: their own, their headers'
 * and {@link FRAME_COST_BYTES} each. Frames are held, not copied.
 */
export class SendQueue {
  readonly #bytesMax: number;
  readonly #frames: (Uint8Array | undefined)[] = [];
  /** Index of the first frame that is not wholly taken. */
  #firstIndex = 0;
  /** Bytes of the first frame already taken, including its header. The header is never taken in part. */
  #takenBytes = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes of the stream that wait, headers included. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Frames that wait, one that was taken in part included. */
  get length(): number {
    return this.#frames.length - this.#firstIndex;
  }

  /** Queues a frame. Returns false, and queues nothing, if the frame would take the queue above its limit. */
  push(frame: Uint8Array): boolean {
    if (!this.hasRoomFor(frame)) return false;
    this.pushAlways(frame);
    return true;
  }

  hasRoomFor(frame: Uint8Array): boolean {
    return this.#bytes + HEADER_BYTES + frame.length + (this.length + 1) * FRAME_COST_BYTES <= this.#bytesMax;
  }

  /** Queues a frame that must not be lost. The caller bounds the bytes of such frames. */
  pushAlways(frame: Uint8Array): void {
    this.#frames.push(frame);
    this.#bytes += HEADER_BYTES + frame.length;
  }

  /**
   * Removes and returns the next pieces of the byte stream, at most `bytesMax` bytes in total. `bytesMax`
   * must be at least 32 KiB. The result is empty only if the queue is empty.
   */
  take(bytesMax: number): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    let budget = bytesMax;
    while (this.#bytes > 0 && budget > 0) {
      const piece = this.#takenBytes > 0 ? this.#takePart(budget) : this.#takeRun(budget);
      if (piece.length === 0) break;
      pieces.push(piece);
      budget -= piece.length;
      this.#bytes -= piece.length;
    }
    this.#compact();
    return pieces;
  }

  /** Discards all queued frames. */
  clear(): void {
    this.#frames.length = 0;
    this.#firstIndex = 0;
    this.#takenBytes = 0;
    this.#bytes = 0;
  }

  /** The rest of a large frame, or as much of it as the budget allows. */
  #takePart(budget: number): Uint8Array {
    const frame = this.#frames[this.#firstIndex] as Uint8Array;
    const start = this.#takenBytes - HEADER_BYTES;
    const end = Math.min(frame.length, start + budget);
    if (end === frame.length) this.#dropFirstFrame();
    else this.#takenBytes = HEADER_BYTES + end;
    return frame.subarray(start, end);
  }

  /** The small frames at the head, copied together, with the header of the large one that follows them. */
  #takeRun(budget: number): Uint8Array {
    const bytes = this.#runBytes(budget);
    const run = Writer.pooled(bytes);
    while (run.length < bytes) {
      const frame = this.#frames[this.#firstIndex] as Uint8Array;
      run.u32(frame.length);
      if (frame.length >= COPY_BELOW_BYTES) {
        this.#takenBytes = HEADER_BYTES;
        break;
      }
      run.raw(frame);
      this.#dropFirstFrame();
    }
    return run.finish();
  }

  #runBytes(budget: number): number {
    let bytes = 0;
    for (let i = this.#firstIndex; i < this.#frames.length; i += 1) {
      const { length } = this.#frames[i] as Uint8Array;
      const large = length >= COPY_BELOW_BYTES;
      const next = bytes + HEADER_BYTES + (large ? 0 : length);
      if (next > budget) break;
      bytes = next;
      if (large) break;
    }
    return bytes;
  }

  #dropFirstFrame(): void {
    this.#frames[this.#firstIndex] = undefined;
    this.#firstIndex += 1;
    this.#takenBytes = 0;
  }

  /** Removes the taken entries once they are half of the array. */
  #compact(): void {
    if (this.#firstIndex < this.length) return;
    this.#frames.splice(0, this.#firstIndex);
    this.#firstIndex = 0;
  }
}
