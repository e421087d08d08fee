import { GROWTH_MAX, RISE_MIN } from "../kernel/flow.ts";

/** The link is full once the bytes of this many round trips were late, and its rate has not grown. */
const LATE_ROUNDS_MAX = 3;

/**
 * Keeps a distant link's window ahead of TCP's slow start. Until TCP has found the link's rate, bytes wait in
 * the kernel although the link is not full. A window that shrank for that delay would keep TCP from finding
 * the rate.
 */
export class StartUp {
  /** The most bytes that a round trip has carried: so far, and when the rate last counted as higher. */
  #peakBytes = 0;
  #grownBytes = 0;
  #lateBytes = 0;

  /** The least window; 0 once the link is full. */
  get windowBytes(): number {
    return this.#lateBytes < LATE_ROUNDS_MAX * this.#peakBytes ? GROWTH_MAX * this.#peakBytes : 0;
  }

  /** Takes an acknowledgement's rate in bytes for each round trip, and its bytes if they have waited too long. */
  onSample(carriedBytes: number, lateBytes: number): void {
    this.#peakBytes = Math.max(this.#peakBytes, carriedBytes);
    this.#lateBytes += lateBytes;
    if (carriedBytes <= RISE_MIN * this.#grownBytes) return;
    this.#grownBytes = carriedBytes;
    this.#lateBytes = 0;
  }
}
