// Chromium keeps each buffer that its interfaces have seen until a full collection, even a discarded one. So these
// functions show it only a few buffers, which they use again.
import { TRANSFER_BYTES_MAX } from "@destiny/client/attachments/transfer-messages";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { Writer } from "@destiny/core/wire/writer";

const SPARES_MAX = 16;
const spares: ArrayBuffer[] = [];

/** Copies bytes into a Blob, which lies outside the page's process. */
export function blobOfBytes(bytes: Uint8Array): Blob {
  if (bytes.length > TRANSFER_BYTES_MAX) return new Blob([bytes as Uint8Array<ArrayBuffer>]);
  spares[0] ??= new ArrayBuffer(TRANSFER_BYTES_MAX);
  const copy = new Uint8Array(spares[0], 0, bytes.length);
  copy.set(bytes);
  return new Blob([copy]);
}

/** Reads a Blob into a buffer that the caller may discard. */
export async function bytesOfBlob(blob: Blob): Promise<Uint8Array> {
  const reader = unlessFailing(() => blob.stream().getReader({ mode: "byob" }));
  if (!reader) return new Uint8Array(await blob.arrayBuffer());
  const out = new Writer(blob.size);
  let buffer = spares.pop() ?? new ArrayBuffer(TRANSFER_BYTES_MAX);
  for (;;) {
    const { done, value = new Uint8Array(TRANSFER_BYTES_MAX) } = await reader.read(new Uint8Array(buffer));
    buffer = value.buffer;
    if (done) break;
    out.raw(value);
  }
  if (spares.length < SPARES_MAX) spares.push(buffer);
  return out.finish();
}
