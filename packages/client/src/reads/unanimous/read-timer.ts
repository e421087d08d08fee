import type { Countdown, Timing } from "@destiny/system/time/running-time";
import type { Read } from "./read-bundle.ts";

/** What happens to the reads whose time is up. */
interface LateReads {
  /** The read has waited for its vouches for as long as it may, by the line's clock. */
  late(read: Read): void;
  /** The caller's time has ended while the line's clock stood. */
  expired(read: Read): void;
}

/** The one timer of all reads that wait for vouches. */
export class ReadTimer {
  readonly #clocks: { readonly timing: Timing; readonly line: Timing };
  readonly #reads: ReadonlySet<Read>;
  readonly #owner: LateReads;
  #timer: Pick<Countdown, "stop"> | undefined;
  #timerAt = Number.POSITIVE_INFINITY;

  constructor(clocks: { timing: Timing; line: Timing }, reads: ReadonlySet<Read>, owner: LateReads) {
    this.#clocks = clocks;
    this.#reads = reads;
    this.#owner = owner;
  }

  /** Unless bytes arrive meanwhile, at least half of a read's remaining time is left for ordering it. */
  start(read: Read, patience: number, now: number): void {
    const millis = Math.min(patience, (read.call.deadline / 1000 - now) / 2);
    read.dueAt = this.#clocks.line.runningMillis() + millis;
    this.#wakeAfter(millis, now);
  }

  stop(): void {
    this.#timer?.stop();
    this.#timerAt = Number.POSITIVE_INFINITY;
  }

  #wakeAfter(millis: number, now: number): void {
    if (this.#timerAt <= now + millis) return;
    this.#timer?.stop();
    this.#timerAt = now + millis;
    this.#timer = new this.#clocks.timing.Countdown(Math.max(1, Math.ceil(millis)), () => this.#check());
  }

  #check(): void {
    const now = this.#clocks.timing.runningMillis();
    const lineNow = this.#clocks.line.runningMillis();
    this.#timerAt = Number.POSITIVE_INFINITY;
    for (const read of this.#reads) {
      const left = read.call.deadline / 1000 - now;
      if (read.dueAt <= lineNow) this.#owner.late(read);
      else if (left <= 0) this.#owner.expired(read);
      else this.#wakeAfter(Math.min(read.dueAt - lineNow, left), now);
    }
  }
}
