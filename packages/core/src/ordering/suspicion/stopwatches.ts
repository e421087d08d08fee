import { HORIZON_TIMEOUTS } from "../../kernel/durations.ts";

/**
 * The duties of a primary that are timed. Each is one row of the table in dqbft.md 8, which also defines the
 * timeouts named below. The O-primary is the primary of DQBFT's ordering instance.
 */
export const Duty = {
  /** From holding a client's command until its coordinator proposes it: `T_D`. */
  Proposal: 0,
  /** From learning of a slot until it is decided: `T_C` and `T_OC`. */
  Decision: 1,
  /** From the proven dissemination of a slot until the O-primary proposes a reference to it: `T_O`. */
  Order: 2,
  /** From the ordering of a slot until it is disseminated: `T_fill`. */
  Fill: 3,
  /** The time for which the O-primary may still refer to proposals of a view that has ended: `grace`. */
  Stale: 4,
  /** From the moment at which a reassignment request is the oldest here until the O-primary proposes it. */
  Assign: 5,
} as const;
export type Duty = (typeof Duty)[keyof typeof Duty];

/** Identifies a wait within a duty: a slot, a client or an instance, as the caller chooses. */
export type Key = number | string;

/** Maximum number of concurrent waits in one duty. Further waits are ignored until they are started again. */
export const ITEMS_MAX = 4096;

/** One timed wait for the primary, such as the wait for one slot or for one client's request. */
interface Wait {
  /** The key of the wait; null once the wait has ended and the item can be reused. */
  key: Key | null;
  /** The duty's clock when the wait began. */
  startedAt: number;
  /** The duty's count of excused ticks when the wait began. */
  excusedAt: number;
  /** The duty's count of slots when the wait began. */
  countedAt: number;
  /**
   * The number of counted slots after which the wait expires even if time is left, before the multiplier is
   * applied.
   */
  slotsMax: number;
  reportedHalfway: boolean;
}

/** The result of checking a duty's waits. */
export interface Overdue {
  /** Whether a wait has reached its timeout or its limit of counted slots. */
  readonly expired: boolean;
  /** The waits that have passed half of either limit. Each wait is reported once. */
  readonly halfway: readonly Key[];
}

/**
 * Times all waits for one duty of a primary (one `Duty`). The waits share one clock, which can pause, and
 * each wait records the clock's value at its start.
 */
export class Stopwatches {
  /**
   * A reusable item for the common case of a single wait. A map would reallocate each time it becomes empty.
   */
  #reusableWait: Wait | null = null;
  /** Allocated when two waits first overlap, and used from then on. */
  #waits: Map<Key, Wait> | null = null;
  #elapsedTicks = 0;
  #excusedTicks = 0;
  #slotCount = 0;
  paused = false;

  /** Whether the duty has a wait and is not paused. */
  get running(): boolean {
    if (this.paused) return false;
    return this.#waits === null ? this.#singleWait !== null : this.#waits.size > 0;
  }

  /** Starts a wait, unless it is running already. The wait also expires after `slotsMax` counted slots. */
  start(key: Key, slotsMax: number): void {
    const single = this.#singleWait;
    if (this.#waits === null && single !== null) {
      if (single.key === key) return;
      this.#waits = new Map([[single.key as Key, single]]);
    }
    if (this.#waits === null) this.#reusableWait = this.#initialiseWait(this.#reusableWait, key, slotsMax);
    else if (!this.#waits.has(key) && this.#waits.size < ITEMS_MAX) {
      this.#waits.set(key, this.#initialiseWait(null, key, slotsMax));
    }
  }

  /** The only wait, if there is one. */
  get #singleWait(): Wait | null {
    return this.#reusableWait === null || this.#reusableWait.key === null ? null : this.#reusableWait;
  }

  #initialiseWait(item: Wait | null, key: Key, slotsMax: number): Wait {
    if (item === null)
      return {
        key,
        startedAt: this.#elapsedTicks,
        excusedAt: this.#excusedTicks,
        countedAt: this.#slotCount,
        slotsMax,
        reportedHalfway: false,
      };
    item.key = key;
    item.startedAt = this.#elapsedTicks;
    item.excusedAt = this.#excusedTicks;
    item.countedAt = this.#slotCount;
    item.slotsMax = slotsMax;
    item.reportedHalfway = false;
    return item;
  }

  #allWaits(): Iterable<Wait> {
    if (this.#waits !== null) return this.#waits.values();
    const single = this.#singleWait;
    return single === null ? NO_WAITS : [single];
  }

  /** Ends the wait with this key, if there is one. */
  stop(key: Key): void {
    if (this.#waits !== null) this.#waits.delete(key);
    else if (this.#reusableWait?.key === key) this.#reusableWait.key = null;
  }

  stopAll(): void {
    this.#waits?.clear();
    if (this.#reusableWait !== null) this.#reusableWait.key = null;
  }

  /** Resets the elapsed time and the counted slots of all waits to zero. */
  restart(): void {
    for (const item of this.#allWaits()) {
      item.startedAt = this.#elapsedTicks;
      item.excusedAt = this.#excusedTicks;
      item.countedAt = this.#slotCount;
      item.reportedHalfway = false;
    }
  }

  /** `isExcused` says that bytes in transit explain the delay during this tick. */
  tick(isExcused: boolean): void {
    if (!this.paused) this.#elapsedTicks += 1;
    if (!this.paused && isExcused) this.#excusedTicks += 1;
  }

  /**
   * Counts slots in which the primary could have proposed an awaited item. Slots also count while the clock
   * is paused, because a faulty primary can provoke pauses (dqbft.md H23).
   */
  count(slots: number): void {
    this.#slotCount += slots;
  }

  /**
   * Checks all waits against a timeout of `ticks * multiplier`. A wait starts partway through a tick, so it
   * expires only when the timeout is exceeded. Excused ticks put off the help by at most `helpTimeouts`,
   * because a busy primary may also lack the awaited item.
   */
  findOverdue(ticks: number, multiplier: number, helpTimeouts: number): Overdue {
    const length = ticks * multiplier;
    const halfway: Key[] = [];
    let expired = false;
    for (const item of this.#allWaits()) {
      const elapsed = this.#elapsedTicks - item.startedAt;
      const excused = Math.min(this.#excusedTicks - item.excusedAt, HORIZON_TIMEOUTS * ticks);
      const waited = elapsed - excused;
      const unhelped = elapsed - Math.min(excused, helpTimeouts * ticks);
      const counted = this.#slotCount - item.countedAt;
      if (waited > length || counted >= item.slotsMax * multiplier) expired = true;
      if (item.reportedHalfway || (unhelped <= length / 2 && counted < (item.slotsMax * multiplier) / 2))
        continue;
      item.reportedHalfway = true;
      halfway.push(item.key as Key);
    }
    return { expired, halfway };
  }
}

const NO_WAITS: readonly Wait[] = [];
