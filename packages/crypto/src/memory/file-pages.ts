import { loadAddon } from "../native-addon.ts";

interface Addon {
  /** The path's bytes. */
  releaseFilePages(path: Uint8Array): number;
  prefetchFilePages(fd: number, offset: number, length: number): void;
}

/**
 * Lets go of the pages of a file that this process has mapped for reading only: they stay in the system's cache, and no
 * longer count as this process's memory. Returns the bytes of address space that it covered; 0 where the addon was not
 * built, or on a system other than Linux, where nothing is done. The path must be the real one.
 */
export function releaseFilePages(path: string): number {
  addon ??= loadAddon<Addon>();
  return addon instanceof Error ? 0 : addon.releaseFilePages(new TextEncoder().encode(path));
}

/**
 * Asks the system to read a range of a file into its cache, and returns at once. Does nothing where the addon was not built, or on a
 * system other than Linux.
 */
export function prefetchFilePages(fd: number, offset: number, length: number): void {
  addon ??= loadAddon<Addon>();
  if (!(addon instanceof Error)) addon.prefetchFilePages(fd, offset, length);
}

let addon: Addon | Error | undefined;
