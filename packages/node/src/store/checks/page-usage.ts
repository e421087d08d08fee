/** The number of pages at the start of LMDB's file that hold its two headers. */
const HEADER_PAGES = 2;

/**
 * Checks that each page of LMDB's file is used at most once, by a tree or by the free list. A page that is
 * both in use and on the free list indicates damage, such as a stale reference, and LMDB would overwrite it.
 */
export class PageUsage {
  readonly #lastPage: number;
  readonly #usedPages: Uint8Array;

  constructor(lastPage: number) {
    this.#lastPage = lastPage;
    this.#usedPages = new Uint8Array(Math.floor(lastPage / 8) + 1);
  }

  /** Marks `count` pages from `first` on as used; false if any is outside the file or was used before. */
  take(first: number, count: number): boolean {
    const last = first + count - 1;
    if (!(first >= HEADER_PAGES && count >= 1 && last <= this.#lastPage)) return false;
    for (let page = first; page <= last; page += 1) {
      const bit = 1 << (page & 7);
      const at = page >>> 3;
      const used = this.#usedPages[at] ?? 0;
      if ((used & bit) !== 0) return false;
      this.#usedPages[at] = used | bit;
    }
    return true;
  }
}

/** Yields the page ranges in a record of the free list, and null if the record is malformed. */
export function* freeSpans(
  record: Buffer,
): Generator<{ readonly first: number; readonly count: number } | null> {
  const numbers = record.length / 8 - 1;
  const length = record.length < 8 ? numbers + 1 : Number(record.readBigUInt64LE(0));
  if (!(length <= numbers)) return yield null;
  for (let at = 1; at <= length; at += 1) {
    const entry = Number(record.readBigInt64LE(8 * at));
    if (entry > 0) yield { first: entry, count: 1 };
    if (entry >= 0) continue;
    // A negative entry is the length of a range, and the next entry is the range's first page.
    at += 1;
    yield at > length ? null : { first: Number(record.readBigInt64LE(8 * at)), count: -entry };
  }
}
