import { invariant } from "../../kernel/invariant.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import { Scratch } from "../../wire/scratch.ts";
import { decodeUtf8, encodeUtf8, isUtf8, isWellFormed } from "../../wire/utf8.ts";
import { Writer } from "../../wire/writer.ts";
import { MalformedOperation, type PagedState } from "../interface/service.ts";
import { RESERVED } from "./entries.ts";

/** A key as a string or as bytes. The bytes must be valid UTF-8. */
type Key = string | Uint8Array;

/** Default number of pages. With 100,000 entries, a page holds about 400. */
const PAGES = 256;
const KEY = new Scratch(512);

/**
 * A map from text to bytes, spread over a fixed number of pages by a hash of the key. All replicas must use
 * the same number of pages. The hash is public: a client that picks colliding keys can make one page large
 * and checkpoints slower, but no slower than for a state of one page.
 */
export class PagedMap implements PagedState {
  readonly pageCount: number;
  /** Is told the key of each `put`, while a replica checks the entries for an upgrade. */
  onChange: ((key: Key) => void) | undefined = undefined;
  #pages: Map<string, Uint8Array>[];
  readonly #dirty: Uint8Array;
  #size = 0;
  /** The map that holds the entries after `moveInto`; null before. */
  #entries: Entries | null = null;
  /** How often `load` or `moveInto` has replaced the content. */
  #replacements = 0;

  constructor(options: { readonly pageCount?: number } = {}) {
    this.pageCount = options.pageCount ?? PAGES;
    invariant(Number.isInteger(this.pageCount) && this.pageCount >= 1, "a map must have at least one page");
    this.#pages = Array.from({ length: this.pageCount }, () => new Map());
    this.#dirty = new Uint8Array(this.pageCount).fill(1);
  }

  /** Entries in the map. */
  get size(): number {
    return this.#entries === null ? this.#size : [...this.#entries.entries()].filter(isOfUser).length;
  }

  /**
   * The map that holds the entries after `moveInto`; null before. The owner may store its own records there
   * under keys that are not valid UTF-8.
   */
  get entries(): Entries | null {
    return this.#entries;
  }

  /**
   * A number that changes whenever the content is replaced as a whole, as by a restart or a state transfer.
   */
  get generation(): number {
    return this.#replacements + (this.#entries?.tree?.generation() ?? 0);
  }

  moveInto(entries: Entries): void {
    this.#replacements += 1;
    for (const page of this.#pages) {
      for (const [key, value] of page) entries.put(encodeUtf8(key), value);
      page.clear();
    }
    this.#entries = entries;
  }

