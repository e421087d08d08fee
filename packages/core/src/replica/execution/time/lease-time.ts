import { COUNTER_MAX } from "../../../kernel/ids.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";

/** The interval between rounds is the time until the next check of a lease, divided by this number. */
const INTERVAL_DIVISOR = 8;
const INTERVAL_MILLIS_MIN = 1_000;
const INTERVAL_MILLIS_MAX = 10_000;
/** A round may be this late, or twice the clocks' tolerance, before its delay counts as an outage. */
const DELAY_MILLIS_MAX = 2_000;
/**
 * After an outage, the time stands still for as long again, up to this limit, so that clients can reconnect.
 */
const GRACE_MILLIS_MAX = 10_000;

/**
 * The replicated time by which leases expire: the elapsed time without outages
 * (docs/design.md#leases). While leases exist, rounds take place at intervals, and a late round shows an outage.
 * `due` is the time of the first scheduled check, or infinite.
 */
export class LeaseTime {
  /** The latest time that a batch has given. Intervals and outages count from the last round, `#now`. */
  ofBatches = 0;
  readonly #delayMillisMax: number;
  #now = 0;
  #pausedMillis = 0;
  /** The next round is not late before this much time has passed, whatever is due. */
  #allowedMillis = 0;

  constructor(toleranceMillis: number) {
    this.#delayMillisMax = Math.max(DELAY_MILLIS_MAX, 2 * toleranceMillis);
  }

  get now(): number {
    return Math.max(this.#now, this.ofBatches);
  }

  /** The sum of all outages, their grace periods and large deletions. */
  get pausedMillis(): number {
    return this.#pausedMillis;
  }

  /** The lease time at which replicas read their clocks at the latest. */
  nextRound(due: number): number {
    if (due === Number.POSITIVE_INFINITY) return due;
    const interval = Math.floor((due - this.#now) / INTERVAL_DIVISOR);
    return this.#now + Math.min(Math.max(interval, INTERVAL_MILLIS_MIN), INTERVAL_MILLIS_MAX);
  }

  /**
   * Applies the elapsed time of a round. A late round still advances the time by its interval, so delays
   * cannot stop the time.
   */
  advance(elapsed: number, due: number): void {
    const expected = this.#expected(due);
    const delay = elapsed - this.#pausedMillis - expected;
    this.#allowedMillis = 0;
    if (delay > this.#delayMillisMax) {
      this.#pausedMillis = Math.min(
        this.#pausedMillis + delay + Math.min(delay, GRACE_MILLIS_MAX),
        COUNTER_MAX,
      );
      this.#now = Math.max(expected, this.ofBatches);
    } else this.#now = Math.max(this.now, elapsed - this.#pausedMillis);
  }

  /**
   * Applies the elapsed time of a batch, unless a round at that time would show an outage. Batches do not put
   * off the next round, because replicas also sign readings for batches during an outage.
   */
  advanceByBatch(elapsed: number, due: number): boolean {
    const reached = elapsed - this.#pausedMillis;
    const expected = this.#expected(due);
    if (reached - expected > this.#delayMillisMax) return false;
    this.ofBatches = Math.max(this.now, reached);
    if (due === Number.POSITIVE_INFINITY) {
      this.#now = this.ofBatches;
      this.#allowedMillis = 0;
    }
    // The batch may grant a short lease, whose shorter interval must not make the next round seem late.
    const allowed = Math.min(expected, this.ofBatches + INTERVAL_MILLIS_MIN) - this.#now;
    this.#allowedMillis = Math.max(this.#allowedMillis, allowed);
    return true;
  }

  #expected(due: number): number {
    return Math.max(this.nextRound(due), this.#now + this.#allowedMillis);
  }

  /** Takes the place of {@link advance} while renewals may wait for a deletion. */
  standStill(elapsed: number): void {
    this.#now = this.now;
    this.#pausedMillis = Math.max(this.#pausedMillis, elapsed - this.#now);
  }

  /** To be called when checks become due between rounds, which would make the next round seem late. */
  allowLongestInterval(): void {
    this.#allowedMillis = Math.max(this.#allowedMillis, INTERVAL_MILLIS_MAX);
  }

  write(out: Writer): void {
    out.u48(this.#now).u48(this.#pausedMillis).u48(this.#allowedMillis);
  }

  /**
   * A record from before feature level 5 ends here. It had no rounds at intervals, so the first round is never
   * late.
   */
  read(input: Reader, elapsed: number): void {
    [this.#now, this.#pausedMillis, this.#allowedMillis] =
      input.remaining === 0 ? [elapsed, 0, COUNTER_MAX] : [input.u48(), input.u48(), input.u48()];
  }
}
