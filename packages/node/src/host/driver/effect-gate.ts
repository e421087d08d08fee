import type { Effect } from "@destiny/core/effects/effects";

/** What the gate needs of the store. */
export interface Durability {
  /** The position of everything written so far. */
  barrier(): number;
  readonly durablePosition: number;
  /**
   * Records up to this position become durable before any certificate requested from the signer from now on.
   */
  readonly entrustedPosition: number;
}

interface HeldEffect {
  readonly effect: Effect;
  /** Store position that must be durable before the effect is performed. */
  readonly position: number;
}

/**
 * Delays outgoing effects, in order, until every earlier `persist` is durable (the contract of every driver).
 * Local effects, such as timers and writes to the store, bypass the gate.
 */
export class EffectGate {
  readonly #durability: Durability;
  readonly #perform: (effect: Effect) => void;
  /** Store position of the latest `persist`. Effects that arrive now wait until this position is durable. */
  #position = 0;
  #heldEffects: HeldEffect[] = [];
  /**
   * Waiting `certify` effects. They wait only until the earlier records are handed to the signer, which makes
   * the records durable before its counter. All of them pass through this queue in order, because a trusted
   * counter that has advanced refuses lower values.
   */
  #heldCertifyEffects: HeldEffect[] = [];

  constructor(durability: Durability, perform: (effect: Effect) => void) {
    this.#durability = durability;
    this.#perform = perform;
  }

  /** Number of effects that are waiting. */
  get held(): number {
    return this.#heldEffects.length + this.#heldCertifyEffects.length;
  }

  /** Called after a `persist` record was appended: all later effects wait until that record is durable. */
  close(): void {
    this.#position = this.#durability.barrier();
  }

  pass(effect: Effect): void {
    const held = { effect, position: this.#position };
    if (effect.type === "certify") {
      this.#heldCertifyEffects.push(held);
      this.#heldCertifyEffects = this.#release(this.#heldCertifyEffects, this.#durability.entrustedPosition);
    } else if (this.#heldEffects.length === 0 && this.#position <= this.#durability.durablePosition) {
      this.#perform(effect);
    } else this.#heldEffects.push(held);
  }

  /** Called when the store's durable position advances; performs the effects that no longer have to wait. */
  open(): void {
    this.#heldCertifyEffects = this.#release(this.#heldCertifyEffects, this.#durability.entrustedPosition);
    this.#heldEffects = this.#release(this.#heldEffects, this.#durability.durablePosition);
  }

  /** Performs the queued effects whose position is at most `reached`, and returns the rest of the queue. */
  #release(queue: HeldEffect[], reached: number): HeldEffect[] {
    let released = 0;
    for (const { effect, position } of queue) {
      if (position > reached) break;
      released += 1;
      this.#perform(effect);
    }
    return released === 0 ? queue : queue.slice(released);
  }
}
