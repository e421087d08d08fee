// Hosts before 0.4.0 have the signer keep records of their log. In the journal, the bytes of such a record follow its head.
import { crc32 } from "node:zlib";

/** The last byte of each slot with content, so that a missing sector shows. */
export const CONTENT_MARKER = 0xd6;
const CONTENT_BYTES = 127;
const SLOT_BYTES = CONTENT_BYTES + 1;

/** Spreads a kept record's bytes over the slots after its head. */
export function encodeContent(bytes: Uint8Array, slots: Uint8Array): void {
  for (let index = 0; index < contentSlots(bytes.length); index += 1) {
    slots.set(bytes.subarray(index * CONTENT_BYTES, (index + 1) * CONTENT_BYTES), index * SLOT_BYTES);
    slots[index * SLOT_BYTES + CONTENT_BYTES] = CONTENT_MARKER;
  }
}

/** Reassembles a kept record's bytes from the slots after its head, or says why that is impossible. */
export function decodeContent(
  head: { readonly length: number; readonly checksum: number },
  slots: Uint8Array,
): Uint8Array | "incomplete" | "corrupt" {
  const count = contentSlots(head.length);
  const bytes = new Uint8Array(count * CONTENT_BYTES);
  for (let index = 0; index < count; index += 1) {
    const at = index * SLOT_BYTES;
    const marker = slots[at + CONTENT_BYTES] ?? 0;
    if (marker === 0) return "incomplete";
    if (marker !== CONTENT_MARKER) return "corrupt";
    bytes.set(slots.subarray(at, at + CONTENT_BYTES), index * CONTENT_BYTES);
  }
  const content = bytes.subarray(0, head.length);
  return checksumOf(content) === head.checksum ? content : "corrupt";
}

/** The slots that the bytes of a kept record take. */
export function contentSlots(length: number): number {
  return Math.ceil(length / CONTENT_BYTES);
}

/** CRC-32, with 0 for empty input, for which zlib may reset its state instead of computing. */
export function checksumOf(bytes: Uint8Array): number {
  return bytes.length === 0 ? 0 : crc32(bytes);
}
