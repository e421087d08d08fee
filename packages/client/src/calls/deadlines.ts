import type { Countdown, Timing } from "@destiny/system/time/running-time";

/**
 * An item expires this long after its deadline, so that the client's more detailed error can arrive first.
 * The client reports only at the latest deadline of a request.
 */
const GRACE_MILLIS = 25;
/** The timer may run this much longer, so that items with similar deadlines expire in one pass. */
const SLACK_MILLIS = 25;

/**
 * Watches the deadlines of many items with one timer, which runs only while there are items. Deadlines are on
 * `runningMillis`.
 */
export class Deadlines<Item extends { readonly deadline: number }> {
  readonly #items = new Set<Item>();
  readonly #expire: (item: Item) => void;
  readonly #timing: Timing;
  #timer: Pick<Countdown, "stop"> | undefined;
  /** The deadline for which the timer is set. No item has an earlier one. */
  #earliest = Number.POSITIVE_INFINITY;

  constructor(timing: Timing, expire: (item: Item) => void) {
    this.#timing = timing;
    this.#expire = expire;
  }

  add(item: Item): void {
    this.#items.add(item);
    if (item.deadline < this.#earliest) this.#setTimer(item.deadline);
  }

  has(item: Item): boolean {
    return this.#items.has(item);
  }

  delete(item: Item): void {
    this.#items.delete(item);
    if (this.#items.size === 0) this.#setTimer(Number.POSITIVE_INFINITY);
  }

  #setTimer(deadline: number): void {
    this.#timer?.stop();
    this.#earliest = deadline;
    const millis = deadline + GRACE_MILLIS + SLACK_MILLIS - this.#timing.runningMillis();
    this.#timer = Number.isFinite(millis)
      ? new this.#timing.Countdown(Math.max(0, millis), () => this.#onTimer())
      : undefined;
  }

  #onTimer(): void {
    const passed = this.#timing.runningMillis() - GRACE_MILLIS;
    let earliest = Number.POSITIVE_INFINITY;
    for (const item of this.#items) {
      if (item.deadline > passed) earliest = Math.min(earliest, item.deadline);
      else if (this.#items.delete(item)) this.#expire(item);
    }
    this.#setTimer(earliest);
  }
}
