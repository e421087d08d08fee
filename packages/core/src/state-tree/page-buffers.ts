// The memory of pages that change. V8 allocates, tracks and sweeps each buffer, which costs more than filling it.

/** A page that grows has a buffer of this size, so that the page is not copied again before it is divided. */
export const BUFFER_BYTES = 4_096;
/** A checkpoint evicts as many pages at once as commands have changed before it: up to 64 MiB. */
const FREE_MAX = 16_384;

/** The unused buffers for pages, and for pages that have grown too large and are about to be divided. */
const FREE: readonly [ArrayBufferLike[], ArrayBufferLike[]] = [[], []];

/** Room for a page, which the caller must fill. With `isDivisible`, a page that is too large gets a reused buffer too. */
export function takeBuffer(length: number, isDivisible = false): Uint8Array {
  const size = length > BUFFER_BYTES && isDivisible ? 2 : 1;
  if (length > size * BUFFER_BYTES) return new Uint8Array(length);
  return new Uint8Array(FREE[size - 1]?.pop() ?? new ArrayBuffer(size * BUFFER_BYTES), 0, length);
}

/** Lets another page have this page's buffer. Nobody may have a view of that buffer. */
export function giveBuffer({ buffer }: Uint8Array): void {
  const free =
    buffer.byteLength % BUFFER_BYTES === 0 ? FREE[buffer.byteLength / BUFFER_BYTES - 1] : undefined;
  if (free !== undefined && free.length < FREE_MAX) free.push(buffer);
}