  /** Returns the stored value without copying it. The caller must not change the value. */
  get(key: Key, isBrief?: boolean): Uint8Array | undefined {
    if (this.#entries !== null)
      return isText(key) ? this.#entries.get(bytesOf(key), isBrief === true) : undefined;
    const text = textOf(key);
    return this.#pageOf(text).get(text);
  }

  /**
   * Sets a value, and returns whether the key existed. The map may retain `value` without copying it, so the
   * caller must not change it afterwards. Throws {@link MalformedOperation} for a key with a lone surrogate,
   * which has no encoding in UTF-8.
   */
  put(key: Key, value: Uint8Array): boolean {
    if (!isText(key)) throw new MalformedOperation("a key with half of a surrogate pair");
    this.onChange?.(key);
    if (this.#entries !== null) return this.#entries.put(bytesOf(key), value);
    const text = textOf(key);
    const index = pageIndex(text, this.pageCount);
    const page = this.#pages[index] as Map<string, Uint8Array>;
    const before = page.size;
    page.set(text, value.length < value.buffer.byteLength ? value.slice() : value);
    this.#dirty[index] = 1;
    const existed = page.size === before;
    if (!existed) this.#size += 1;
    return existed;
  }

  /** Removes a key, and says whether it was there. */
  delete(key: Key): boolean {
    if (this.#entries !== null) return isText(key) && this.#entries.delete(bytesOf(key));
    const text = textOf(key);
    const index = pageIndex(text, this.pageCount);
    const existed = (this.#pages[index] as Map<string, Uint8Array>).delete(text);
    if (existed) {
      this.#dirty[index] = 1;
      this.#size -= 1;
    }
    return existed;
  }

  /** The pages that a `put`, or a `delete` that found its key, touched since the last call. */
  takeDirty(): readonly number[] {
    const indices: number[] = [];
    for (let index = 0; index < this.pageCount; index += 1) if (this.#dirty[index] === 1) indices.push(index);
    this.#dirty.fill(0);
    return indices;
  }

  /** The page's entries, each a key and a value after their lengths, in the order of the keys' bytes. */
  page(index: number): Uint8Array {
    const page = this.#entries === null ? this.#pages[index] : this.#rebuildPage(this.#entries, index);
    invariant(page !== undefined, "the page must exist in the map");
    let size = 0;
    for (const [key, value] of page) size += 8 + key.length + value.length;
    const out = new Writer(size);
    const entries = [...page].sort(([a], [b]) => compareInUtf8(a, b));
    for (const [key, value] of entries) out.bytes(encodeUtf8(key)).bytes(value);
    return out.finish();
  }

  /**
   * Replaces the content. Throws {@link DecodeError}, and leaves the map unchanged, unless `pages` are valid
   * pages of a map with the same page count.
   */
  load(pages: readonly Uint8Array[]): void {
    if (pages.length !== this.pageCount) {
      throw new DecodeError(`${pages.length} pages for a map of ${this.pageCount}`);
    }
    const loaded = pages.map((bytes, index) => this.#parse(bytes, index));
    this.#replacements += 1;
    this.#pages = loaded;
    this.#size = loaded.reduce((sum, page) => sum + page.size, 0);
    this.#dirty.fill(1);
  }

  #pageOf(key: string): Map<string, Uint8Array> {
    return this.#pages[pageIndex(key, this.pageCount)] as Map<string, Uint8Array>;
  }

  /** Reconstructs a page after `moveInto`, by scanning all entries. */
  #rebuildPage(entries: Entries, index: number): Map<string, Uint8Array> {
    const page = new Map<string, Uint8Array>();
    for (const [key, value] of this.movedEntries(entries))
      if (pageIndex(key, this.pageCount) === index) page.set(key, value);
    return page;
  }

  /** The entries after `moveInto`. */
  protected *movedEntries(entries: Entries): Generator<readonly [string, Uint8Array]> {
    for (const entry of entries.entries())
      if (isOfUser(entry) && isUtf8(entry.key)) yield [decodeUtf8(entry.key), entry.value];
  }

  /** The keys before `moveInto`. */
  protected keysInMemory(): string[] {
    return this.#pages.flatMap((page) => [...page.keys()]);
  }

  #parse(bytes: Uint8Array, index: number): Map<string, Uint8Array> {
    const page = new Map<string, Uint8Array>();
    const input = new Reader(bytes);
    let last: string | undefined;
    while (input.remaining > 0) {
      const key = decodeUtf8(input.bytes(input.remaining));
      if (last !== undefined && compareInUtf8(last, key) >= 0) throw new DecodeError("keys out of order");
      if (pageIndex(key, this.pageCount) !== index) throw new DecodeError("a key on another's page");
      page.set(key, input.bytes(input.remaining).slice());
      last = key;
    }
    return page;
  }
}

function isOfUser({ key }: { readonly key: Uint8Array }): boolean {
  return key[0] !== RESERVED;
}

function isText(key: Key): boolean {
  return typeof key !== "string" || isWellFormed(key);
}

function bytesOf(key: Key): Uint8Array {
  return typeof key === "string" ? KEY.encode(key) : key;
}

function textOf(key: Key): string {
  return typeof key === "string" ? key : decodeUtf8(key);
}

/** FNV-1a over the UTF-16 code units, mixed once more so that the last characters reach all bits. */
function pageIndex(key: string, pageCount: number): number {
  let hash = 0x811c_9dc5;
  for (let i = 0; i < key.length; i += 1) hash = Math.imul(hash ^ key.charCodeAt(i), 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  return ((hash ^ (hash >>> 13)) >>> 0) % pageCount;
}

/**
 * Compares strings by their UTF-8 bytes, which is the order of code points. `<` compares UTF-16 code units,
 * and so orders surrogate pairs differently.
 */
function compareInUtf8(a: string, b: string): number {
  const common = Math.min(a.length, b.length);
  for (let i = 0; i < common; i += 1) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** Ranks a code unit in the order of code points: surrogates, which encode points above U+FFFF, come last. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000;
}
