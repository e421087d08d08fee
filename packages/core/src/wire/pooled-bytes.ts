/** Bytes of one buffer of the pool: what a single array can keep in memory. */
const POOL_BYTES = 16_384;
/** Longer arrays have a buffer of their own. */
const POOLED_BYTES_MAX = 4_096;

let pool: ArrayBuffer = new ArrayBuffer(POOL_BYTES);
let used = 0;

/**
 * Zeroed bytes that share their buffer with others, for what is sent, signed or written and then dropped: V8 allocates outside its heap
 * for every buffer above 64 bytes. No byte is handed out twice. Copy what is kept for long.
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
