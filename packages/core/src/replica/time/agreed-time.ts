import type { FaultModel } from "../../kernel/fault-model.ts";
import { COUNTER_MAX, type Digest, type ReplicaId } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { CLOCK_TOLERANCE, type Parameters } from "../../parameters.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { type ClockReading, readingOf } from "../../wire/clock-reading.ts";
import { Reader } from "../../wire/reader.ts";
import type { Request } from "../../wire/request.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { NO_TIME, type ScheduledCommand, type ScheduleSink } from "../operations/running-invocation.ts";
import { type DirectPart, Part } from "../tree-parts.ts";
import { DeferredRequests } from "./deferred-requests.ts";
import { Schedule } from "./schedule.ts";
import { readRecord, writeRecord } from "./time-record.ts";

export interface AgreedTimeOptions {
  readonly faults: FaultModel;
  readonly parameters: Pick<Parameters, "pipeline" | "clockTolerance">;
  readonly hash: Hash;
  /** The public host key of each replica, indexed by replica id. Empty in a cluster without agreed time. */
  readonly hostKeys: readonly Digest[];
}

/**
 * The replicated state of the agreed time (docs/adr/agreed-time.md): the current round with its readings, the
 * deferred requests and the scheduled commands.
 *
 * A command that reads the time is deferred by `RequestRunner`, which begins a round. Each replica's
 * `ClockReader` then submits a reading of its clock as an ordered request. The round ends when f + 1 readings
 * lie within the tolerance. The lowest of these readings becomes the time, and `RequestRunner` runs the
 * scheduled commands that are due and then the deferred requests.
 */
export class AgreedTime implements DirectPart, ScheduleSink {
  readonly part: Part = Part.Time;
  readonly #options: AgreedTimeOptions;
  /**
   * This part's entries in the state tree; null until the state is a tree, and in a cluster without host
   * keys.
   */
  #entries: Entries | null = null;
  #schedule: Schedule | null = null;
  #deferred: DeferredRequests;
  #now = 0;
  #round = 1;
  /** The round whose readings gave `#now`. */
  #agreedRound = 0;
  /** The number of commands scheduled since the genesis. It gives each scheduled command a unique number. */
  #scheduledCount = 0;
  /** The newest reading of each replica in this round. */
  readonly #readings = new Map<ReplicaId, number>();
  /** The timestamp of each replica's last executed reading, of any round. */
  readonly #timestamps = new Map<ReplicaId, number>();
  #changeCount = 0;
  #flushedChanges = 0;
  /**
   * Whether the current round began during the entry that is executing. If so, no correct replica has read
   * its clock for this round yet, so further requests of the entry can join the round.
   */
  #isRoundNew = false;
  #hasNewReading = false;

  constructor(options: AgreedTimeOptions) {
    this.#options = options;
    this.#deferred = new DeferredRequests(options.hash, options.parameters.pipeline);
  }

  /** Whether the cluster has an agreed time: false without host keys, and while the state is not a tree. */
  get isAvailable(): boolean {
    return this.#entries !== null;
  }

  /** The agreed time in milliseconds since 1970; 0 until the first round has ended. */
  get now(): number {
    return this.#now;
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

  get readings(): ReadonlyMap<ReplicaId, number> {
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
    return this.#schedule?.size ?? 0;
  }

  /**
   * The earliest clock value for which a reading is useful: 0 if requests are deferred, otherwise the time of
   * the first scheduled command, or infinity if there is none.
   */
  get wantedFrom(): number {
    return this.#deferred.size > 0 ? 0 : this.#nextDueTime;
  }

  get hasDueCommand(): boolean {
    return this.#nextDueTime <= this.#now;
  }

  /** A number that grows with every change of this state. It is not replicated. */
  get changes(): number {
    return this.#changeCount;
  }

  get #nextDueTime(): number {
    return this.#schedule?.due ?? Number.POSITIVE_INFINITY;
  }

  /** Whether the request is a reading under a replica's host key. Client limits and coordinators do not apply to such a request. */
  isReading(request: Request): boolean {
    return readingOf(request) !== null && this.isAvailable && this.#options.hostKeys.includes(request.client);
  }

  /**
   * The timestamp of the last executed reading under this host key. Only readings with higher timestamps
   * execute.
   */
  lastReading(key: Digest): number {
    return this.#timestamps.size === 0 ? 0 : (this.#timestamps.get(this.#options.hostKeys.indexOf(key)) ?? 0);
  }

