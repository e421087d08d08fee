/** Shorter bytes may lie in a pool or in a socket's chunk. */
const BYTES_MIN = 32_768;
/** The room for a message's header. */
const SLACK_BYTES_MAX = 512;

/**
 * Frees the buffer of these bytes now, if they fill it. A buffer that has waited for the network is no longer
 * young, and V8 lets 64 MiB of such garbage pile up.
 */
export function discard({ buffer, length }: Uint8Array): void {
  if (length < BYTES_MIN || buffer.byteLength > length + SLACK_BYTES_MAX) return;
  // Older browsers lack this method.
  (buffer as Partial<ArrayBuffer>).transfer?.(0);
}
