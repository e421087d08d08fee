import type { Micros } from "./ids.ts";

/** A peer may need this many times as long for an entry as this replica. */
const SLOWER = 2;

/**
 * Knows when correct peers may have been silent because they executed an entry with much work. A peer may
 * execute it just before this replica, or at the same time (dqbft.md 8).
 */
export class LongEntries {
  /** Is told that a peer's pause of up to `micros` may explain one wait that has ended since `since`. */
  onPause: ((since: Micros, micros: Micros) => void) | undefined;
  readonly #lagMax: Micros;
  #from: Micros = 0;
  #until: Micros = 0;

  /** `lagMax` bounds how long a slower peer is excused after this replica has finished. */
  constructor(lagMax: Micros) {
    this.#lagMax = lagMax;
  }

  /** Called when this replica has executed such an entry. */
  add(begunAt: Micros, now: Micros): void {
    const pause = SLOWER * (now - begunAt);
    if (begunAt > this.#until) this.#from = begunAt - pause;
    // A slower peer must first finish the previous entry.
    this.#until = Math.min(Math.max(this.#until, begunAt) + pause, now + this.#lagMax);
    this.onPause?.(begunAt - (now - begunAt), pause);
  }

  /** The part of a wait that these entries explain. */
  explained(since: Micros, now: Micros): Micros {
    return Math.max(0, Math.min(now, this.#until) - Math.max(since, this.#from));
  }
}
