import type { ReplicaId } from "../../kernel/ids.ts";

/**
 * After this many consecutive slots have missed the fast path, a collector waits for the fast path in only
 * one of every `MISSES_MAX` slots.
 */
export const MISSES_MAX = 8;
/** Maximum number of ticks that a slot waits for the fast path. Together they equal one pull delay. */
export const TICKS_MAX = 16;
/** Of the slots that wait long for one replica's share, one in this many tries the slow path. */
const LONG_WAITS_PER_TRIAL = 12;

/**
 * Decides whether, and how long, a collector with a quorum of shares waits for the remaining shares of the
 * fast path (sbft.md 4, 10.9). The class counts slots and ticks and reads no clock.
 *
 * No slot waits for a replica that is known to be late. If the fast path fails for any other reason, eight
 * slots wait, and then one slot in eight, until the fast path succeeds again. Slots of other collectors also
 * lengthen and shorten the wait, because among hundreds of collectors each collects too rarely to adapt by
 * itself. All instances of one replica share one `Patience` ({@link patienceOf}).
 */
export class Patience {
  /**
   * The peers that were overdue as collectors, or whose share arrived after the slow path had finished. A
   * peer is removed when one of its shares arrives in time.
   */
  readonly late: Set<ReplicaId> = new Set();
  #consecutiveMisses = 0;
  #slotsSinceWait = 0;
  #waitTicks = 1;
  #longWaitsSinceTrial = 0;

  /** Whether to wait for the fast path. Call it once per slot, because it counts the calls. */
  waits(): boolean {
    if (this.#consecutiveMisses < MISSES_MAX) return true;
    this.#slotsSinceWait = (this.#slotsSinceWait + 1) % MISSES_MAX;
    return this.#slotsSinceWait === 0;
  }

  /**
   * Whether a slot that has waited long for one replica's share should try the slow path. Call once per such
   * slot. If the slow path wins the trial, the wait becomes shorter. Without trials, a long wait would never
   * shrink, and a replica that becomes slow later could delay every slot.
   */
  triesSlowPath(): boolean {
    this.#longWaitsSinceTrial = (this.#longWaitsSinceTrial + 1) % LONG_WAITS_PER_TRIAL;
    return this.#longWaitsSinceTrial === 0;
  }

  /** The number of ticks for which a slot waits for the fast path. */
  get ticks(): number {
    return this.#waitTicks;
  }

  /** Records that a slot was decided on the fast path. */
  onFastDecision(): void {
    this.#consecutiveMisses = 0;
    this.#slotsSinceWait = 0;
  }

  /** Doubles the wait, because a slot was decided on the fast path after a collector had stopped waiting. */
  doubleWait(): void {
    this.#waitTicks = Math.min(TICKS_MAX, this.#waitTicks * 2);
  }

  /** Records that a slot was decided on the slow path, and halves the wait. */
  onSlowDecision(): void {
    this.#consecutiveMisses = Math.min(MISSES_MAX, this.#consecutiveMisses + 1);
    this.#waitTicks = Math.max(1, this.#waitTicks / 2);
  }
}

/** Each replica's `Patience`, keyed by its set of silent peers, which all its instances share. */
const PATIENCES = new WeakMap<ReadonlySet<ReplicaId>, Patience>();

/**
 * The `Patience` of the replica that owns this set of silent peers. Instances share it because a peer that
 * fails in one instance usually fails in all. Otherwise every instance would wait in vain in eight slots, and
 * each wait would delay the global order.
 */
export function patienceOf(silent: ReadonlySet<ReplicaId>): Patience {
  let patience = PATIENCES.get(silent);
  if (patience === undefined) {
    patience = new Patience();
    PATIENCES.set(silent, patience);
  }
  return patience;
}
