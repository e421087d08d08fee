import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Request } from "@destiny/core/wire/clients/request";
import { batchReadingOf, isBatchReading } from "@destiny/core/wire/peers/batch-reading";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { EntryWork } from "../../harness/observed-work.ts";
import { u48, viewOf } from "../resources/read-bytes.ts";
import { demand } from "../violation.ts";
import { ModelRequests, type ModelRun, type Time } from "./model-requests.ts";
import { MALFORMED, type ModelStore } from "./model-store.ts";

const READING = 3;
const READING_BYTES = 13;
const WITH_ELAPSED_BYTES = 19;
/** A new request has one unit of work free for this many of its bytes. */
const FREE_BYTES_PER_UNIT = 32;

interface Reading {
  readonly clock: number;
  readonly offset: number;
}

/** The authentic readings that name this epoch and the other requests of their batch, which must end with a reading. */
function readingsFor(requests: readonly Request[], epoch: number): (Reading & { host: Digest })[] {
  const readings = requests.filter(isBatchReading);
  if (readings.at(-1) !== requests.at(-1)) return [];
  const others = requests.filter((each) => !readings.includes(each));
  const subject = digestOf(
    Buffer.concat(others.flatMap(({ digest, signature }) => [Buffer.from(digest, "latin1"), signature])),
  );
  return readings.flatMap((request) => {
    const { clock, elapsed, ...named } = batchReadingOf(request);
    const counts = request.valid === true && named.epoch === epoch && named.subject === subject;
    return counts ? [{ host: request.client, clock, offset: clock - elapsed }] : [];
  });
}

/** The default of the parameter `clockTolerance`, which plans do not change. */
export const TOLERANCE_MILLIS = 1_000;

interface Waiting extends ModelRun {
  /** The first round that began after the request was ordered; 0 if its batch had a time. */
  readonly round: number;
  /**
   * Whether the next operation has asked for the time. It is not tried again without one, though it might no
   * longer ask.
   */
  hasAsked: boolean;
}

export interface ModelTimeOptions {
  /** By replica; empty in a cluster without agreed time. */
  readonly hostKeys: readonly Digest[];
  /** The epoch that readings for batches must name. */
  readonly batchEpoch: number;
  /** Whether replicas also run rounds for work that the model does not know. */
  readonly hasOtherRounds?: boolean | undefined;
  /** Whether the epoch's feature level has one tree. A raise to that level begins the move of the data. */
  readonly hasOneTree?: boolean;
  /** Whether a replica that has just ended a round has data left to move. The model takes this as given. */
  readonly isMoving?: (replica: ReplicaId) => boolean;
  /** f + 1. */
  readonly readingsNeeded: number;
  /** How many requests of one client may wait; any number if absent. */
  readonly pipeline?: number;
}

/**
 * When each operation runs and which time it sees, restated from docs/design.md#the-agreed-time.
 * Of the limits on what may wait, plans reach only `pipeline`.
 */
export class ModelTime {
  readonly counts: Record<
    | "timed batches"
    | "time rounds"
    | "deferred requests"
    | "agreed steps"
    | "released requests"
    | "work turns",
    number
  > = {
    "time rounds": 0,
    "timed batches": 0,
    "deferred requests": 0,
    "agreed steps": 0,
    "released requests": 0,
    "work turns": 0,
  };
  now = 0;
  round = 1;
  #elapsed = 0;
  #offset = 0;
  /** The elapsed time without outages, and the sum of what was left out (docs/design.md#leases). */
  #leaseTime = 0;
  #paused = 0;
  /** The lease time from which the interval to the next round counts, and before which that round is not late. */
  #intervalStart = 0;
  #notLateBefore = 0;
  #elapsedAtRoundStart = 0;
  /** Whether the present entry has brought a time. */
  #hasTime = false;
  /** Whether a batch has run scheduled commands, so that a round must follow. */
  #owesRound = false;
  /** Whether the move of the data after a raise needs rounds (packages/core/src/state-tree/README.md). */
  #isMoving = false;
  readonly #store: ModelStore;
  #options: ModelTimeOptions;
  readonly #readings = new Map<ReplicaId, Reading>();
  /** The timestamp of each host's last reading. */
  readonly #timestamps = new Map<Digest, number>();
  #waiting: Waiting[] = [];
  /** Whether a request of the present entry has begun the round. */
  #isRoundNew = false;
  /** Whether a request of any entry has begun the round. */
  #isRoundRestarted = false;
  /** The last round that has given a time. */
  #agreedRound = 0;
  #hasNewReading = false;
  readonly #requests: ModelRequests;

