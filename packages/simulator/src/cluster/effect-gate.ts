import type { Effect } from "@destiny/core/effects/effects";

/** How many of a disk's writes are durable. */
export interface Durability {
  /** The position of everything written so far. */
  barrier(): number;
  readonly durablePosition: number;
}

/** Holds effects back, in order, until every earlier `persist` is durable. Every driver must do so. */
export class EffectGate {
  readonly #durability: Durability;
  readonly #leave: (effect: Effect) => void;
  #position = 0;
  #held: { readonly effect: Effect; readonly position: number }[] = [];

  constructor(durability: Durability, leave: (effect: Effect) => void) {
    this.#durability = durability;
    this.#leave = leave;
  }

  /** Makes all later effects wait until the records written so far are durable. */
  close(): void {
    this.#position = this.#durability.barrier();
  }

  pass(effect: Effect): void {
    if (this.#held.length === 0 && this.#position <= this.#durability.durablePosition) this.#leave(effect);
    else this.#held.push({ effect, position: this.#position });
  }

  /** Releases the held effects whose records have become durable. */
  open(): void {
    const { durablePosition } = this.#durability;
    const first = this.#held.findIndex(({ position }) => position > durablePosition);
    const leaving = this.#held.splice(0, first < 0 ? this.#held.length : first);
    for (const { effect } of leaving) this.#leave(effect);
  }

  /**
   * Drops the held effects after a crash. Returns the effects that needed the disk only up to position
   * `reached`.
   */
  clear(reached: number): Effect[] {
    const ready = this.#held.filter(({ position }) => position <= reached).map(({ effect }) => effect);
    this.#held = [];
    return ready;
  }
}
