/**
 * A disk whose syncs take less than this is synced on the event loop, because two changes of threads take
 * about as long. A slower disk is synced on another thread, so that the replica works meanwhile.
 */
const QUICK_SYNC_MILLIS = 1;
/**
 * What the changes of threads may add to the measured duration on a busy machine. Without this allowance, a
 * quick disk that has been slow for a moment would never be synced on the event loop again.
 */
const THREAD_DELAY_MILLIS = 2;
const SLOWNESS_MAX = 16;

/** Judges from the recent syncs whether a disk is too slow to be synced on the event loop. */
export class DiskSpeed {
  /** Falls with each quick sync and rises with each slow one, so that single delays do not count. */
  #slowness = 0;

  get isSlow(): boolean {
    return this.#slowness > SLOWNESS_MAX / 2;
  }

  /** Takes the duration of a sync, which ran on another thread if {@link isSlow}. */
  add(millis: number): void {
    const step = millis > QUICK_SYNC_MILLIS + (this.isSlow ? THREAD_DELAY_MILLIS : 0) ? 1 : -1;
    this.#slowness = Math.max(0, Math.min(SLOWNESS_MAX, this.#slowness + step));
  }
}
