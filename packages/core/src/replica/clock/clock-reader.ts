import { COUNTER_MAX, type Digest, type ReplicaId } from "../../kernel/ids.ts";
import { type ClockReading, DISK_ROUND, encodeReading } from "../../wire/peers/clock-reading.ts";
import type { PartContext } from "../base/part-context.ts";
import { TIME_TIMER } from "../base/root-timers.ts";
import { signHostRequest } from "../base/sign-host-request.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { AgreedTime } from "../execution/time/agreed-time.ts";
import type { CountedReading } from "../execution/time/agreement.ts";
import { type ClockMark, LocalClock, withinRange } from "../execution/time/local-clock.ts";
import type { Rounds } from "../execution/time/rounds.ts";
import { ClockWitness } from "./clock-witness.ts";
import { DiskReporter } from "./disk-reporter.ts";
import { type ReadingRoutes, routeReading } from "./reading-routes.ts";
import { StepPace } from "./step-pace.ts";

const FIRST_PERIOD_MILLIS = 1_000;
/**
 * The period between readings grows to this many times `suspicionDelay`. A primary that withholds a reading
 * is then suspected before the next reading replaces that one.
 */
const SUSPICION_DELAYS = 4;
/**
 * After this many readings of one round, a replica gives up an offset that too few others share. A censoring
 * primary is replaced earlier.
 */
const OFFSET_READINGS_MAX = 3;
/**
 * The timestamps of readings begin at the epoch's number times this value. A signature stays valid in later
 * epochs, so a primary could otherwise replace each new reading, unnoticed, by one of an earlier epoch with
 * the same timestamp.
 */
const TIMESTAMPS_PER_EPOCH = 4_294_967_296;

/** The clocks and the callbacks that a driver gives a replica for the agreed time. */
export interface ClockOptions {
  /**
   * Milliseconds since 1970 on this machine. Called in every status period, and while commands wait for the
   * time.
   */
  readonly clock?: (() => number) | undefined;
  /** Milliseconds on a clock that nobody sets. Without it, the replica notices no steps of `clock`. */
  readonly monotonicClock?: (() => number) | undefined;
  /**
   * The free bytes of this replica's disk above its reserve, or null if unknown. Reports on the disk travel
   * as readings.
   */
  readonly diskRoom?: (() => number | null) | undefined;
  /** Called when `aheadMillis` or `jumpMillis` of the status has become 0, or has ceased to be 0. */
  readonly onTimeStatus?: ((status: TimeStatus) => void) | undefined;
  /** Called when an outage has extended all leases by this time. */
  readonly onLeasesExtended?: ((millis: number) => void) | undefined;
  /**
   * Called at most once per round, when enough readings are ordered but differ by more than the tolerance
   * even after they were repeated.
   */
  readonly onClocksDisagree?: ((readings: ReadonlyMap<ReplicaId, number>) => void) | undefined;
}

interface ClockReaderParts extends ReadingRoutes {
  /** While this replica is behind its peers, it submits no readings. */
  readonly checkpointer: { readonly behind: boolean };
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
  /**
   * How far the agreed time is ahead of this replica's clock; 0 up to twice the tolerance. The agreed time
   * stands still while it is ahead of the clocks.
   */
  readonly aheadMillis?: number;
  /** How far this replica's clock has jumped ahead, while the replica ignores the jump; otherwise 0. */
  readonly jumpMillis?: number;
  /** By how much outages have extended leases since the genesis. Present for the key-value store. */
  readonly leaseExtensionMillis?: number;
}

/**
 * Submits readings of this replica's clock while requests, scheduled commands or background steps wait for a
 * round (docs/design.md#the-agreed-time).
 */
export class ClockReader {
  readonly witness: ClockWitness;
  readonly #context: PartContext & ClockOptions;
  readonly #state: ExecutionState;
  readonly #parts: ClockReaderParts;
  readonly #time: AgreedTime;
  readonly #rounds: Rounds;
  readonly #clock: LocalClock | null;
  readonly #pace = new StepPace();
  readonly #disk: DiskReporter | undefined;
  #seenChanges = 0;
  #round = 0;
  /** The number of readings that this replica has taken in the round `#round`. */
  #readingCount = 0;
  #nextReadingAt = 0;
  #timestamp = 0;
  /** The attachments of a repeated report. Readings carry them too, or a primary could order only the readings. */
  #overdue: readonly Digest[] = [];
  #isTimerSet = false;
  #disagreedRound = 0;
  /**
   * The last round in which clocks have agreed but offsets have not. A peer's next reading can hide that
   * state before this replica reads.
   */
  #offsetsDifferedRound = 0;
  /**
   * This replica's clock minus its elapsed time; null until the replica first reads its clock or sees a step.
   */
  #offset: number | null = null;
  /** The newest reading, until its round has ended. */
  #lastReading: (CountedReading & { readonly round: number; readonly mark: ClockMark | undefined }) | null =
    null;
  #aheadMillis = 0;
  #jumpMillis = 0;
  /** The lease time's pauses at the last tick. Those from before the first tick are not reported. */
  #pausedMillis = Number.POSITIVE_INFINITY;

