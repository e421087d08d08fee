import type { ReplicaId } from "../../kernel/ids.ts";

/** Slots in a row that have to miss the fast path before nobody waits for it; and from then on, one in so many is a probe. */
export const MISSES_MAX = 8;
/** Ticks that a slot waits at most: a pull delay. */
export const TICKS_MAX = 16;
/** Of so many slots that wait long for a single replica, one tries the slow path. */
const LONG_WAITS_PER_TRIAL = 12;

/**
 * Whether a collector that has a quorum's shares waits for the rest, and how long (sbft.md 4, 10.9). It counts slots and ticks, and
 * reads no clock: one slow replica costs the wait at eight slots, and then at one in eight. The first slot that is decided fast
 * ends that. Slots of other collectors count too, and count alike whether they say to wait less or longer: of hundreds of collectors
 * each has a slot of its own too rarely to find out by itself, and would be told to wait less far more often than longer. So all
 * instances of one replica have the same one ({@link patienceOf}).
 */
export class Patience {
  /** Peers that were overdue as collectors or whose share arrived after the whole slow path, until a share of theirs is in time. */
  readonly late: Set<ReplicaId> = new Set();
  #misses = 0;
  /** Recent misses less recent hits. */
  #surplus = 0;
  #asked = 0;
  #ticks = 1;
  #longWaits = 0;

  /** To be asked once for each slot. */
  waits(): boolean {
    if (this.#misses < MISSES_MAX) return true;
    this.#asked = (this.#asked + 1) % MISSES_MAX;
    return this.#asked === 0;
  }

  /** Whether most recent slots have missed the fast path. Not all need to: a slow collector has every share of its slots. */
  get mostlyMisses(): boolean {
    return this.#surplus >= MISSES_MAX;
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

  /** A slot was decided by the shares of all. */
  hit(): void {
    this.#surplus = Math.max(0, this.#surplus - 1);
    this.#misses = 0;
    this.#asked = 0;
  }

  /** So it was, but its collector had given up: replicas are further apart, or slower, than it thought. */
  gaveUpTooSoon(): void {
    this.#ticks = Math.min(TICKS_MAX, this.#ticks * 2);
  }

  /** A slot was decided by the slow path. */
  missed(): void {
    this.#surplus = Math.min(2 * MISSES_MAX, this.#surplus + 1);
    this.#misses = Math.min(MISSES_MAX, this.#misses + 1);
    this.#ticks = Math.max(1, this.#ticks / 2);
  }
}

/** By the set of silent peers, which all instances of one replica share too. */
const PATIENCES = new WeakMap<ReadonlySet<ReplicaId>, Patience>();

/**
 * The patience of the replica that has this set of silent peers. Who does not answer one instance answers none: with a patience for each,
 * every coordinator of a large cluster would have to wait in vain in eight slots of its own, and the order of all waits for each of these.
 */
export function patienceOf(silent: ReadonlySet<ReplicaId>): Patience {
  let patience = PATIENCES.get(silent);
  if (patience === undefined) {
    patience = new Patience();
    PATIENCES.set(silent, patience);
  }
  return patience;
}
