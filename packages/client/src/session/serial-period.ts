import type { Micros } from "@destiny/core/kernel/ids";

const FIRST_MICROS: Micros = 1_000_000;
const LONGEST_MICROS: Micros = 3_600_000_000;
const GROWTH = 4;
/** A period that begins later than this after the end of the previous one has the first length again. */
const FORGET_MICROS: Micros = 60_000_000;

/**
 * The time after an overtaken request in which a client has only one request in flight, so that no request can be
 * overtaken. A faulty coordinator can skip requests on purpose. Each repetition makes the period longer, so such a
 * coordinator makes few calls fail.
 */
export class SerialPeriod {
  #length: Micros = FIRST_MICROS;
  #end: Micros = Number.NEGATIVE_INFINITY;

  includes(now: Micros): boolean {
    return now < this.#end;
  }

  /** Begins a period, unless one is running. */
  begin(now: Micros): void {
    if (this.includes(now)) return;
    const isRepeated = now - this.#end < FORGET_MICROS;
    this.#length = isRepeated ? Math.min(this.#length * GROWTH, LONGEST_MICROS) : FIRST_MICROS;
    this.#end = now + this.#length;
  }
}
