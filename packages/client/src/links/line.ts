import { TokenBucket } from "@destiny/core/kernel/token-bucket";
import { millisAtLeastRate } from "@destiny/core/wire/clients/least-rate";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";

/** In any period, the clock stands for at most `millis` and `fraction` of the period. */
interface Bound {
  readonly millis: number;
  readonly fraction: number;
}

/** The clock stands for two minutes at a stretch, and then runs at a quarter of its speed. */
const BOUND: Bound = { millis: 30_000, fraction: 0.75 };
/** Whole frames may be a steady stream on a fast link, so they stop the clock for ten seconds, and then slow it by a fifth. */
const WHOLE_FRAMES_BOUND: Bound = { millis: 8_000, fraction: 0.2 };
/** The longest stand after the last bytes. Within a frame, it covers a TLS record of 16 KiB at the least rate. */
const AHEAD_MILLIS = { withinFrame: 2_500, afterFrame: 250 } as const;
/** A countdown that the clock has kept from ending looks again no sooner. */
const RECHECK_MILLIS = 20;

type Timer = ReturnType<Timing["inBackground"]>;

/** The longest real time that a wait of `millis` on a {@link Line} can take. */
export function longestWaitMillis(millis: number): number {
  return (millis + BOUND.millis) / (1 - BOUND.fraction);
}

/**
 * The clock for every wait after which a client repeats a request or leaves a replica. All connections of the
 * client share one line, on which an answer may wait behind other bytes. So each byte that arrives on any of
 * them stops this clock for its time at the least rate (docs/design.md#slow-links). Callers' time-outs and
 * measurements use the ordinary clock.
 */
export class Line implements Timing {
  readonly Countdown: Timing["Countdown"];
  readonly #timing: Timing;
  readonly #reserve = new Reserve(BOUND);
  readonly #wholeFramesReserve = new Reserve(WHOLE_FRAMES_BOUND);
  /** The connections on which a frame has arrived in part, each with the end of the stand that its bytes cause. */
  readonly #unfinished = new Map<object, number>();
  /** The end of the stand that all bytes cause, also those of whole frames. */
  #afterFrameUntil = Number.NEGATIVE_INFINITY;
  /** The time up to which `#stoodMillis` is counted. */
  #countedAt = Number.NEGATIVE_INFINITY;
  #stoodMillis = 0;

  constructor(timing: Timing = REAL_TIMING) {
    this.#timing = timing;
    const start = (millis: number, callback: () => void): Timer =>
      this.#wait(millis, callback, (left, check) => new timing.Countdown(left, check));
    this.Countdown = class {
      readonly stop: () => void;

      constructor(millis: number, callback: () => void) {
        this.stop = start(millis, callback).stop;
      }
    };
  }

  /** Takes the bytes that a connection has just delivered, and whether they leave a frame unfinished. */
  onBytes(connection: object, bytes: number, isUnfinished: boolean): void {
    const now = this.#timing.runningMillis();
    const millis = millisAtLeastRate(bytes);
    this.#count(now);
    const extended = (until: number, ahead: number): number =>
      Math.min(Math.max(until, now) + millis, now + ahead);
    this.#afterFrameUntil = extended(this.#afterFrameUntil, AHEAD_MILLIS.afterFrame);
    if (!isUnfinished) this.#unfinished.delete(connection);
    else this.#unfinished.set(connection, extended(this.#withinFrameUntil(), AHEAD_MILLIS.withinFrame));
  }

  /** The time for which the clock has stood so far. */
  get stoodMillis(): number {
    const mayStand = this.#unfinished.size > 0 || this.#afterFrameUntil > this.#countedAt;
    if (mayStand) this.#count(this.#timing.runningMillis());
    return this.#stoodMillis;
  }

  runningMillis(): number {
    const now = this.#timing.runningMillis();
    this.#count(now);
    return now - this.#stoodMillis;
  }

  atEndOfTurn(callback: () => void): void {
    this.#timing.atEndOfTurn(callback);
  }

  inBackground(millis: number, callback: () => void): Timer {
    return this.#wait(millis, callback, (left, check) => this.#timing.inBackground(left, check));
  }

  #wait(millis: number, callback: () => void, startTimer: Timing["inBackground"]): Timer {
    let stood = this.stoodMillis;
    let spare = 0;
    const check = (): void => {
      const left = this.stoodMillis - stood - spare;
      if (left <= 0) return callback();
      stood += left + spare;
      spare = Math.max(0, RECHECK_MILLIS - left);
      timer = startTimer(left + spare, check);
    };
    let timer = startTimer(millis, check);
    return { stop: () => timer.stop() };
  }

  #withinFrameUntil(): number {
    let latest = Number.NEGATIVE_INFINITY;
    for (const [connection, until] of this.#unfinished) {
      if (until <= this.#countedAt) this.#unfinished.delete(connection);
      else latest = Math.max(latest, until);
    }
    return latest;
  }

  /** No bytes have arrived since the last count, so the period consists of a stand and then a run. */
  #count(now: number): void {
    const since = Math.min(Number.isFinite(this.#countedAt) ? this.#countedAt : now, now);
    const lengthTo = (until: number): number => Math.max(0, Math.min(until, now) - since);
    const withinFrame = lengthTo(this.#withinFrameUntil());
    const afterFrame = Math.max(0, lengthTo(this.#afterFrameUntil) - withinFrame);
    const wanted = withinFrame + this.#wholeFramesReserve.take(afterFrame, now - since);
    this.#stoodMillis += this.#reserve.take(wanted, now - since);
    this.#countedAt = now;
  }
}

/** The time that is left within a {@link Bound}. */
class Reserve {
  readonly #fraction: number;
  readonly #millis: TokenBucket;

  constructor(bound: Bound) {
    this.#fraction = bound.fraction;
    this.#millis = new TokenBucket(bound.millis);
  }

  /** Returns how much it grants of the time that is wanted at the beginning of a period. */
  take(wanted: number, period: number): number {
    const granted = Math.min(wanted, this.#millis.tokens + this.#fraction * wanted);
    this.#millis.spend(granted);
    this.#millis.refill(this.#fraction * period);
    return granted;
  }
}
