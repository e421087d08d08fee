// The frames in which `PageMemory` keeps pages, and the slabs that hold them.

/** Bytes that `PageMemory` holds. Only `PageMemory` sets these fields. */
export interface Framed {
  /** The whole slab, or an array of the page's own; null while the bytes are not in memory. */
  bytes: Uint8Array | null;
  offset: number;
  length: number;
  /** The size of the frame, up to which the page can grow in place; 0 without a frame. */
  room: number;
  /** The number of the frame among those of its size. */
  frame: number;
}

/** All slabs have this size, so that frames of one size can take over the slabs that another size has left. */
const SLAB_BYTES = 65_536;
/** Free frames, and free slabs, are each kept up to this fraction of those in use, so that a steady load moves nothing. */
export const FREE_FRACTION: number = 1 / 16;
/** A small state keeps this many free slabs beside that share. */
const FREE_SLABS = 16;
/** The most pages of one size that are moved between two commands, which takes a fraction of a millisecond. */
const MOVES_MAX = 256;

/** The slabs of one `PageMemory`. */
export class Slabs {
  readonly #free: Uint8Array[] = [];
  readonly #discard: (slab: Uint8Array) => void;
  #usedCount = 0;

  constructor(discard: (slab: Uint8Array) => void) {
    this.#discard = discard;
  }

  get bytes(): number {
    return (this.#usedCount + this.#free.length) * SLAB_BYTES;
  }

  take(): Uint8Array {
    this.#usedCount += 1;
    return this.#free.pop() ?? new Uint8Array(SLAB_BYTES);
  }

  /** Free slabs beyond their fraction are discarded. */
  giveBack(slab: Uint8Array): void {
    this.#usedCount -= 1;
    this.#free.push(slab);
    while (this.#free.length > FREE_SLABS + FREE_FRACTION * this.#usedCount)
      this.#discard(this.#free.pop() as Uint8Array);
  }
}

/**
 * The frames of one size, as one row that runs through some slabs. When the row has too many gaps, its last pages
 * move into them, and the slabs at its end are given back. So a freed frame causes at most one move.
 */
export class Frames {
  readonly #room: number;
  readonly #perSlab: number;
  readonly #source: Slabs;
  readonly #slabs: Uint8Array[] = [];
  /** The page in each frame of the row. */
  readonly #pages: (Framed | null)[] = [];
  #pageCount = 0;
  /** The gaps, among former gaps beyond the row's end. The row grows only when this list is empty. */
  readonly #free: number[] = [];
  /** Gaps of which the running command may still have brief views. */
  readonly #released: number[] = [];

  constructor(room: number, source: Slabs) {
    this.#room = room;
    this.#perSlab = Math.floor(SLAB_BYTES / room);
    this.#source = source;
  }

  /** Gives a frame to a page that has none. */
  add(page: Framed): void {
    this.#pageCount += 1;
    this.#place(page);
  }

  /** Notes that a page has taken over the frame that it names. */
  replace(page: Framed): void {
    this.#pages[page.frame] = page;
  }

  /** The frame keeps its bytes until {@link reuse}. */
  release({ frame }: Framed): void {
    this.#pageCount -= 1;
    this.#pages[frame] = null;
    this.#released.push(frame);
  }

  /** Frees the released frames, and shortens a sparse row. */
  reuse(): void {
    while (this.#released.length > 0) this.#free.push(this.#released.pop() as number);
    const pages = this.#pages;
    const lengthMax = this.#pageCount + FREE_FRACTION * this.#pageCount + this.#perSlab;
    for (let moves = 0; moves < MOVES_MAX && pages.length > lengthMax;) {
      const last = pages.pop() as Framed | null;
      if (last !== null) {
        const bytes = (last.bytes as Uint8Array).subarray(last.offset, last.offset + last.length);
        this.#place(last).set(bytes, last.offset);
        moves += 1;
      }
      if (pages.length % this.#perSlab === 0) this.#source.giveBack(this.#slabs.pop() as Uint8Array);
    }
  }

  /** Puts a page into a gap, or at the row's end. Returns its slab. */
  #place(page: Framed): Uint8Array {
    const end = this.#pages.length;
    let frame = end;
    while (frame >= end && this.#free.length > 0) frame = Math.min(end, this.#free.pop() as number);
    const index = Math.floor(frame / this.#perSlab);
    if (index === this.#slabs.length) this.#slabs.push(this.#source.take());
    this.#pages[frame] = page;
    page.bytes = this.#slabs[index] as Uint8Array;
    page.offset = (frame - index * this.#perSlab) * this.#room;
    page.room = this.#room;
    page.frame = frame;
    return page.bytes;
  }
}
