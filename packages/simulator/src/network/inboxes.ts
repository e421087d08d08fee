import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/** The span of virtual time of which a replica takes its messages together. It divides a tenth of a second. */
export const SLICE: Micros = 4_000;

/** An entry is one word: the time since the start of its slice, above the index of its item in that slice. */
const INDEX_BITS = 20;
const INDEX_MASK = (1 << INDEX_BITS) - 1;
/** Entries are sorted by two digits of their time. */
const DIGIT_BITS = 6;
const DIGIT_MASK = (1 << DIGIT_BITS) - 1;
/** Words in a chunk of an inbox. The first says where the chunk before it ends, 0 if there is none. */
const CHUNK = 64;

/** What arrives in one slice. */
interface Slice<Item> {
  readonly items: Item[];
  /** By replica: where its last chunk ends; 0 if it has none. */
  readonly ends: Int32Array;
}

/** What will arrive at each replica, by slice of time. A copy of a broadcast takes four bytes. */
export class Inboxes<Item> {
  readonly #n: number;
  /** From the first that is not closed on. */
  readonly #open: (Slice<Item> | undefined)[] = [];
  #closed: Slice<Item> | undefined;
  #openFrom: Micros = 0;
  #chunks: Int32Array = new Int32Array(1_024 * CHUNK);
  #used = 0;
  readonly #free: number[] = [];
  /** Entries of the inbox that is being read, and room to sort them. */
  #entries: Int32Array = new Int32Array(CHUNK);
  #spare: Int32Array = new Int32Array(CHUNK);
  #last = 0;
  readonly #counts = new Int32Array(DIGIT_MASK + 1);

  constructor(n: number) {
    this.#n = n;
  }

  /** An item arrives at a time; at the start of the first open slice, if that is later. Beyond a million in a slice, items go to the next. */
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

  /** Closes the next slice: nothing more is added to it, and each replica's part of it must be {@link read} once. */
  close(): void {
    this.#closed = this.#open.shift();
    this.#openFrom += SLICE;
  }

  /** Takes what arrives at a replica in the closed slice, for {@link timeAt} and {@link itemAt}. How much it is. */
  read(to: ReplicaId): number {
    const count = this.#gather(this.#closed?.ends[to] ?? 0);
    if (count > 1) {
      this.#sort(this.#entries, this.#spare, count, INDEX_BITS);
      this.#sort(this.#spare, this.#entries, count, INDEX_BITS + DIGIT_BITS);
    }
    this.#last = count - 1;
    return count;
  }

  /** Places are in the order of time, and at one time in the order in which items were added. */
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

  /** Where the first entry of a new chunk goes. */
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

  /** Copies an inbox's entries, the last first, and frees its chunks. How many there are. */
  #gather(last: number): number {
    const chunks = this.#chunks;
    let count = 0;
    for (let end = last; end !== 0; ) {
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

  /** A stable counting sort by one digit, the highest first. */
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

/** A copy with twice the room. */
export function doubled(words: Int32Array): Int32Array {
  const twice = new Int32Array(2 * words.length);
  twice.set(words);
  return twice;
}
