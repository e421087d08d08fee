import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { CLOCK_TOLERANCE } from "../../../parameters.ts";
import type { PendingCommands } from "../../../service/interface/pending-commands.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { type ClockReading, readingOf } from "../../../wire/peers/clock-reading.ts";
import { readRecord, writeRecord } from "../../state/tree/long-record.ts";
import { type DirectPart, Part } from "../../state/tree/tree-parts.ts";
import type { AgreedTimeOptions } from "./agreed-time-options.ts";
import { agreementOf, type CountedReading } from "./agreement.ts";
import type { BatchRule } from "./batch-clock.ts";
import { CommandScheduler } from "./command-scheduler.ts";
import { DeferredRequests } from "./deferred-requests.ts";
import { ElapsedTime } from "./elapsed-time.ts";
import { LeaseTime } from "./lease-time.ts";
import { withinRange } from "./local-clock.ts";
import { TimeReaders } from "./time-readers.ts";
import { decodeTime, encodeTime, type TimeParts } from "./time-record.ts";

/** What the agreement asks about the work that waits for rounds. */
export interface RoundDemand {
  /** Whether any work wants this reading. Other readings are ignored. */
  wants(reading: CountedReading): boolean;
  /** Whether these readings may end a round although they disagree. */
  acceptsDisagreement(readings: readonly CountedReading[]): boolean;
  /** Whether work that is due at the present time must run before the time advances. */
  readonly holdsTime: boolean;
  /** Whether renewals may be waiting for the work, so that the lease time must stand still. */
  readonly pausesLeases: boolean;
}

/** The round of a deferred request whose batch had a time. The request may use that time or any later one. */
const BATCH_ROUND = 0;

/** What has ended: an entry, also a round, or a round that has given a new time. */
export const Ending = { Entry: 0, Round: 1, RoundWithTime: 2 } as const;
export type Ending = (typeof Ending)[keyof typeof Ending];

/**
 * The replicated state of the agreed time (docs/design.md#the-agreed-time): the current round with its readings, the
 * deferred requests and the scheduled commands.
 *
 * A batch usually brings its time (`takeBatchTime`). Without one, a command that reads the time is deferred
 * by `RequestRunner`, which begins a round. Each replica's
 * `ClockReader` then submits a reading of its clock as an ordered request. The round ends when f + 1 readings
 * lie within the tolerance. The lowest of these readings becomes the time, and `Rounds` runs the work that
 * has waited.
 */
export class AgreedTime implements DirectPart {
  readonly part: Part = Part.Time;
  readonly commands: CommandScheduler;
  readonly elapsed: ElapsedTime;
  readonly readers: TimeReaders;
  /** Present if it is the service's clock. */
  readonly leaseTime: LeaseTime | undefined;
  readonly toleranceMillis: number;
  /** Whether the service reads the elapsed time, and readings may name one. */
  readonly hasElapsedTime: boolean;
  readonly #options: AgreedTimeOptions;
  /** This part's entries in the state tree; null before {@link open}, and in a cluster without host keys. */
  #entries: Entries | null = null;
  #deferred: DeferredRequests;
  #now = 0;
  #round = 1;
  #roundServiceTime = 0;
  /** The round whose readings gave `#now`. */
  #agreedRound = 0;
  /** The newest reading of each replica in this round. */
  readonly #readings = new Map<ReplicaId, CountedReading>();
  /** The timestamp of each replica's last executed reading, of any round. */
  readonly #timestamps = new Map<ReplicaId, number>();
  #changeCount = 0;
  #flushedChanges = 0;
  /**
   * Whether the current round began during the entry that is executing. If so, no correct replica has read
   * its clock for this round yet, so further requests of the entry can join the round.
   */
  #isRoundNew = false;
  /**
   * Whether a deferred request has begun the current round, and so has discarded the readings of the round
   * before.
   */
  #isRoundRestarted = false;
  #hasNewReading = false;
  #lastAgreement = { round: 0, clock: 0 };

  constructor(options: AgreedTimeOptions) {
    this.#options = options;
    this.commands = new CommandScheduler(options, this);
    this.toleranceMillis = (options.parameters.clockTolerance ?? CLOCK_TOLERANCE) / 1_000;
    this.elapsed = new ElapsedTime(this.toleranceMillis);
    this.readers = new TimeReaders(options.traits.kindOf);
    this.hasElapsedTime = options.traits.clock === "lease";
    this.leaseTime = this.hasElapsedTime ? new LeaseTime(this.toleranceMillis) : undefined;
    this.#deferred = this.#noDeferredRequests();
  }

  /** Whether the cluster has an agreed time, which needs host keys. */
  get isAvailable(): boolean {
    return this.#entries !== null;
  }

  get batchRule(): BatchRule {
    const { hostKeys, epoch } = this.#options;
    const { readingsNeeded: needed, toleranceMillis } = this;
    return { needed, toleranceMillis, offset: this.elapsed.offset, hostKeys, epoch: epoch?.number ?? 0 };
  }

