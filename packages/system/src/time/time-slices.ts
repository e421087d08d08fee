const SLICE_MILLIS = 2;
/**
 * While work is left over, a slice is this many times as long as the rest of the turn, up to this time.
 * Otherwise a turn with a slow sync would do less work than arrives during that sync.
 */
const BACKLOG = { factor: 2, millisMax: 100 };

/** Divides the work of one queue among the turns of the event loop. */
export class TimeSlices {
  /** The total length of all queues' interrupted slices, which must not prolong each other. */
  static #slicedMillis = 0;
  #start = 0;
  #end = 0;
  /** When the last slice was interrupted, on a clock that omits `#slicedMillis`; null if it was not. */
  #interruptedAt: number | null = null;

  /** Whether the last slice has left work over. */
  get wasInterrupted(): boolean {
    return this.#interruptedAt !== null;
  }

  /** Without `mayBeLong`, the slice has the shortest length. */
  begin(mayBeLong = true): void {
    const now = performance.now();
    const pause =
      this.#interruptedAt === null || !mayBeLong ? 0 : now - TimeSlices.#slicedMillis - this.#interruptedAt;
    this.#start = now;
    this.#end = now + Math.max(SLICE_MILLIS, Math.min(BACKLOG.factor * pause, BACKLOG.millisMax));
    this.#interruptedAt = null;
  }

  /** Called while work is left. Returns true if that work must wait for the next turn. */
  interrupts(): boolean {
    const now = performance.now();
    if (now <= this.#end) return false;
    TimeSlices.#slicedMillis += now - this.#start;
    this.#interruptedAt = now - TimeSlices.#slicedMillis;
    return true;
  }
}
