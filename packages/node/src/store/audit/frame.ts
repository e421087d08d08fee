import { crc32 } from "node:zlib";

/** A frame begins with the length of its body and the CRC-32 of its body, as two 32-bit little-endian numbers. */
export const FRAME_HEAD_BYTES = 8;

/** Puts a body, which is given in parts, into a frame. The parts are not copied. */
export function frameOf(...body: readonly Uint8Array[]): Uint8Array[] {
  const parts = body.filter((part) => part.length > 0);
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  head.writeUInt32LE(lengthOf(parts), 0);
  head.writeUInt32LE(
    parts.reduce((checksum, part) => crc32(part, checksum), 0),
    4,
  );
  return [head, ...parts];
}

/** The body of the frame at an offset; `short` if the bytes end inside the frame, `damaged` if its checksum does not match. */
export function bodyAt(bytes: Buffer, offset: number): Buffer | "short" | "damaged" {
  const start = offset + FRAME_HEAD_BYTES;
  if (start > bytes.length) return "short";
  const end = frameEnd(bytes, offset);
  if (end > bytes.length) return "short";
  const body = bytes.subarray(start, end);
  // No body is empty. Zeroes, which a power failure can leave, would pass for empty bodies.
  return body.length > 0 && crc32(body) === bytes.readUInt32LE(offset + 4) ? body : "damaged";
}

/** The offset at which a frame ends, according to its head. */
export function frameEnd(bytes: Buffer, offset: number): number {
  return offset + FRAME_HEAD_BYTES + bytes.readUInt32LE(offset);
}

/** The length of all parts together. */
export function lengthOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}
