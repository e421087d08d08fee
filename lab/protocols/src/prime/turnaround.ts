import { covers, joined, type Numbers } from "./eligibility.ts";

/**
 * Maximum number of waits timed at once. Waits begin at least {@link APART} ticks apart. Leaving later waits
 * untimed loses little, because the oldest wait is the longest.
 */
const WAITS_MAX = 32;
const APART = 4;

interface Wait {
  readonly eligible: Numbers;
  readonly since: number;
}

/**
 * Measures the primary's turnaround at this replica (prime.md 6). A wait begins when the summaries held here
 * could make more batches eligible, and ends when a proposal makes these batches eligible. Times are in ticks
 * and never exceed the real elapsed time.
 */
export class Turnaround {
  #waits: Wait[] = [];
  #longest = 0;

  /** Whether any wait is in progress. */
  get isWaiting(): boolean {
    return this.#waits.length > 0;
  }

  /** The duration of the longest wait in this view, including waits that are still in progress. */
  longest(now: number): number {
    const [first] = this.#waits;
    return Math.max(this.#longest, first === undefined ? 0 : now - first.since);
  }

  /** Age of the oldest wait in progress; 0 if there is none. */
  age(now: number): number {
    const [first] = this.#waits;
    return first === undefined ? 0 : now - first.since;
  }

  /** Whether another wait may begin. */
  mayBegin(now: number): boolean {
    const last = this.#waits.at(-1);
    return last === undefined || (now - last.since >= APART && this.#waits.length < WAITS_MAX);
  }

  begin(eligible: Numbers, now: number): void {
    const last = this.#waits.at(-1);
    if (last !== undefined && covers(last.eligible, eligible)) return;
    // Each wait includes the batches of earlier waits, so waits end in the order in which they began.
    this.#waits.push({
      eligible: last === undefined ? eligible : joined(last.eligible, eligible),
      since: now,
    });
  }

  /** Ends the waits whose batches are all covered by `proposed`, the batches proposed so far. */
  onProposed(proposed: Numbers, now: number): void {
    while (this.#waits[0] !== undefined && covers(proposed, this.#waits[0].eligible)) {
      this.#longest = this.longest(now);
      this.#waits.shift();
    }
  }

  /** Lowers the waits to what the summaries still make eligible. A faulty signer can take a report back. */
  limit(limit: Numbers): void {
    this.#waits = this.#waits.map(({ eligible, since }) => ({
      eligible: eligible.map((number, of) => Math.min(number, limit[of] ?? 0)),
      since,
    }));
  }

  /** Discards the waits in progress, for periods in which a delay is not the primary's fault. */
  abandon(): void {
    this.#waits = [];
  }

  /** Resets all measurements for the primary of a new view. */
  restart(): void {
    this.#waits = [];
    this.#longest = 0;
  }
}
