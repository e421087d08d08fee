/** Free blocks are reused only while they make up more than 1/32 of the file; otherwise the file grows. */
const FREE_FRACTION = 32;
const BLOCKS_MIN = 1_024;
/** The most runs of free blocks that a search examines before the file grows. */
const TRIES_MAX = 64;
/**
 * A file of up to this many blocks, 1 GiB, is searched from its start. Otherwise a few lasting pages divide
 * every long run, and large values make the file several times as large as its contents.
 */
const FIRST_FIT_BLOCKS_MAX = 262_144;

/** Allocates the blocks of a file, with a reference count for each block. */
export class FreeBlocks {
  #referenceCounts: Uint8Array = new Uint8Array(BLOCKS_MIN);
  #blockCount = 0;
  #freeCount = 0;
  /** The block at which the next search starts. */
  #cursor = 0;
  /** For a number of blocks, the block before which no such run is free. */
  readonly #searchedUpTo = new Map<number, number>();

  /** Number of blocks in the file. */
  get end(): number {
    return this.#blockCount;
  }

  /** Number of free blocks that are used again before the file grows. */
  get reusable(): number {
    return Math.max(0, this.#freeCount - Math.ceil(this.#blockCount / FREE_FRACTION));
  }

  /** Returns the first of `blocks` consecutive free blocks. They remain free until {@link use} is called. */
  find(blocks: number): number {
    const found = this.#freeCount * FREE_FRACTION > this.#blockCount ? this.#search(blocks) : -1;
    if (found >= 0) return found;
    const end = this.#blockCount;
    this.#extend(end + blocks);
    return end;
  }

  /** Ends the file after its last used block. */
  dropFreeEnd(): void {
    for (; this.#referenceCounts[this.#blockCount - 1] === 0; this.#blockCount -= 1) this.#freeCount -= 1;
    this.#searchedUpTo.clear();
  }

  /** The reference count of a block. */
  usersOf(block: number): number {
    return this.#referenceCounts[block] as number;
  }

  /** Increments the reference count of a block. */
  use(block: number): void {
    this.#extend(block + 1);
    if (this.#referenceCounts[block] === 0) this.#freeCount -= 1;
    this.#referenceCounts[block] = (this.#referenceCounts[block] as number) + 1;
  }

  /** Decrements the reference count of a block. */
  release(block: number): void {
    const left = (this.#referenceCounts[block] as number) - 1;
    this.#referenceCounts[block] = left;
    if (left > 0) return;
    this.#freeCount += 1;
    if (this.#searchedUpTo.size > 0) this.#searchedUpTo.clear();
  }

  #search(blocks: number): number {
    return this.#blockCount <= FIRST_FIT_BLOCKS_MAX ? this.#firstFit(blocks) : this.#nextFit(blocks);
  }

  /** The lowest run of free blocks, or -1. */
  #firstFit(blocks: number): number {
    let first = this.#searchedUpTo.get(blocks) ?? 0;
    // A run is checked from its end, so that one used block rules out many runs.
    for (let at = first + blocks - 1; at >= first && at < this.#blockCount; at -= 1) {
      if (this.#referenceCounts[at] === 0) continue;
      first = at + 1;
      at = first + blocks;
    }
    this.#searchedUpTo.set(blocks, first);
    return first + blocks <= this.#blockCount ? first : -1;
  }

  /**
   * Next-fit search for consecutive free blocks, with a bounded number of tries. Returns -1 if it finds none.
   */
  #nextFit(blocks: number): number {
    const users = this.#referenceCounts.subarray(0, this.#blockCount);
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const first = users.indexOf(0, this.#cursor);
      let end = first + 1;
      while (first >= 0 && end < first + blocks && users[end] === 0) end += 1;
      this.#cursor = end;
      if (first >= 0 && end === first + blocks) return first;
    }
    return -1;
  }

  #extend(blocks: number): void {
    if (blocks <= this.#blockCount) return;
    if (blocks > this.#referenceCounts.length) {
      const users = new Uint8Array(Math.max(blocks, 2 * this.#referenceCounts.length));
      users.set(this.#referenceCounts);
      this.#referenceCounts = users;
    }
    this.#freeCount += blocks - this.#blockCount;
    this.#blockCount = blocks;
  }
}
