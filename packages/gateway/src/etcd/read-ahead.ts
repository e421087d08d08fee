import type { Timing } from "@destiny/system/time/running-time";
import type { AddressQuotas } from "../http/address-quotas.ts";

/**
 * A call reads as many pages ahead as would arrive in this time, one after another. On a thin link, more would
 * only delay other calls and miss their deadlines.
 */
const AHEAD_MILLIS = 1_500;
const TIMED_BYTES_MIN = 393_216;

/** The time that a page has last taken. All calls of a gateway share it, because they share their links. */
export interface Pace {
  pageMillis: number;
}

/**
 * Lets one call begin reads before it needs their results. Each takes a place of the call's address. Without a
 * free place the call reads one page after another, so it is never refused.
 */
export class ReadAhead {
  readonly #timing: Pick<Timing, "runningMillis">;
  readonly #places: AddressQuotas;
  readonly #address: string;
  readonly #pace: Pace;
  #underWay = 0;

  constructor(timing: Pick<Timing, "runningMillis">, places: AddressQuotas, address: string, pace: Pace) {
    this.#pace = pace;
    this.#timing = timing;
    this.#places = places;
    this.#address = address;
  }

  /** Measures the read of a page. A short page says little about the link. */
  async timed<T>(page: Promise<T>, bytesOf: (page: T) => number): Promise<T> {
    const began = this.#timing.runningMillis();
    this.#underWay += 1;
    const sharing = this.#underWay;
    const result = await page.finally(() => {
      this.#underWay -= 1;
    });
    if (bytesOf(result) >= TIMED_BYTES_MIN)
      this.#pace.pageMillis = (this.#timing.runningMillis() - began) / sharing;
    return result;
  }

  /** Yields the results of reads in their order. `ownCount` of them may be under way without a place. */
  async *inOrder<T>(reads: readonly (() => Promise<T>)[], ownCount = 1): AsyncGenerator<T> {
    const running: Promise<T>[] = [];
    const frees: (() => void)[] = [];
    try {
      for (const read of reads) {
        if (running.length >= ownCount && this.#hasRoom(frees.length + 1))
          frees.push(this.#places.take(this.#address));
        else if (frees.length * this.#pace.pageMillis > AHEAD_MILLIS) {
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
    return pages * this.#pace.pageMillis <= AHEAD_MILLIS && this.#places.hasRoom(this.#address);
  }
}

/** A read may fail before its turn, or after the client has gone. */
function handled<T>(result: Promise<T>): Promise<T> {
  result.catch(() => undefined);
  return result;
}
