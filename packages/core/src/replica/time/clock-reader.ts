import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import { COUNTER_MAX, type Digest, type ReplicaId } from "../../kernel/ids.ts";
import type { Parameters } from "../../parameters.ts";
import { encodeReading } from "../../wire/clock-reading.ts";
import type { Hash } from "../../wire/value.ts";
import { signHostRequest } from "../host-request.ts";
import { TIME_TIMER } from "../root-timers.ts";
import type { AgreedTime } from "./agreed-time.ts";
import { type ReadingRoutes, routeReading } from "./reading-routes.ts";

const FIRST_PERIOD_MILLIS = 1_000;
/**
 * The period between readings grows to this many times `suspicionDelay`. A primary that withholds a reading
 * is then suspected before the next reading replaces that one.
 */
const SUSPICION_DELAYS = 4;

/** The clock and the callback that a driver gives a replica for the agreed time. */
export interface ClockOptions {
  /** Milliseconds since 1970 on this machine. Called only while requests or scheduled commands wait for the time. */
  readonly clock?: (() => number) | undefined;
  /**
   * Called at most once per round, when enough readings are ordered but differ by more than the tolerance
   * even after they were repeated.
   */
  readonly onClocksDisagree?: ((readings: ReadonlyMap<ReplicaId, number>) => void) | undefined;
}

export interface ClockReaderOptions extends ClockOptions, ReadingRoutes {
  readonly hostKeys?: readonly Digest[] | undefined;
  readonly parameters: Pick<Parameters, "statusPeriod" | "suspicionDelay">;
  readonly hash: Hash;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly time: AgreedTime;
  /** Whether this replica is catching up with its peers. It then submits no readings. */
  readonly isBehind: () => boolean;
}

/** The agreed time as one replica sees it, for operators. */
export interface TimeStatus {
  /** The last agreed time, in milliseconds since 1970; 0 if no command has needed one. */
  readonly agreed: number;
  /** The number of requests that wait for the agreed time. */
  readonly deferred: number;
  /** The number of scheduled commands that have not run yet. */
  readonly scheduled: number;
  /** Whether commands wait because too few clocks lie within the tolerance. */
  readonly clocksDisagree: boolean;
}

/**
 * Submits readings of this replica's clock while requests or scheduled commands wait for the agreed time
 * (docs/adr/agreed-time.md).
 */
export class ClockReader {
  readonly #options: ClockReaderOptions;
  /** Read after every event. Spread options have a shape of their own in each replica of a simulation. */
  readonly #time: AgreedTime;
  #seenChanges = 0;
  #round = 0;
  /** The number of readings that this replica has taken in the round `#round`. */
  #readingCount = 0;
  #nextReadingAt = 0;
  #timestamp = 0;
  #isTimerSet = false;
  #disagreedRound = 0;

  constructor(options: ClockReaderOptions) {
    this.#options = options;
    this.#time = options.time;
  }

  get status(): TimeStatus {
    const { now: agreed, deferred, scheduled, round, wantedFrom } = this.#options.time;
    const clocksDisagree = this.#disagreedRound === round && Number.isFinite(wantedFrom);
    return { agreed, deferred: deferred.size, scheduled, clocksDisagree };
  }

  /** To be called after events. Does nothing unless the replicated time has changed. */
  poll(): void {
    if (this.#seenChanges !== this.#time.changes) this.tick();
  }

  /**
   * Submits a reading if one is due, and sets the timer for the next. Called when the timer expires, and also
   * in every status period, because an operator can set the machine's clock at any moment.
   */
  tick(): void {
    const { time, clock, isBehind } = this.#options;
    this.#seenChanges = time.changes;
    if (clock === undefined || !Number.isFinite(time.wantedFrom) || isBehind()) return this.#cancelTimer();
    const now = Math.min(Math.max(Math.floor(clock()) || 0, 0), COUNTER_MAX);
    if (now < time.wantedFrom) return this.#setTimer(time.wantedFrom - now);
    if (this.#round !== time.round) [this.#round, this.#readingCount] = [time.round, 0];

    const wasSetBack = this.#nextReadingAt - now > 2 * this.#readingInterval;
    if (this.#readingCount === 0 || now >= this.#nextReadingAt || wasSetBack) {
      if (this.#readingCount === 0 || this.#isRepeatUseful()) this.#submitReading(now);
      // Repeats fall on multiples of the period, so replicas that began at different moments read their clocks together.
      this.#nextReadingAt = Math.ceil(now / this.#readingInterval + 0.5) * this.#readingInterval;
    }
    this.#setTimer(this.#nextReadingAt - now);
  }

  /** Milliseconds between two readings. Doubles with each reading of a round. */
  get #readingInterval(): number {
    const periodMax = (SUSPICION_DELAYS * this.#options.parameters.suspicionDelay) / 1_000;
    let period = FIRST_PERIOD_MILLIS;
    for (let count = 1; count < this.#readingCount && period < periodMax; count += 1) period *= 2;
    return period;
  }

  /**
   * Whether another reading can help. It cannot if this replica's reading is ordered and the round only lacks
   * others'.
   */
  #isRepeatUseful(): boolean {
    const { self, time } = this.#options;
    return !time.readings.has(self) || time.readings.size >= time.readingsNeeded;
  }

  #submitReading(clock: number): void {
    const { self, hostKeys, time } = this.#options;
    const client = hostKeys?.[self];
    if (client === undefined) return;
    const repeats = this.#readingCount;
    this.#readingCount += 1;
    if (repeats > 1) this.#noteDisagreement();
    this.#timestamp = Math.min(Math.max(this.#timestamp, time.lastReading(client)) + 1, COUNTER_MAX);
    const operations = [encodeReading({ round: time.round, clock })];
    const fields = { client, timestamp: this.#timestamp, operations };
    signHostRequest(this.#options, fields, (request) => {
      request.valid = true;
      routeReading(this.#options, request, repeats);
    });
  }

  #noteDisagreement(): void {
    const { time, onClocksDisagree } = this.#options;
    if (time.readings.size < time.readingsNeeded || this.#disagreedRound === time.round) return;
    this.#disagreedRound = time.round;
    onClocksDisagree?.(time.readings);
  }

  /**
   * Sets the timer. A wait longer than a status period needs none, as {@link tick} is called in every status
   * period.
   */
  #setTimer(millis: number): void {
    const { port, parameters } = this.#options;
    if (millis * 1_000 > parameters.statusPeriod) return this.#cancelTimer();
    this.#isTimerSet = true;
    port.setTimer(TIME_TIMER, millis * 1_000);
  }

  #cancelTimer(): void {
    if (this.#isTimerSet) this.#options.port.cancelTimer(TIME_TIMER);
    this.#isTimerSet = false;
  }
}
