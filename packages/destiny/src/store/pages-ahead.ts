import { rangeOf } from "@destiny/client/store/parse-transaction";
import { STORE_LIMITS } from "@destiny/core/key-value/limits";
import { LISTED_BYTES } from "@destiny/core/key-value/results";
import { LIMITS } from "@destiny/core/wire/limits";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import type { Page, RangeOptions } from "./types.ts";

/** The results of this many pages fit into one bundle of reads. */
const PAGES_AHEAD_MAX = 8;
/** A section leaves room in its page for entries that are larger than the recent ones. */
const SECTION_BYTES = 0.85 * LIMITS.resultBytesMax;

/** The options that select a part of a range. */
interface Section {
  readonly options: RangeOptions;
  readonly isLast: boolean;
}

/**
 * Reads several pages of a range at once. Lists of keys divide the range into adjacent sections of about one
 * page, so a write can make a section longer or empty, but no key is missed or repeated.
 */
export class PagesAhead<V> {
  readonly #read: (options: RangeOptions) => Promise<Page<V>>;
  readonly #options: RangeOptions;
  readonly #limit: number;
  #sectionKeys = 1;

  constructor(read: (options: RangeOptions) => Promise<Page<V>>, options: RangeOptions) {
    this.#read = read;
    this.#options = options;
    this.#limit = rangeOf(options).limit;
  }

  /** The pages that follow a page with `more`. */
  async *after(first: Page<V>): AsyncGenerator<Page<V>> {
    this.#learnFrom(first);
    const running: AsyncGenerator<Page<V>>[] = [];
    for await (const section of this.#sections(first.next)) {
      const page = this.#read(section.options);
      // A read may fail before its turn, or after the caller has left its loop.
      page.catch(() => undefined);
      if (running.push(this.#pagesOf(section, page)) === PAGES_AHEAD_MAX) yield* running.shift() ?? [];
    }
    for (const pages of running) yield* pages;
  }

  async *#sections(after: string | undefined): AsyncGenerator<Section> {
    let rest: RangeOptions = { ...this.#options, after };
    const [near, far] = rest.reverse === true ? ["to", "from"] : ["from", "to"];
    let count = 0;
    let previous = "";
    for await (const key of this.#keys(after)) {
      if (count >= this.#sectionKeys) {
        const cut = rest.reverse === true ? previous : key;
        yield { options: { ...rest, [far]: cut }, isLast: false };
        rest = { ...rest, [near]: cut };
        count = 0;
      }
      count = count + 1;
      previous = key;
    }
    yield { options: rest, isLast: true };
  }

  /** Ends early when a list covers fewer than two pages, and so saves no round trip. */
  async *#keys(start: string | undefined): AsyncGenerator<string> {
    const limit = STORE_LIMITS.rangeKeysMax;
    for (let after = start; after !== undefined && 2 * this.#sectionKeys <= limit;) {
      const { entries, next } = await this.#read({ ...this.#options, after, limit, keysOnly: true });
      for (const { key } of entries) yield key;
      after = next;
    }
  }

  async *#pagesOf({ options, isLast }: Section, first: Promise<Page<V>>): AsyncGenerator<Page<V>> {
    for (let page = await first; ; page = await this.#read({ ...options, after: page.next })) {
      this.#learnFrom(page);
      const last = page.entries.at(-1);
      if (isLast || page.more) yield page;
      else if (last !== undefined) yield { ...page, more: true, next: last.key };
      if (!page.more) return;
    }
  }

  #learnFrom({ entries }: Page<V>): void {
    if (entries.length === 0) return;
    const bytes = entries.reduce(
      (sum, { key, value }) => sum + LISTED_BYTES + sizeOf(key) + sizeOf(value),
      0,
    );
    this.#sectionKeys = Math.min(this.#limit, Math.floor((entries.length * SECTION_BYTES) / bytes) || 1);
  }
}

function sizeOf(value: unknown): number {
  if (typeof value === "string") return encodeUtf8(value).length;
  return value instanceof Uint8Array ? value.length : 0;
}