  /** Executes an authentic request for which {@link isReading} holds. */
  executeReading(request: Request): void {
    if (request.timestamp <= this.lastReading(request.client)) return;
    const replica = this.#options.hostKeys.indexOf(request.client);
    const { round, clock } = readingOf(request) as ClockReading;
    this.#timestamps.set(replica, request.timestamp);
    this.#changeCount += 1;
    if (round !== this.#round || clock < this.wantedFrom) return;

    this.#readings.set(replica, clock);
    this.#hasNewReading = true;
  }

  /** Defers a request until the end of a round whose readings are all taken after the current entry. */
  defer(request: Request, results: readonly Uint8Array[], needsTime: boolean): void {
    if (this.#deferred.size === 0) {
      // A new round begins, because readings taken for a scheduled command may be older than this request.
      this.#beginRound();
      this.#isRoundNew = true;
    }
    const round = this.#isRoundNew ? this.#round : this.#round + 1;
    this.#deferred.add({ request, round, results, needsTime });
    this.#changeCount += 1;
  }

  /** Notes that deferred requests have run. */
  onResumed(): void {
    this.#changeCount += 1;
  }

  refusal(count: number, bytes: number): string | null {
    return this.#schedule === null ? NO_TIME : this.#schedule.refusal(count, bytes);
  }

  /**
   * Schedules a command. A time in the past is moved to just after the agreed time, so that a command that
   * schedules itself cannot block other commands.
   */
  add(scheduled: ScheduledCommand): void {
    const at = Math.min(Math.max(scheduled.at, this.#now + 1), COUNTER_MAX);
    this.#scheduledCount += 1;
    present(this.#schedule, "the schedule must exist").add({ ...scheduled, at }, this.#scheduledCount);
    this.#changeCount += 1;
  }

  /** Removes and returns the first scheduled command. */
  takeDueCommand(): ReturnType<Schedule["take"]> {
    return present(this.#schedule, "the schedule must exist").take();
  }

  /** To be called after the requests of each entry. Returns whether the entry has ended a round. */
  endEntry(): boolean {
    this.#isRoundNew = false;
    if (!this.#hasNewReading) return false;
    this.#hasNewReading = false;
    const agreed = this.#agreedReading();
    if (agreed === null) return false;

    // The agreed time does not advance until all commands and requests that are due at the current time have
    // run. That backlog is finite.
    if (!this.#hasBacklog()) {
      this.#now = Math.max(this.#now, agreed);
      this.#agreedRound = this.#round;
    }
    this.#beginRound();
    return true;
  }

  /** Discards the readings of the previous epoch, because replica ids may differ in the new epoch. */
  enterEpoch(): void {
    if (this.#timestamps.size === 0) return;
    this.#timestamps.clear();
    this.#beginRound();
    this.#changeCount += 1;
  }

  open(entries: Entries): void {
    const { hash, parameters, hostKeys } = this.#options;
    if (hostKeys.length === 0) return;
    this.#entries = entries;
    this.#schedule = new Schedule(entries);
    this.#deferred = new DeferredRequests(hash, parameters.pipeline);
    const record = readRecord(entries);
    // A tree without the record is from before the first use of the time, so the fields keep their initial
    // values.
    if (record === null) return;
    const input = new Reader(record);
    [this.#now, this.#round, this.#agreedRound] = [input.u48(), input.u48(), input.u48()];
    this.#scheduledCount = input.u48();
    readByReplica(input, this.#readings);
    readByReplica(input, this.#timestamps);
    this.#deferred.read(input);
    input.end();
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
    const out = new Writer(256)
      .u48(this.#now)
      .u48(this.#round)
      .u48(this.#agreedRound)
      .u48(this.#scheduledCount);
    writeByReplica(out, this.#readings);
    writeByReplica(out, this.#timestamps);
    this.#deferred.write(out);
    writeRecord(this.#entries, out.finish());
  }

  #beginRound(): void {
    this.#round += 1;
    this.#readings.clear();
  }

  #hasBacklog(): boolean {
    const [oldest] = this.#deferred.all();
    return this.hasDueCommand || (oldest !== undefined && oldest.round <= this.#agreedRound);
  }

  /** The lowest of `oneCorrect` readings that lie within the tolerance, from the highest such group; null if there is no such group. */
  #agreedReading(): number | null {
    const tolerance = (this.#options.parameters.clockTolerance ?? CLOCK_TOLERANCE) / 1_000;
    const descending = [...this.#readings.values()].sort((a, b) => b - a);
    for (const [index, highest] of descending.entries()) {
      const lowest = descending[index + this.readingsNeeded - 1];
      if (lowest !== undefined && highest - lowest <= tolerance) return lowest;
    }
    return null;
  }
}

function writeByReplica(out: Writer, values: ReadonlyMap<ReplicaId, number>): void {
  out.u16(values.size);
  for (const [replica, value] of [...values].sort(([a], [b]) => a - b)) out.u16(replica).u48(value);
}

function readByReplica(input: Reader, values: Map<ReplicaId, number>): void {
  values.clear();
  for (let left = input.u16(); left > 0; left -= 1) values.set(input.u16(), input.u48());
}
