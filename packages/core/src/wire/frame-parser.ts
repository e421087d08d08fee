import { Writer } from "./writer.ts";

/** Bytes of a frame's header: its length as an unsigned 32-bit little-endian integer. */
export const HEADER_BYTES = 4;
/**
 * The largest initial buffer for a frame. It is twice the size of a full batch, so that ordinary frames never
 * make it grow.
 */
const FIRST_BUFFER_BYTES = 1_048_576;

/**
 * Splits a byte stream into frames: a length from 1 to `frameBytesMax`, followed by that many bytes.
 *
 * A frame that lies entirely in one chunk is a view into that chunk and keeps the chunk in memory. For any
 * other frame, a buffer is allocated once its length is known. Above `FIRST_BUFFER_BYTES` the buffer doubles
 * as bytes arrive, so that a peer cannot take much memory by announcing a large frame.
 */
export class FrameParser {
  /** The maximum length of a frame. `onFrame` may raise it, for example after a handshake. */
  frameBytesMax: number;
  readonly #onFrame: (frame: Uint8Array) => void;
  readonly #header: Uint8Array = new Uint8Array(HEADER_BYTES);
  #headerLength = 0;
  #body: Uint8Array | undefined;
  #bodyLength = 0;
  #announcedLength = 0;
  #stopped = false;

  constructor(frameBytesMax: number, onFrame: (frame: Uint8Array) => void) {
    this.frameBytesMax = frameBytesMax;
    this.#onFrame = onFrame;
  }

  /** The announced length of the frame that has arrived in part; 0 if there is none. */
  get pendingBytes(): number {
    return this.#body === undefined ? 0 : this.#announcedLength;
  }

  /**
   * Passes every frame that `chunk` completes to `onFrame`. Returns false after an invalid length or after
   * `stop`; the caller must then close the stream.
   */
  push(chunk: Uint8Array): boolean {
    let at = 0;
    while (at < chunk.length && !this.#stopped) {
      if (this.#body !== undefined) at = this.#fillBody(this.#body, chunk, at);
      else if (this.#headerLength === 0 && chunk.length - at >= HEADER_BYTES)
        at = this.#parseInChunk(chunk, at);
      else at = this.#readHeaderByte(chunk, at);
    }
    return !this.#stopped;
  }

  /** Stops delivering frames, including the remaining frames of the chunk that is being parsed. */
  stop(): void {
    this.#stopped = true;
    this.#body = undefined;
  }

  /**
   * Parses a header that lies entirely in the chunk, and the body if it does too. Returns the next offset.
   */
  #parseInChunk(chunk: Uint8Array, at: number): number {
    const length = readLength(chunk, at);
    const start = at + HEADER_BYTES;
    if (!this.#checkLength(length)) return start;
    if (chunk.length - start < length) {
      this.#beginBody(length);
      return start;
    }
    this.#onFrame(chunk.subarray(start, start + length));
    return start + length;
  }

  /** Consumes one byte of a header that spans chunks. This case is rare, so speed does not matter. */
  #readHeaderByte(chunk: Uint8Array, at: number): number {
    this.#header[this.#headerLength] = chunk[at] ?? 0;
    this.#headerLength += 1;
    if (this.#headerLength < HEADER_BYTES) return at + 1;
    this.#headerLength = 0;
    const length = readLength(this.#header, 0);
    if (this.#checkLength(length)) this.#beginBody(length);
    return at + 1;
  }

  #checkLength(length: number): boolean {
    if (length < 1 || length > this.frameBytesMax) this.stop();
    return !this.#stopped;
  }

  #beginBody(length: number): void {
    this.#announcedLength = length;
    this.#body = new Uint8Array(Math.min(length, FIRST_BUFFER_BYTES));
    this.#bodyLength = 0;
  }

  #fillBody(body: Uint8Array, chunk: Uint8Array, at: number): number {
    const count = Math.min(body.length - this.#bodyLength, chunk.length - at);
    body.set(chunk.subarray(at, at + count), this.#bodyLength);
    this.#bodyLength += count;
    if (this.#bodyLength === this.#announcedLength) {
      this.#body = undefined;
      this.#onFrame(body);
    } else if (this.#bodyLength === body.length) {
      this.#body = new Uint8Array(Math.min(this.#announcedLength, 2 * body.length));
      this.#body.set(body);
    }
    return at + count;
  }
}

function readLength(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16);
  return low + (bytes[at + 3] ?? 0) * 0x100_0000;
}

/** A frame's header and body as one piece, ready to send. */
export function encodeFrame(body: Uint8Array): Uint8Array {
  return encodeFrames([body]);
}

/** Encodes several frames, each with its header, into one array. */
export function encodeFrames(bodies: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const body of bodies) length += HEADER_BYTES + body.length;
  const out = Writer.pooled(length);
  for (const body of bodies) out.bytes(body);
  return out.finish();
}
