import { loadAddon } from "@destiny/crypto/native-addon";

/** How often it is checked whether mapped pages should be released. */
const RELEASE_MILLIS = 250;
/**
 * A release reads the list of all the process's mappings, so it waits until this much may have become
 * resident: 8 MiB.
 */
const RELEASE_BYTES_MIN = 8_388_608;

interface Addon {
  /** `path` is encoded as UTF-8. */
  releaseFilePages(path: Uint8Array): number;
  prefetchFilePages(fd: number, offset: number, length: number): void;
  discardMemory?(bytes: Uint8Array): boolean;
}

/**
 * Removes the pages of a read-only file mapping from this process's resident memory. The pages stay in the
 * system's page cache. `path` must be the file's real path. Returns the bytes of address space covered. Does
 * nothing and returns 0 without the addon or on a system other than Linux.
 */
export function releaseFilePages(path: string): number {
  addon ??= loadAddon<Addon>();
  return addon instanceof Error ? 0 : addon.releaseFilePages(new TextEncoder().encode(path));
}

/**
 * Calls `release` whenever enough of a mapping has been touched since the last call. Returns a function that
 * stops this.
 */
export function releaseAfterUse(mapping: { readonly touchedBytes: number }, release: () => void): () => void {
  let releasedAt = 0;
  const timer = setInterval(() => {
    if (mapping.touchedBytes - releasedAt < RELEASE_BYTES_MIN) return;
    releasedAt = mapping.touchedBytes;
    release();
  }, RELEASE_MILLIS).unref();
  return () => clearInterval(timer);
}

/**
 * Asks the system to read a range of a file into its cache, and returns at once. Does nothing where the addon
 * was not built, or on a system other than Linux.
 */
export function prefetchFilePages(fd: number, offset: number, length: number): void {
  addon ??= loadAddon<Addon>();
  if (!(addon instanceof Error)) addon.prefetchFilePages(fd, offset, length);
}

/**
 * Returns the memory of an array to the system, and with it the array's content. The garbage collector would free it
 * late, and the C library would then keep it. Returns false without the addon, or on a system other than Linux.
 */
export function discardMemory(bytes: Uint8Array): boolean {
  addon ??= loadAddon<Addon>();
  return !(addon instanceof Error) && addon.discardMemory?.(bytes) === true;
}

let addon: Addon | Error | undefined;