  constructor(context: PartContext & ClockOptions, state: ExecutionState, parts: ClockReaderParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
    this.#time = state.time;
    this.#rounds = state.executor.rounds;
    this.witness = new ClockWitness(context, state.time, () => this.#readForBatch());
    const host = context.hostKeys?.[context.self];
    this.#disk = host !== undefined ? new DiskReporter(state.quota, host) : undefined;
    // A new epoch may begin with background work, which should not wait for the first status period.
    if (this.#rounds.hasPacedTasks) this.#seenChanges = -1;
    this.#clock = context.clock === undefined ? null : new LocalClock(context.clock, context.monotonicClock);
  }

  get status(): TimeStatus {
    const { now: agreed, deferred, scheduled, round, leaseTime } = this.#time;
    const clocksDisagree = this.#disagreedRound === round && this.#rounds.isAwaited;
    const aheadMillis = this.#aheadMillis;
    const jumpMillis = this.#jumpMillis;
    const extension = leaseTime && { leaseExtensionMillis: leaseTime.pausedMillis };
    return {
      agreed,
      deferred: deferred.size,
      scheduled,
      clocksDisagree,
      aheadMillis,
      jumpMillis,
      ...extension,
    };
  }

  /**
   * To be called in every status period. Submits a report on the disk and a reading of the clock, if they are
   * due.
   */
  renew(): void {
    this.witness.renew();
    const { diskRoom } = this.#context;
    const { checkpointer } = this.#parts;
    // A report on the disk would end the peers' wait for a report of attachments that the primary withholds.
    const room = this.#stillOverdue().length > 0 ? null : (diskRoom?.() ?? null);
    const report =
      room !== null && this.#time.isAvailable && !checkpointer.behind ? this.#disk?.tick(room) : null;
    if (report) this.#submit({ round: DISK_ROUND, clock: report.capacity }, report.repeats);
    this.tick();
  }

  /** Submits the report that this replica's disk has these attachments. */
  reportHeld(held: readonly Digest[], repeats: number): void {
    this.#overdue = repeats > 0 ? held : [];
    // The report's later timestamp would end the peers' wait for a reading that the primary withholds.
    const { round, readings } = this.#time;
    if (this.#round === round && this.#readingCount > 1 && !readings.has(this.#context.self)) return;
    this.#submit({ round: DISK_ROUND, clock: 0, held }, repeats);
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
    const time = this.#time;
    const rounds = this.#rounds;
    const clock = this.#clock;
    this.#seenChanges = time.changes;
    if (clock === null || !time.isAvailable) return;
    this.#learnFromRound(clock);
    this.#sample(clock);
    if (!rounds.isAwaited) this.#forgetReadings();
    if (!rounds.isAwaited || !clock.isUsable || this.#parts.checkpointer.behind) return this.#cancelTimer();
    const { now } = clock;
    const wait = Math.min(
      rounds.millisUntilWanted({ clock: now, offset: this.#offset ?? time.elapsed.offset }),
      rounds.hasPacedWork
        ? this.#pace.millisUntilReading(time.round, now, rounds.leavesHalf)
        : Number.POSITIVE_INFINITY,
    );
    if (wait <= 0) return this.#readIfDue(now);
    this.#forgetReadings();
    this.#setTimer(wait);
  }

  /** Batches can end the need for a round. When it is needed again, the next reading must not wait as a repeat. */
  #forgetReadings(): void {
    if (this.#time.isAvailable) this.#readingCount = 0;
  }

  #readForBatch(): CountedReading | null {
    const clock = this.#clock;
    const { hasElapsedTime, elapsed } = this.#time;
    if (clock === null) return null;
    this.#learnFromRound(clock);
    this.#sample(clock);
    const offset = (hasElapsedTime ? this.#offset : null) ?? elapsed.offset;
    return clock.isUsable ? { clock: clock.now, offset } : null;
  }

  #readIfDue(now: number): void {
    const time = this.#time;
    if (this.#round !== time.round) {
      this.#round = time.round;
      this.#readingCount = 0;
    }
    if (this.#readingCount > 1 && time.agreement() === "offsets differ")
      this.#offsetsDifferedRound = time.round;

    const wasSetBack = this.#nextReadingAt - now > 2 * this.#readingInterval;
    if (this.#readingCount === 0 || now >= this.#nextReadingAt || wasSetBack) {
      if (this.#readingCount === 0 || this.#isRepeatUseful()) this.#submitReading(now);
      // Repeats fall on multiples of the period, so replicas that began at different moments read their clocks together.
      this.#nextReadingAt = Math.ceil(now / this.#readingInterval + 0.5) * this.#readingInterval;
    }
    this.#setTimer(this.#nextReadingAt - now);
  }

  #sample(clock: LocalClock): void {
    const { onTimeStatus } = this.#context;
    const { time } = this.#state;
    const step = clock.sample(time.now);
    if (step !== 0) this.#offset = (this.#offset ?? time.elapsed.offset) + step;
    const ahead = time.now - clock.now;
    const aheadMillis = ahead > 2 * time.toleranceMillis ? ahead : 0;
    const hasChanged =
      aheadMillis > 0 !== this.#aheadMillis > 0 || clock.ignoredMillis > 0 !== this.#jumpMillis > 0;
    this.#aheadMillis = aheadMillis;
    this.#jumpMillis = clock.ignoredMillis;
    if (hasChanged) onTimeStatus?.(this.status);
    const pausedMillis = time.leaseTime?.pausedMillis ?? 0;
    if (pausedMillis > this.#pausedMillis)
      this.#context.onLeasesExtended?.(pausedMillis - this.#pausedMillis);
    // The pause for the steps of a command is no outage.
    this.#pausedMillis = this.#state.unfinished.isPending ? Number.POSITIVE_INFINITY : pausedMillis;
  }

  /**
   * If a round has agreed with this replica's reading, adopts the round's offset, and keeps only the steps
   * since that reading.
   */
  #learnFromRound(clock: LocalClock): void {
    const { lastAgreement, elapsed, toleranceMillis } = this.#time;
    const reading = this.#lastReading;
    if (reading?.round !== lastAgreement.round) return;
    this.#lastReading = null;
    if (Math.abs(reading.clock - lastAgreement.clock) > toleranceMillis) return;
    this.#offset = elapsed.offset + ((this.#offset ?? reading.offset) - reading.offset);
    clock.confirm(reading.mark ?? clock.mark);
  }

  /** Milliseconds between two readings. Doubles with each reading of a round. */
  get #readingInterval(): number {
    const periodMax = (SUSPICION_DELAYS * this.#context.parameters.suspicionDelay) / 1_000;
    let period = FIRST_PERIOD_MILLIS;
    for (let count = 1; count < this.#readingCount && period < periodMax; count += 1) period *= 2;
    return period;
  }

  /**
   * Whether another reading can help. It cannot if this replica's reading is ordered and the round only lacks
   * others'.
   */
  #isRepeatUseful(): boolean {
    const { self } = this.#context;
    const { time } = this.#state;
    return !time.readings.has(self) || time.readings.size >= time.readingsNeeded;
  }

  #submitReading(clock: number): void {
    const repeats = this.#readingCount;
    this.#readingCount += 1;
    if (repeats > 1) this.#noteDisagreement();
    this.#submit({ ...this.#takeReading(clock), held: this.#stillOverdue() }, repeats);
  }

  #stillOverdue(): readonly Digest[] {
    const { attachments } = this.#state;
    this.#overdue = this.#overdue.filter((id) => {
      const record = attachments.get(id);
      return record !== undefined && attachments.awaitsReport(record);
    });
    return this.#overdue;
  }

  #submit(reading: ClockReading, repeats: number): void {
    const { self, hostKeys } = this.#context;
    const { time, epoch } = this.#state;
    const client = hostKeys?.[self];
    if (client === undefined) return;
    const floor = epoch.number * TIMESTAMPS_PER_EPOCH;
    this.#timestamp = Math.min(Math.max(this.#timestamp, time.lastReading(client), floor) + 1, COUNTER_MAX);
    const operations = [encodeReading(reading)];
    const fields = { client, timestamp: this.#timestamp, operations };
    signHostRequest(this.#context, fields, (request) => {
      request.valid = true;
      routeReading(this.#context, this.#parts, request, repeats);
    });
  }

  #takeReading(clock: number): ClockReading {
    const time = this.#time;
    const { round, elapsed } = time;
    // Replicas that have started since a step do not know of the step. If they are needed, the elapsed time follows the clocks.
    const givesUp = this.#readingCount > OFFSET_READINGS_MAX && this.#offsetsDifferedRound === round;
    if (this.#offset === null || givesUp || !time.hasElapsedTime) this.#offset = elapsed.offset;
    const offset = this.#offset;
    this.#lastReading = { round, clock, offset, mark: this.#clock?.mark };
    return { round, clock, elapsed: offset === elapsed.offset ? undefined : withinRange(clock - offset) };
  }

  #noteDisagreement(): void {
    const { onClocksDisagree } = this.#context;
    const { time } = this.#state;
    if (time.readings.size < time.readingsNeeded || this.#disagreedRound === time.round) return;
    if (this.#offsetsDifferedRound === time.round) return;
    this.#disagreedRound = time.round;
    onClocksDisagree?.(new Map([...time.readings].map(([replica, { clock }]) => [replica, clock])));
  }

  /**
   * Sets the timer. A wait longer than a status period needs none, as {@link tick} is called in every status
   * period.
   */
  #setTimer(millis: number): void {
    const { port, parameters } = this.#context;
    if (millis * 1_000 > parameters.statusPeriod) return this.#cancelTimer();
    this.#isTimerSet = true;
    port.setTimer(TIME_TIMER, millis * 1_000);
  }

  #cancelTimer(): void {
    if (this.#isTimerSet) this.#context.port.cancelTimer(TIME_TIMER);
    this.#isTimerSet = false;
  }
}
