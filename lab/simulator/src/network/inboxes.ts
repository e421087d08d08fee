import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/** The length of a time slice, whose messages a replica handles together. It divides a tenth of a second. */
export const SLICE: Micros = 4_000;

/**
 * An entry is one word. The high bits are the time since the start of the slice, the low bits the item's
 * index.
 */
const INDEX_BITS = 20;
const INDEX_MASK = (1 << INDEX_BITS) - 1;
/** Entries are sorted by a radix sort, over two digits of this many bits of their time. */
const DIGIT_BITS = 6;
const DIGIT_MASK = (1 << DIGIT_BITS) - 1;
/**
 * The number of words in a chunk of an inbox. The first word says where the previous chunk ends; 0 if there
 * is none.
 */
const CHUNK = 64;

/** The items that arrive in one time slice. */
interface Slice<Item> {
  readonly items: Item[];
  /** By replica: where the last chunk of its inbox ends; 0 if the inbox is empty. */
  readonly ends: Int32Array;
}

/** The items that will arrive at each replica, by time slice. A copy of a broadcast takes four bytes. */
export class Inboxes<Item> {
  readonly #n: number;
  /** The slices that are not closed yet, earliest first. */
  readonly #open: (Slice<Item> | undefined)[] = [];
  #closed: Slice<Item> | undefined;
  #openFrom: Micros = 0;
  #chunks: Int32Array = new Int32Array(1_024 * CHUNK);
  #used = 0;
  readonly #free: number[] = [];
  /** The entries of the inbox that is being read. `#spare` is scratch space for sorting them. */
  #entries: Int32Array = new Int32Array(CHUNK);
  #spare: Int32Array = new Int32Array(CHUNK);
  #last = 0;
  readonly #counts = new Int32Array(DIGIT_MASK + 1);

  constructor(n: number) {
    this.#n = n;
  }

  /**
   * Adds an item that arrives at `at`, or at the start of the first open slice if that is later. Once a slice
   * has a million items, further items go to the next slice.
   */
  add(to: ReplicaId, at: Micros, item: Item): void {
    const ahead = at > this.#openFrom ? at - this.#openFrom : 0;
    const place = (ahead / SLICE) | 0;
    const { items, ends } = this.#open[place] ?? this.#begin(place);
    if (items.length === 0 || items[items.length - 1] !== item) {
      if (items.length > INDEX_MASK) return this.add(to, this.#openFrom + (place + 1) * SLICE, item);
      items.push(item);
    }
    let end = ends[to] as number;
    if (end % CHUNK === 0) end = this.#chunkAfter(end);
    this.#chunks[end] = ((ahead - place * SLICE) << INDEX_BITS) | (items.length - 1);
    ends[to] = end + 1;
  }

  /**
   * Closes the next slice to further items. The caller must then {@link read} each replica's inbox exactly
   * once.
   */
  close(): void {
    this.#closed = this.#open.shift();
    this.#openFrom += SLICE;
  }

  /**
   * Loads a replica's items of the closed slice for {@link timeAt} and {@link itemAt}. Returns their number.
   */
  read(to: ReplicaId): number {
    const count = this.#gather(this.#closed?.ends[to] ?? 0);
    if (count > 1) {
      this.#sort(this.#entries, this.#spare, count, INDEX_BITS);
      this.#sort(this.#spare, this.#entries, count, INDEX_BITS + DIGIT_BITS);
    }
    this.#last = count - 1;
    return count;
  }

  /**
   * When the item at a place arrives. Places are ordered by time, and then by the order in which items were
   * added.
   */
  timeAt(place: number): Micros {
    return this.#openFrom - SLICE + ((this.#entries[this.#last - place] as number) >>> INDEX_BITS);
  }

  itemAt(place: number): Item {
    return this.#closed?.items[(this.#entries[this.#last - place] as number) & INDEX_MASK] as Item;
  }

  #begin(place: number): Slice<Item> {
    const slice = { items: [], ends: new Int32Array(this.#n) };
    while (this.#open.length < place) this.#open.push(undefined);
    this.#open[place] = slice;
    return slice;
  }

  /**
   * Allocates a chunk after the one that ends at `end`. Returns the index for the new chunk's first entry.
   */
  #chunkAfter(end: number): number {
    let chunk = this.#free.pop();
    if (chunk === undefined) {
      if (this.#used === this.#chunks.length) this.#chunks = doubled(this.#chunks);
      chunk = this.#used;
      this.#used += CHUNK;
    }
    this.#chunks[chunk] = end;
    return chunk + 1;
  }

  /**
   * Copies an inbox's entries into `#entries`, last first, and frees its chunks. Returns the number of
   * entries.
   */
  #gather(last: number): number {
    const chunks = this.#chunks;
    let count = 0;
    for (let end = last; end !== 0;) {
      if (count + CHUNK > this.#entries.length) {
        this.#entries = doubled(this.#entries);
        this.#spare = doubled(this.#spare);
      }
      const entries = this.#entries;
      const chunk = (end - 1) & -CHUNK;
      for (let place = end - 1; place > chunk; place -= 1) {
        entries[count] = chunks[place] as number;
        count += 1;
      }
      this.#free.push(chunk);
      end = chunks[chunk] as number;
    }
    return count;
  }

  /** A stable counting sort by one digit, in descending order. */
  #sort(from: Int32Array, to: Int32Array, count: number, shift: number): void {
    const counts = this.#counts.fill(0);
    for (let place = 0; place < count; place += 1) {
      const digit = ((from[place] as number) >>> shift) & DIGIT_MASK;
      counts[digit] = (counts[digit] as number) + 1;
    }
    for (let digit = 0, above = count; digit <= DIGIT_MASK; digit += 1) {
      above -= counts[digit] as number;
      counts[digit] = above;
    }
    for (let place = 0; place < count; place += 1) {
      const entry = from[place] as number;
      const digit = (entry >>> shift) & DIGIT_MASK;
      const target = counts[digit] as number;
      to[target] = entry;
      counts[digit] = target + 1;
    }
  }
}

/** A copy of the array with twice the length. */
export function doubled(words: Int32Array): Int32Array {
  const twice = new Int32Array(2 * words.length);
  twice.set(words);
  return twice;
}
