import type { Timing } from "@destiny/system/time/running-time";
import type { AddressShares } from "../http/address-shares.ts";

/**
 * A call reads as many pages ahead as would arrive in this time, one after another. On a thin link, more would
 * only delay other calls and miss their deadlines.
 */
const AHEAD_MILLIS = 1_500;
const TIMED_BYTES_MIN = 393_216;

/** A read that has begun. */
interface Begun<T> {
  readonly result: Promise<T>;
  /** Frees the read's place once the read has ended. Must be called once. */
  release(): void;
}

/**
 * Lets one call begin reads before it needs their results. Each takes a place of the call's address. Without a
 * free place the call reads one page after another, so it is never refused.
 */
export class ReadAhead {
  readonly #timing: Pick<Timing, "runningMillis">;
  readonly #places: AddressShares;
  readonly #address: string;
  #pageMillis = Number.POSITIVE_INFINITY;

  constructor(timing: Pick<Timing, "runningMillis">, places: AddressShares, address: string) {
    this.#timing = timing;
    this.#places = places;
    this.#address = address;
  }

  /** Measures the read of a page. A short page says little about the link. */
  async timed<T>(page: Promise<T>, bytesOf: (page: T) => number): Promise<T> {
    const began = this.#timing.runningMillis();
    const result = await page;
    if (bytesOf(result) >= TIMED_BYTES_MIN) this.#pageMillis = this.#timing.runningMillis() - began;
    return result;
  }

  /** Takes the time for a page from an earlier call, until this call has measured one. */
  assume(pageMillis: number): void {
    if (this.#pageMillis === Number.POSITIVE_INFINITY) this.#pageMillis = pageMillis;
  }

  /** How many of these further pages may be read ahead now. */
  roomFor(pages: number): number {
    let room = Math.min(pages, Math.floor(AHEAD_MILLIS / this.#pageMillis));
    while (room > 0 && !this.#places.hasRoom(this.#address, room)) room -= 1;
    return room;
  }

  /** Begins a read if a place is free. */
  begin<T>(read: () => Promise<T>): Begun<T> | undefined {
    if (!this.#places.hasRoom(this.#address)) return undefined;
    return begun(read(), this.#places.take(this.#address));
  }

  /** Yields the results of reads in their order. `ownCount` of them may be under way without a place. */
  async *inOrder<T>(reads: readonly (() => Promise<T>)[], ownCount = 1): AsyncGenerator<T> {
    const running: Promise<T>[] = [];
    const frees: (() => void)[] = [];
    try {
      for (const read of reads) {
        if (running.length >= ownCount && this.#hasRoom(frees.length + 1))
          frees.push(this.#places.take(this.#address));
        else if (frees.length * this.#pageMillis > AHEAD_MILLIS) {
          yield running.shift() as Promise<T>;
          frees.pop()?.();
        }
        if (running.length >= ownCount + frees.length) yield running.shift() as Promise<T>;
        running.push(handled(read()));
      }
      while (running.length > 0) yield running.shift() as Promise<T>;
    } finally {
      void Promise.allSettled(running).then(() => frees.map((free) => free()));
    }
  }

  #hasRoom(pages: number): boolean {
    return pages * this.#pageMillis <= AHEAD_MILLIS && this.#places.hasRoom(this.#address);
  }
}

function begun<T>(result: Promise<T>, free: () => void): Begun<T> {
  return { result: handled(result), release: () => void result.then(free, free) };
}

/** A read may fail before its turn, or after the client has gone. */
function handled<T>(result: Promise<T>): Promise<T> {
  result.catch(() => undefined);
  return result;
}
