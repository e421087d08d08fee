/** Size of one buffer of the pool. One retained array keeps this many bytes in memory. */
const POOL_BYTES = 16_384;
/** Longer arrays have a buffer of their own. */
const POOLED_BYTES_MAX = 4_096;

let pool: ArrayBuffer = new ArrayBuffer(POOL_BYTES);
let used = 0;

/**
 * Allocates zeroed bytes from a shared buffer, for short-lived data that is sent, signed or written. The pool
 * avoids the allocation outside the heap that V8 makes for every buffer above 64 bytes. No byte is handed out
 * twice. Copy data that is kept for long, because it keeps the whole shared buffer in memory.
 */
export function pooledBytes(length: number): Uint8Array {
  if (length > POOLED_BYTES_MAX) return new Uint8Array(length);
  if (used + length > POOL_BYTES) {
    pool = new ArrayBuffer(POOL_BYTES);
    used = 0;
  }
  const bytes = new Uint8Array(pool, used, length);
  used += length;
  return bytes;
}
