import { EMPTY_PAGE } from "./level-9/page-bytes.ts";
import { DRAFT_BYTES_MAX } from "./level-9/workspace.ts";
import type { Page } from "./node.ts";

/** The room of one page in a slab. A page grows within it until the page is divided. */
export const FRAME_BYTES = 4_096;
/** Each slab is as large as all earlier ones together, within these limits. */
const SLAB_BYTES = { min: 16_384, max: 16_777_216 } as const;
/** No further frame is made while so many wait for their reuse: 64 MiB. */
const RELEASED_MAX = 16_384;

/**
 * Holds the bytes of pages in the *frames* of a few large buffers, the *slabs*. V8 would allocate, mark and sweep
 * a buffer for each page, which costs more than filling it. A page that exceeds a frame has a buffer of its own.
 */
export class PageMemory {
  #slab = new ArrayBuffer(0);
  #slabUsed = 0;
  #slabsBytes = 0;
  readonly #free: Uint8Array[] = [];
  /** Frames without a page, of which the running command may still have brief views. */
  readonly #released: Uint8Array[] = [];

  /** Gives a page these bytes. They are copied, unless they are the page's own or longer than a draft. */
  set(page: Page, bytes: Uint8Array): void {
    page.length = bytes.length;
    if (page.hasFrame && bytes.buffer === page.buffer && bytes.byteOffset === page.offset) return;
    this.release(page);
    const isEmpty = bytes.length === EMPTY_PAGE.length;
    const frame = isEmpty || bytes.length > FRAME_BYTES ? undefined : this.#takeFrame();
    frame?.set(bytes);
    const isKept = bytes.length > DRAFT_BYTES_MAX;
    attach(page, frame ?? (isEmpty ? EMPTY_PAGE : isKept ? bytes : new Uint8Array(bytes)));
    page.hasFrame = frame !== undefined;
  }

  /** As {@link set}, for bytes that another page or the store owns. */
  setCopy(page: Page, bytes: Uint8Array): void {
    this.set(page, bytes.length > DRAFT_BYTES_MAX ? new Uint8Array(bytes) : bytes);
  }

  /** Passes the bytes of one page on to a page that has none. */
  move(from: Page, to: Page): void {
    to.buffer = from.buffer;
    to.offset = from.offset;
    to.hasFrame = from.hasFrame;
    from.buffer = null;
    from.hasFrame = false;
  }

  /** Takes a page's bytes away. Views of them stay valid until {@link reuse}. */
  release(page: Page): void {
    if (page.hasFrame)
      this.#released.push(new Uint8Array(page.buffer as ArrayBuffer, page.offset, FRAME_BYTES));
    page.buffer = null;
    page.hasFrame = false;
  }

  /** Leaves a page to the garbage collector, because nothing tells when its last reader has ended. */
  abandon(page: Page): void {
    if (!page.hasFrame) return;
    const bytes = new Uint8Array(viewOf(page));
    this.release(page);
    attach(page, bytes);
  }

  /** Lets other pages have the released frames. To be called between commands, when no brief view is left. */
  reuse(): void {
    while (this.#released.length > 0) this.#free.push(this.#released.pop() as Uint8Array);
  }

  #takeFrame(): Uint8Array | undefined {
    if (this.#free.length > 0 || this.#released.length >= RELEASED_MAX) return this.#free.pop();
    if (this.#slabUsed === this.#slab.byteLength) {
      this.#slab = new ArrayBuffer(Math.min(SLAB_BYTES.max, Math.max(SLAB_BYTES.min, this.#slabsBytes)));
      this.#slabUsed = 0;
      this.#slabsBytes += this.#slab.byteLength;
    }
    this.#slabUsed += FRAME_BYTES;
    return new Uint8Array(this.#slab, this.#slabUsed - FRAME_BYTES, FRAME_BYTES);
  }
}

/** A brief view of a page that is in memory. */
export function viewOf({ buffer, offset, length }: Page): Uint8Array {
  return new Uint8Array(buffer as ArrayBuffer, offset, length);
}

function attach(page: Page, { buffer, byteOffset }: Uint8Array): void {
  page.buffer = buffer;
  page.offset = byteOffset;
}