  /** The service's time at the end of the last round. */
  get roundServiceTime(): number {
    return this.#roundServiceTime;
  }

  /** The agreed time in milliseconds since 1970; 0 until there is one. */
  get now(): number {
    return this.#now;
  }

  /** The time that the service reads, and by which its commands are scheduled. */
  get serviceTime(): number {
    return this.leaseTime?.now ?? this.#now;
  }

  /**
   * The last round whose end this replica has executed, and the clock on which that round has agreed. It is
   * not replicated.
   */
  get lastAgreement(): { readonly round: number; readonly clock: number } {
    return this.#lastAgreement;
  }

  get round(): number {
    return this.#round;
  }

  /**
   * The round that gave {@link now}. Requests deferred to that round or to an earlier one may use that time.
   */
  get agreedRound(): number {
    return this.#agreedRound;
  }

  get readings(): ReadonlyMap<ReplicaId, CountedReading> {
    return this.#readings;
  }

  /** The number of readings that can end a round. */
  get readingsNeeded(): number {
    return this.#options.faults.oneCorrect;
  }

  get deferred(): DeferredRequests {
    return this.#deferred;
  }

  get scheduled(): number {
    return this.commands.pending?.size ?? 0;
  }

  /** Undefined in a cluster without an agreed time. */
  get pendingCommands(): PendingCommands | undefined {
    return this.commands.pending === null ? undefined : this.commands.forUpgrade;
  }

  /** A number that grows with every change of this state. It is not replicated. */
  get changes(): number {
    return this.#changeCount;
  }

  /** Whether a batch of these requests will probably need the time. */
  isNeededBy(requests: readonly Request[]): boolean {
    if (this.commands.hasDeadline) return requests.some(({ mayBeControl }) => !mayBeControl);
    return this.readers.areAmong(requests);
  }

  /**
   * Whether the request is a reading under a replica's host key. Client limits and coordinators do not apply
   * to such a request.
   */
  isReading(request: Request): boolean {
    const reading = readingOf(request);
    if (reading === null || (reading.elapsed !== undefined && !this.hasElapsedTime)) return false;
    return this.isAvailable && this.#options.hostKeys.includes(request.client);
  }

  /**
   * The timestamp of the last executed reading under this host key. Only readings with higher timestamps
   * execute.
   */
  lastReading(key: Digest): number {
    return this.#timestamps.size === 0 ? 0 : (this.#timestamps.get(this.#options.hostKeys.indexOf(key)) ?? 0);
  }

  /**
   * How long it takes on this clock until the service's time reaches `due`. A clock that was set back needs a
   * round at once.
   */
  millisUntil(due: number, { clock, offset }: CountedReading): number {
    if (this.leaseTime === undefined) return due - clock;
    const elapsed = clock - offset;
    return this.elapsed.isSetBack(elapsed) ? 0 : due + this.leaseTime.pausedMillis - elapsed;
  }

