import { DecodeError } from "../../wire/reader.ts";
import type { PagedState } from "../interface/service.ts";

/** Bytes in every page but the last: 64 KiB. */
const PAGE_BYTES = 65_536;

/** A state that can be serialized as a whole. */
export interface Snapshotted {
  /** Serializes the state. The bytes must depend only on the current state, not on its history. */
  snapshot(): Uint8Array;
  /**
   * Replaces the whole state. Throws {@link DecodeError}, and changes nothing, if the snapshot is invalid.
   */
  restore(bytes: Uint8Array): void;
}

/**
 * A state's snapshot, cut into pages of 64 KiB. Every checkpoint serializes the whole state, and a change in
 * length dirties all later pages, so a large state should use a paged map instead.
 */
export class SnapshotPages implements PagedState {
  readonly #state: Snapshotted;
  #current: Uint8Array | null = null;
  /** The snapshot at the last call of `takeDirty`; null if all pages count as dirty. */
  #lastSnapshot: Uint8Array | null = null;

  constructor(state: Snapshotted) {
    this.#state = state;
  }

  get pageCount(): number {
    return Math.ceil(this.#bytes().length / PAGE_BYTES);
  }

  /** To be called after every change of the state. */
  invalidate(): void {
    this.#current = null;
  }

  /** Returns exactly the pages whose bytes differ from their bytes at the last call. */
  takeDirty(): readonly number[] {
    const bytes = this.#bytes();
    const dirty: number[] = [];
    for (let index = 0; index < this.pageCount; index += 1) {
      if (this.#lastSnapshot === null || !samePage(pageAt(bytes, index), pageAt(this.#lastSnapshot, index)))
        dirty.push(index);
    }
    this.#lastSnapshot = bytes;
    return dirty;
  }

  page(index: number): Uint8Array {
    return pageAt(this.#bytes(), index);
  }

  /** Throws {@link DecodeError}, and leaves the state as it was, unless these are the pages of a state. */
  load(pages: readonly Uint8Array[]): void {
    this.#state.restore(joinPages(pages));
    this.#current = null;
    this.#lastSnapshot = null;
  }

  #bytes(): Uint8Array {
    this.#current ??= this.#state.snapshot();
    return this.#current;
  }
}

function pageAt(bytes: Uint8Array, index: number): Uint8Array {
  return bytes.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES);
}

function samePage(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}

/** The snapshot that was cut into these pages. Throws {@link DecodeError}. */
export function joinPages(pages: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(pages.reduce((sum, page) => sum + page.length, 0));
  for (const [index, page] of pages.entries()) {
    const full = index < pages.length - 1;
    if (page.length === 0 || page.length > PAGE_BYTES || (full && page.length < PAGE_BYTES)) {
      throw new DecodeError("pages that are cut elsewhere");
    }
    bytes.set(page, index * PAGE_BYTES);
  }
  return bytes;
}