  constructor(store: ModelStore, options: ModelTimeOptions) {
    this.#store = store;
    this.#requests = new ModelRequests(store);
    this.#options = options;
  }

  /** Whether no request and no scheduled command waits. */
  get isIdle(): boolean {
    return this.#waiting.length === 0 && this.#store.scheduled === 0;
  }

  /** Requests that wait for the time. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Begins an epoch. If any reading has executed, the readings and their timestamps are forgotten, and a
   * round begins.
   */
  enterEpoch(options: ModelTimeOptions): void {
    this.#isMoving ||= options.hasOneTree === true && this.#options.hasOneTree === false;
    this.#options = options;
    this.#isRoundNew = false;
    if (this.#timestamps.size > 0) this.#beginRound();
    this.#timestamps.clear();
  }

  /** The timestamp of a client's newest deferred request; 0 if it has none. */
  lastDeferred(client: Digest): number {
    return this.#waiting.findLast(({ request }) => request.client === client)?.request.timestamp ?? 0;
  }

  isReading({ client, operations }: Request): boolean {
    const [operation] = operations;
    const hasLength = [READING_BYTES, WITH_ELAPSED_BYTES].includes(operation?.length ?? 0);
    const hasForm = operations.length === 1 && hasLength && operation?.[0] === READING;
    return hasForm && this.#options.hostKeys.includes(client);
  }

  /** Executes a request for which {@link isReading} holds. */
  read(
    { client, timestamp, operations: [operation = MALFORMED] }: Request,
    faulty: ReadonlySet<ReplicaId>,
  ): void {
    if (timestamp <= (this.#timestamps.get(client) ?? 0)) return;
    this.#timestamps.set(client, timestamp);
    const round = u48(viewOf(operation), 1);
    const clock = u48(viewOf(operation), 7);
    const replica = this.#options.hostKeys.indexOf(client);
    demand(
      round <= this.round || faulty.has(replica) || this.#options.hasOtherRounds === true,
      "L11 schedule",
      () =>
        `replica ${replica} is in round ${round}, not ${this.round}: requests have discarded its readings again`,
    );
    const elapsed = operation.length === READING_BYTES ? clock - this.#offset : u48(viewOf(operation), 13);
    const reading = { clock, offset: clock - elapsed };
    const isWanted = this.#waiting.length > 0 || this.#wantsRoundWithoutTime || this.#isDue(reading);
    if (round !== this.round || !isWanted) return;
    this.#readings.set(replica, reading);
    this.#hasNewReading = true;
  }

  get #wantsRoundWithoutTime(): boolean {
    return this.#requests.workLimiter.wantsRound || this.#isMoving;
  }

  /** Whether the scheduled commands need a round at this reading. */
  #isDue({ clock, offset }: Reading): boolean {
    const elapsed = clock - offset;
    if (this.#owesRound || (this.#store.scheduled > 0 && this.#isSetBack(elapsed))) return true;
    return elapsed - this.#paused >= Math.min(this.#store.due, this.#expectedRound());
  }

  /** Begins an entry, and takes the time of its readings. */
  beginEntry(requests: readonly Request[], work?: EntryWork): void {
    this.#requests.work = work;
    const { hostKeys, readingsNeeded, batchEpoch } = this.#options;
    const clocks = readingsFor(requests, batchEpoch).filter(
      ({ host, offset }) => hostKeys.includes(host) && Math.abs(offset - this.#offset) <= TOLERANCE_MILLIS,
    );
    const all = [...new Map(clocks.map(({ host, clock }) => [host, clock])).values()];
    const near = (lowest: number): number[] =>
      all.filter((each) => each >= lowest && each <= lowest + TOLERANCE_MILLIS);
    const clock = Math.max(-1, ...all.filter((each) => near(each).length >= readingsNeeded));
    const elapsed = clock - this.#offset;
    const expected = Math.max(this.#expectedRound(), this.#notLateBefore);
    const showsOutage = elapsed - this.#paused - expected > 2 * TOLERANCE_MILLIS;
    this.#hasTime = clock >= 0 && !showsOutage && !this.#isSetBack(elapsed);
    if (!this.#hasTime) return;

    this.counts["timed batches"] += 1;
    this.now = Math.max(this.now, clock);
    this.#elapsed = Math.max(this.#elapsed, elapsed);
    this.#leaseTime = Math.max(this.#leaseTime, elapsed - this.#paused);
    if (this.#store.scheduled === 0) {
      this.#intervalStart = this.#leaseTime;
      this.#notLateBefore = 0;
    }
    this.#notLateBefore = Math.max(this.#notLateBefore, Math.min(expected, this.#leaseTime + 1_000));
    this.#owesRound ||= this.#store.due <= this.#leaseTime;
    this.#store.runScheduled(this.#leaseTime);
  }

  /** Runs a new request. Returns the requests that end: none if the request is deferred. */
  run(request: Request): readonly ModelRun[] {
    const run: ModelRun = { request, results: [], places: [] };
    const isFirst = this.lastDeferred(request.client) === 0;
    const hasTime = this.#hasTime && request.operations.every(([kind]) => kind !== OperationKind.Receipt);
    const freeWork = request.bytes.length / FREE_BYTES_PER_UNIT;
    const awaited = isFirst ? this.#requests.proceed(run, hasTime ? this.#time : null, freeWork) : "earlier";
    if (awaited === null) return [run];
    const earlier = this.#waiting.filter((each) => each.request.client === request.client);
    if (earlier.length === this.#options.pipeline) {
      this.#waiting = this.#waiting.filter((each) => !earlier.includes(each));
      this.counts["released requests"] += earlier.length;
      for (const each of [...earlier, run]) this.#requests.finish(each);
      return [...earlier, run];
    }
    if (this.#waiting.length === 0 && !this.#isRoundRestarted) {
      this.#beginRound();
      this.#isRoundNew = true;
      this.#isRoundRestarted = true;
    }
    const round = this.#isRoundNew ? this.round : this.round + 1;
    this.#waiting.push({ ...run, round: hasTime ? 0 : round, hasAsked: awaited === "time" });
    this.counts["deferred requests"] += 1;
    return [];
  }

  /** Ends an entry, which `replica` has executed first. Returns the deferred requests that end in the entry. */
  endEntry(replica: ReplicaId): readonly ModelRun[] {
    this.#isRoundNew = false;
    const { workLimiter } = this.#requests;
    const hasRoundEnded = this.#endRound();
    if (hasRoundEnded) this.#isMoving &&= this.#options.isMoving?.(replica) === true;
    workLimiter.refill(hasRoundEnded);
    const ended: ModelRun[] = [];
    for (const waiting of hasRoundEnded ? [...this.#waiting] : [])
      if (!workLimiter.waiting.has(waiting.request.identity)) this.#resume(waiting, ended);
    workLimiter.serveRoundRobin((identity) => {
      this.counts["work turns"] += 1;
      for (const waiting of this.#waiting.filter(({ request }) => request.identity === identity))
        if (!workLimiter.waiting.has(identity)) this.#resume(waiting, ended);
    });
    return ended;
  }

  get #time(): Time {
    return { agreed: this.now, lease: this.#leaseTime };
  }

  /** Continues a request that is the first of its client, and adds it to `ended` if all of it has run. */
  #resume(waiting: Waiting, ended: ModelRun[]): void {
    const first = this.#waiting.find(({ request }) => request.client === waiting.request.client);
    const hasTime = waiting.round <= this.#agreedRound;
    if (first !== waiting || (waiting.hasAsked && !hasTime)) return;
    const awaited = this.#requests.proceed(waiting, hasTime ? this.#time : null);
    waiting.hasAsked = awaited === "time";
    if (awaited !== null) return;
    this.#waiting = this.#waiting.filter((each) => each !== waiting);
    ended.push(waiting);
  }

  /** Ends the round if its readings allow that, and runs the scheduled commands that are due. */
  #endRound(): boolean {
    if (!this.#hasNewReading) return false;
    this.#hasNewReading = false;
    const agreed = this.#agreement();
    if (agreed !== null) this.#advance(agreed);
    else if (!this.#acceptsDisagreement()) return false;
    this.#owesRound = false;
    this.#beginRound();
    this.#store.runScheduled(this.#leaseTime);
    this.#store.endRound();
    return true;
  }

  /** Enough readings end a round without a time if turns or the move need it, and nothing needs the time. */
  #acceptsDisagreement(): boolean {
    const hasTurns = this.#requests.workLimiter.waiting.size > 0;
    if (this.#readings.size < this.#options.readingsNeeded) return false;
    if (!(hasTurns || this.#wantsRoundWithoutTime)) return false;
    if (this.#waiting.some(({ hasAsked }) => hasAsked || !hasTurns)) return false;
    return ![...this.#readings.values()].some((reading) => this.#isDue(reading));
  }

  #advance(agreed: Reading): void {
    this.now = Math.max(this.now, agreed.clock);
    const offset = this.#isSetBack(agreed.clock - agreed.offset, this.#elapsedAtRoundStart)
      ? agreed.clock - this.#elapsed
      : agreed.offset;
    if (offset !== this.#offset) this.counts["agreed steps"] += 1;
    this.#offset = offset;
    this.#elapsed = Math.max(this.#elapsed, agreed.clock - offset);
    this.#advanceLeaseTime();
    this.#agreedRound = this.round;
    this.counts["time rounds"] += 1;
  }

  #expectedRound(): number {
    if (this.#store.scheduled === 0) return Number.POSITIVE_INFINITY;
    const eighth = Math.floor((this.#store.due - this.#intervalStart) / 8);
    return this.#intervalStart + Math.max(1_000, Math.min(eighth, 10_000));
  }

  #advanceLeaseTime(): void {
    const reached = this.#elapsed - this.#paused;
    const expected = Math.max(this.#expectedRound(), this.#notLateBefore);
    const outage = reached - expected > 2 * TOLERANCE_MILLIS ? reached - expected : 0;
    this.#leaseTime = Math.max(this.#leaseTime, reached - outage);
    this.#intervalStart = this.#leaseTime;
    this.#notLateBefore = 0;
    this.#paused += outage + Math.min(outage, 10_000);
  }

  #beginRound(): void {
    this.round += 1;
    this.#elapsedAtRoundStart = this.#elapsed;
    this.#isRoundRestarted = false;
    this.#readings.clear();
  }

  #isSetBack(elapsed: number, since = this.#elapsed): boolean {
    return since - elapsed > 2 * TOLERANCE_MILLIS;
  }

  /**
   * The highest clock that has enough readings with agreeing offsets at most the tolerance above it, itself
   * included.
   */
  #agreement(): Reading | null {
    const { readingsNeeded } = this.#options;
    const isNear = (value: number, lowest: number): boolean =>
      value >= lowest && value <= lowest + TOLERANCE_MILLIS;
    const readings = [...this.#readings.values()].sort((a, b) => b.clock - a.clock);
    for (const [index, { clock }] of readings.entries()) {
      const group = readings.slice(0, index + 1).filter((other) => isNear(other.clock, clock));
      const offsets = group.map(({ offset }) => offset).sort((a, b) => a - b);
      const agreeing = offsets
        .map((lowest) => offsets.filter((other) => isNear(other, lowest)).slice(0, readingsNeeded))
        .find(({ length }) => length === readingsNeeded);
      if (agreeing === undefined) continue;
      return {
        clock,
        offset: Math.min(Math.max(this.#offset, Math.min(...agreeing)), Math.max(...agreeing)),
      };
    }
    return null;
  }
}
