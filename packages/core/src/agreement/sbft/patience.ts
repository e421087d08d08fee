import type { ReplicaId } from "../../kernel/ids.ts";

/**
 * After this many consecutive slots miss the fast path, collectors wait for it in only one of this many
 * slots.
 */
export const MISSES_MAX = 8;
/** Maximum number of ticks that a slot waits for the fast path. Together they equal one pull delay. */
export const TICKS_MAX = 16;
/** One in this many slots that wait long for a single replica tries the slow path. */
const LONG_WAITS_PER_TRIAL = 12;

/**
 * Decides whether, and how long, a collector with a quorum of shares waits for the fast path (sbft.md 4,
 * 10.9). It counts slots and ticks and reads no clock. No slot waits for a replica that is known to be
 * late. Any other cause delays eight slots and then one slot in eight, until a slot is decided on the fast
 * path again. Slots of other collectors adjust the wait too, in
 * both directions: among hundreds of collectors, each collects too rarely to adapt by itself. All instances
 * of one replica share one `Patience` ({@link patienceOf}).
 */
export class Patience {
  /** Peers that were overdue as collectors or whose share arrived after the whole slow path, until a share of theirs is in time. */
  readonly late: Set<ReplicaId> = new Set();
  #misses = 0;
  #asked = 0;
  #ticks = 1;
  #longWaits = 0;

  /** Whether to wait for the fast path. Call it once per slot, because it counts the calls. */
  waits(): boolean {
    if (this.#misses < MISSES_MAX) return true;
    this.#asked = (this.#asked + 1) % MISSES_MAX;
    return this.#asked === 0;
  }

  /**
   * To be asked once for each slot that waits long for a single replica. Some of these slots try the slow path, and the wait becomes
   * shorter if the slow path wins. Otherwise a long wait, once learned, would also be granted to a replica that becomes slow later.
   */
  triesSlowPath(): boolean {
    this.#longWaits = (this.#longWaits + 1) % LONG_WAITS_PER_TRIAL;
    return this.#longWaits === 0;
  }

  /** Whole ticks for which a slot waits. */
  get ticks(): number {
    return this.#ticks;
  }

  /** Records that a slot was decided on the fast path. */
  hit(): void {
    this.#misses = 0;
    this.#asked = 0;
  }

  /** Doubles the wait, because a slot was decided on the fast path after a collector had stopped waiting. */
  gaveUpTooSoon(): void {
    this.#ticks = Math.min(TICKS_MAX, this.#ticks * 2);
  }

  /** A slot was decided by the slow path. */
  missed(): void {
    this.#misses = Math.min(MISSES_MAX, this.#misses + 1);
    this.#ticks = Math.max(1, this.#ticks / 2);
  }
}

/** Each replica's `Patience`, keyed by its set of silent peers, which all its instances share. */
const PATIENCES = new WeakMap<ReadonlySet<ReplicaId>, Patience>();

/**
 * The `Patience` of the replica that owns this set of silent peers. A peer that ignores one instance ignores
 * all. With one `Patience` per instance, every coordinator would wait in vain in eight slots, and each wait
 * would delay the global order.
 */
export function patienceOf(silent: ReadonlySet<ReplicaId>): Patience {
  let patience = PATIENCES.get(silent);
  if (patience === undefined) {
    patience = new Patience();
    PATIENCES.set(silent, patience);
  }
  return patience;
}