  /** Executes an authentic request for which {@link isReading} holds. */
  executeReading(request: Request, demand: RoundDemand): void {
    if (request.timestamp <= this.lastReading(request.client)) return;
    const replica = this.#options.hostKeys.indexOf(request.client);
    const { round, clock, elapsed } = readingOf(request) as ClockReading;
    this.#timestamps.set(replica, request.timestamp);
    this.#changeCount += 1;
    const reading = { clock, offset: elapsed === undefined ? this.elapsed.offset : clock - elapsed };
    if (round !== this.#round || !demand.wants(reading)) return;

    this.#readings.set(replica, reading);
    this.#hasNewReading = true;
  }

  /** Applies the clock of a batch. Returns false if a round must first account for a step or an outage. */
  advanceByBatch(clock: number): boolean {
    if (this.leaseTime !== undefined) {
      const elapsed = withinRange(clock - this.elapsed.offset);
      if (this.elapsed.isSetBack(elapsed)) return false;
      if (!this.leaseTime.advanceByBatch(elapsed, this.commands.dueTime)) return false;
      this.elapsed.follow(clock);
    }
    this.#now = Math.max(this.#now, clock);
    this.commands.budgets?.onTime(this.#now);
    this.#changeCount += 1;
    return true;
  }

  /**
   * Defers a request. Unless its batch had a time, it gets one from a round whose readings are all taken after
   * the current entry.
   */
  defer(request: Request, results: readonly Uint8Array[], needsTime: boolean, hadTime = false): void {
    // A client can empty the deferred requests at will, by exceeding its limit. If every restart were allowed, no round would end.
    if (this.#deferred.size === 0 && !this.#isRoundRestarted) {
      // A new round begins, because readings taken for a scheduled command may be older than this request.
      this.#beginRound();
      this.#isRoundNew = true;
      this.#isRoundRestarted = true;
    }
    const round = this.#isRoundNew ? this.#round : this.#round + 1;
    this.#deferred.add({ request, round: hadTime ? BATCH_ROUND : round, results, needsTime });
    this.#changeCount += 1;
  }

  /** Notes that deferred requests have run, or that the scheduled commands have changed. */
  onChange(): void {
    this.#changeCount += 1;
  }

  /** To be called after the requests of each entry. */
  endEntry(demand: RoundDemand): Ending {
    this.#isRoundNew = false;
    if (!this.#hasNewReading) return Ending.Entry;
    this.#hasNewReading = false;
    const agreed = this.agreement();
    const hasAgreed = agreed !== null && agreed !== "offsets differ";
    const hasEnough = this.#readings.size >= this.readingsNeeded;
    if (!(hasAgreed || (hasEnough && demand.acceptsDisagreement([...this.#readings.values()]))))
      return Ending.Entry;

    const advances = hasAgreed && !demand.holdsTime;
    if (advances) this.#advance(agreed, demand);
    this.#beginRound();
    return advances ? Ending.RoundWithTime : Ending.Round;
  }

  #advance(agreed: CountedReading, demand: RoundDemand): void {
    this.#now = Math.max(this.#now, agreed.clock);
    this.commands.budgets?.onTime(this.#now);
    if (this.hasElapsedTime) this.elapsed.advance(agreed);
    if (demand.pausesLeases) this.leaseTime?.standStill(this.elapsed.now);
    else this.leaseTime?.advance(this.elapsed.now, this.commands.pending?.due ?? Number.POSITIVE_INFINITY);
    this.#agreedRound = this.#round;
    this.#roundServiceTime = this.serviceTime;
    this.#lastAgreement = { round: this.#round, clock: agreed.clock };
  }

  /**
   * Whether the entry has found enough readings, but they cannot advance the time: they disagree, the clocks
   * were set back, or a backlog holds the time. `ending` is the result of {@link endEntry}.
   */
  isStalled(ending: Ending): boolean {
    if (ending === Ending.Entry) return this.#readings.size >= this.readingsNeeded;
    return ending === Ending.Round || this.#lastAgreement.clock < this.#now - 2 * this.toleranceMillis;
  }

  /** What the readings of the current round agree on. */
  agreement(): ReturnType<typeof agreementOf> {
    return agreementOf(this.#readings.values(), this.batchRule);
  }

  /**
   * Lets a restored cluster take its time from its own clocks, even if the time of its export was ahead.
   * Leases keep their elapsed time.
   */
  forgetAgreedTime(): void {
    this.#now = 0;
    this.#agreedRound = 0;
    this.#roundServiceTime = 0;
    for (const deferred of this.#deferred.all())
      if (deferred.round === BATCH_ROUND) deferred.round = this.#round + 1;
    this.#changeCount += 1;
  }

  /** Discards the readings of the previous epoch, because replica ids may differ in the new epoch. */
  enterEpoch(): void {
    if (this.#timestamps.size === 0) return;
    this.#timestamps.clear();
    this.#beginRound();
    this.#changeCount += 1;
  }

  open(entries: Entries): void {
    if (this.#options.hostKeys.length === 0) return;
    this.#entries = entries;
    this.commands.open(entries);
    this.#deferred = this.#noDeferredRequests();
    const record = readRecord(entries);
    // A tree without the record is from before the first use of the time, so the fields keep their initial
    // values.
    if (record === null) return;
    const counters = decodeTime(record, this.#parts);
    this.#now = counters.now;
    this.#round = counters.round;
    this.#agreedRound = counters.agreedRound;
    this.commands.lastNumber = counters.lastNumber;
    this.#isRoundRestarted = counters.isRoundRestarted;
    this.commands.workInBatches = counters.workInBatches;
    this.#roundServiceTime = counters.roundServiceTime;
    this.#changeCount += 1;
    this.#flushedChanges = this.#changeCount;
  }

  /**
   * Writes this state to the tree, before a checkpoint. It is not written earlier, because most requests are
   * deferred for milliseconds only.
   */
  flush(): void {
    if (this.#entries === null || this.#flushedChanges === this.#changeCount) return;
    this.#flushedChanges = this.#changeCount;
    const { now, round, agreedRound, roundServiceTime } = this;
    const { lastNumber, workInBatches } = this.commands;
    const isRoundRestarted = this.#isRoundRestarted;
    const counters = {
      now,
      round,
      agreedRound,
      lastNumber,
      isRoundRestarted,
      roundServiceTime,
      workInBatches,
    };
    writeRecord(this.#entries, encodeTime(counters, this.#parts));
  }

  get #parts(): TimeParts {
    const { deferred, elapsed, leaseTime } = this;
    const { budgets } = this.commands;
    return { readings: this.#readings, timestamps: this.#timestamps, deferred, elapsed, leaseTime, budgets };
  }

  #noDeferredRequests(): DeferredRequests {
    const { hash, parameters } = this.#options;
    return new DeferredRequests(hash, parameters.pipeline, this.#options.callerOf);
  }

  #beginRound(): void {
    this.#round += 1;
    this.elapsed.atRoundStart = this.elapsed.now;
    this.#isRoundRestarted = false;
    this.#readings.clear();
  }
}
