import { FREE_FRACTION, type Framed, Frames, Slabs } from "./frames.ts";

export type { Framed };

/** The largest frame. A page grows within it until the page is divided. */
const FRAME_BYTES = 4_096;
/** The sizes of frames are the multiples of this. */
const FRAME_STEP = 256;
/** `set` copies arrays up to this length, so they may be brief. It keeps a longer one. */
export const COPIED_BYTES_MAX = 8_192;
/** The slabs take up to this many bytes for each byte of a frame in use, because of free frames and free slabs. */
export const HELD_PER_USED: number = (1 + FREE_FRACTION) ** 2;
/** The estimated overhead of an array. */
const ARRAY_OVERHEAD = 300;
/** No further frame is given out while so many wait for their reuse: at most 64 MiB. */
const RELEASED_MAX = 16_384;
/** In place of a frame's number: the page's array is left to the garbage collector, and is not counted. */
const ABANDONED = -1;

/**
 * Holds the bytes of pages in the *frames* of larger buffers, the *slabs*. V8 would allocate, mark and sweep a buffer
 * for each page, which costs more than filling it. A page gets the smallest frame that holds it. When it outgrows that
 * frame, it gets the largest until it is saved. A page that exceeds every frame has an array of its own.
 */
export class PageMemory {
  readonly #slabs: Slabs;
  /** By ascending size. */
  readonly #frames: Frames[] = [];
  #releasedCount = 0;
  #usedBytes = 0;

  /** `discard` is told of each slab that is given up. */
  constructor(discard: (slab: Uint8Array) => void) {
    this.#slabs = new Slabs(discard);
    for (let room = FRAME_STEP; room <= FRAME_BYTES; room += FRAME_STEP)
      this.#frames.push(new Frames(room, this.#slabs));
  }

  /** The sum of {@link spaceOf} over all pages in memory. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The size of all slabs, with their free frames. */
  get slabBytes(): number {
    return this.#slabs.bytes;
  }

  /**
   * Sets a page's length, and keeps as many of its bytes as fit. The caller fills the rest. The page may move, and
   * may have had no bytes.
   */
  resize(page: Framed, length: number): void {
    if (length <= page.room) page.length = length;
    else this.#relocate(page, page.bytes && viewOf(page).subarray(0, length), length, roomFor(page, length));
  }

  /** Gives a page these bytes. They are copied, unless they are the page's own or longer than `COPIED_BYTES_MAX`. */
  set(page: Framed, bytes: Uint8Array): void {
    const { length } = bytes;
    if (page.room > 0 && bytes.buffer === page.bytes?.buffer && bytes.byteOffset === page.offset)
      page.length = length;
    else if (length <= COPIED_BYTES_MAX) this.#relocate(page, bytes, length, roomFor(page, length));
    else {
      this.release(page);
      page.length = length;
      // The `slice` of a `Buffer` would make no copy.
      attach(page, new Uint8Array(bytes.buffer, bytes.byteOffset, length));
      this.#usedBytes += spaceOf(page);
    }
  }

  /** As {@link set}, for bytes that another page or the store owns. */
  setCopy(page: Framed, bytes: Uint8Array): void {
    this.set(page, bytes.length > COPIED_BYTES_MAX ? new Uint8Array(bytes) : bytes);
  }

  /** Moves a page that changes no more into the least space that holds it. An abandoned page is counted again. */
  fit(page: Framed): void {
    const room = leastRoom(page.length);
    if (room !== page.room) this.#relocate(page, viewOf(page), page.length, room);
    else if (page.frame === ABANDONED) {
      page.frame = 0;
      this.#usedBytes += spaceOf(page);
    }
  }

  /** Passes the bytes of one page on to a page that has none. */
  move(from: Framed, to: Framed): void {
    to.bytes = from.bytes;
    to.offset = from.offset;
    to.length = from.length;
    to.room = from.room;
    to.frame = from.frame;
    if (to.room > 0) this.#framesOf(to.room).replace(to);
    from.bytes = null;
    from.room = 0;
  }

  /** Takes a page's bytes away. Views of them stay valid until {@link reuse}. */
  release(page: Framed): void {
    this.#usedBytes -= spaceOf(page);
    if (page.room > 0) {
      this.#framesOf(page.room).release(page);
      this.#releasedCount += 1;
    }
    page.bytes = null;
    page.room = 0;
  }

  /** Leaves a page to the garbage collector, because nothing tells when its last reader has ended. */
  abandon(page: Framed): void {
    if (page.bytes === null) return;
    const bytes = page.room > 0 ? viewOf(page).slice() : page.bytes;
    this.release(page);
    attach(page, bytes);
    page.frame = ABANDONED;
  }

  /**
   * Lets other pages have the released frames, and gives up slabs that are not needed, for which any page may move.
   * To be called between commands, when no brief view is left.
   */
  reuse(): void {
    this.#releasedCount = 0;
    for (const frames of this.#frames) frames.reuse();
  }

  /** Gives a page new space that begins with `content`: a frame of this room, or for 0 an array. */
  #relocate(page: Framed, content: Uint8Array | null, length: number, room: number): void {
    this.release(page);
    page.length = length;
    if (room === 0 || this.#releasedCount > RELEASED_MAX) attach(page, new Uint8Array(length));
    else this.#framesOf(room).add(page);
    if (content !== null) (page.bytes as Uint8Array).set(content, page.offset);
    this.#usedBytes += spaceOf(page);
  }

  #framesOf(room: number): Frames {
    return this.#frames[room / FRAME_STEP - 1] as Frames;
  }
}

/** A brief view of a page that is in memory. */
export function viewOf({ bytes, offset, length }: Framed): Uint8Array {
  return (bytes as Uint8Array).subarray(offset, offset + length);
}

/** The memory that a page's bytes take. */
export function spaceOf({ bytes, room, frame }: Framed): number {
  if (room > 0) return room;
  return bytes === null || frame === ABANDONED ? 0 : ARRAY_OVERHEAD + bytes.length;
}

/** The size of the smallest frame for this length, or 0 if there is none. */
function leastRoom(length: number): number {
  return length > FRAME_BYTES ? 0 : Math.ceil(length / FRAME_STEP) * FRAME_STEP;
}

/** The room for a page's next length. A page that has outgrown its frame is likely to grow again. */
function roomFor(page: Framed, length: number): number {
  return page.room > 0 && length > page.room && length <= FRAME_BYTES ? FRAME_BYTES : leastRoom(length);
}

function attach(page: Framed, bytes: Uint8Array): void {
  page.bytes = bytes;
  page.offset = 0;
  page.frame = 0;
}
