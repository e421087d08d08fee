import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import type { Request } from "../../wire/clients/request.ts";
import { LIMITS } from "../../wire/limits.ts";
import { batchBytesOf } from "../../wire/peers/batch.ts";
import {
  batchReadingOf,
  type ClockAnswer,
  ClockAsk,
  endsWithOneReading,
  isBatchReading,
  subjectOf,
} from "../../wire/peers/batch-reading.ts";
import type { PartContext } from "../base/part-context.ts";
import { READINGS_TIMER } from "../base/root-timers.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { batchClockOf } from "../execution/time/batch-clock.ts";
import type { RequestHandler } from "./request-handler.ts";

/** While this many batches wait, or the bytes of the largest batch, further requests stay in the queue. */
const WAITING_MAX = 16;
/** A batch waits for readings for this part of `suspicionDelay`. */
const WAIT_FRACTION = 1 / 4;
/** After a wait in vain, batches get no readings for this many status periods. */
const PAUSE_PERIODS = 5;
/** After a reference has not completed the readings of a batch, the peers are asked for this many status periods. */
const ASKING_PERIODS = 30;

export interface TimedBatchesParts {
  readonly orderer: Pick<Orderer, "routing">;
  readonly handler: RequestHandler;
  readonly witness: { sign(subject: Digest, then: (reading: Request | null) => void): void };
}

interface WaitingBatch {
  requests: readonly Request[];
  /** Null once the batch may be proposed. */
  subject: Digest | null;
  readonly answers: Map<ReplicaId, Request | null>;
}

/**
 * Holds a batch that will probably need the time until f + 1 replicas have read their clocks for it
 * (docs/design.md#the-agreed-time). Later batches wait behind it, so that a client's requests stay in order.
 */
export class TimedBatches {
  readonly waiting: WaitingBatch[] = [];
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: TimedBatchesParts;
  /** The batch for which the timer runs: the oldest that lacks readings. */
  #timed: WaitingBatch | undefined;
  /** The tick that lacks readings. No batch waits behind it. */
  #tick: WaitingBatch | undefined;
  #pausedPeriods = 0;
  #askingPeriods = 0;

  constructor(context: PartContext, state: ExecutionState, parts: TimedBatchesParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
  }

  get isFull(): boolean {
    const bytes = this.waiting.reduce((sum, { requests }) => sum + batchBytesOf(requests), 0);
    return this.waiting.length >= WAITING_MAX || bytes >= LIMITS.batchBytesMax;
  }

  /** Takes a new batch. Returns false if the batch need not wait. */
  hold(requests: readonly Request[]): boolean {
    const { self, hash, port } = this.#context;
    const { time } = this.#state;
    const { witness } = this.#parts;
    const needsTime = time.isNeededBy(requests) && time.isAvailable && this.#pausedPeriods === 0;
    if (!needsTime && this.waiting.length === 0) return false;

    const subject = needsTime ? subjectOf(requests, hash) : null;
    const batch = { requests, subject, answers: new Map() };
    this.waiting.push(batch);
    if (subject === null) return true;
    if (this.#needsOnlyOwnReading)
      witness.sign(subject, (reading) => this.#release(batch, reading ? [reading] : []));
    else {
      port.broadcast(new ClockAsk({ subject }));
      witness.sign(subject, (reading) => this.#add(batch, self, reading));
    }
    this.#updateTimer();
    return true;
  }

  /** Where only a primary proposes, the replicas that have the watchers cannot. */
  get proposesTicks(): boolean {
    return this.#parts.orderer.routing.partitioned;
  }

  /** Has a batch of nothing but readings proposed, if f + 1 clocks agree (docs/design.md#the-tick). */
  proposeTick(): void {
    const { self, hash, port } = this.#context;
    const { orderer, witness } = this.#parts;
    if (orderer.routing.away.includes(self) || this.waiting[0]?.requests.every(isBatchReading)) return;
    const subject = subjectOf([], hash);
    const tick = { requests: [], subject, answers: new Map() };
    this.#tick = tick;
    port.broadcast(new ClockAsk({ subject }));
    witness.sign(subject, (reading) => this.#add(tick, self, reading));
  }

  /** Where two readings suffice, the O-primary's is the second, and travels with the reference. */
  get #needsOnlyOwnReading(): boolean {
    const { self } = this.#context;
    const { time } = this.#state;
    const { orderer } = this.#parts;
    const isOrderedByPeer = (orderer.routing.orderPrimary ?? self) !== self && this.#askingPeriods === 0;
    return time.readingsNeeded <= (isOrderedByPeer ? 2 : 1);
  }

  /** Called with the requests of an own batch as it was proposed, and as it has executed. */
  onDelivered(proposed: readonly Request[], executed: readonly Request[]): void {
    const { hash } = this.#context;
    const { time } = this.#state;
    if (
      endsWithOneReading(proposed) &&
      batchClockOf(executed, subjectOf(proposed, hash), time.batchRule) === null
    )
      this.#askingPeriods = ASKING_PERIODS;
  }

  /** Removes and returns the oldest batch, if it may be proposed. */
  take(): readonly Request[] | undefined {
    return this.waiting[0]?.subject === null ? this.waiting.shift()?.requests : undefined;
  }

  /** Whether an answer is still worth the check of its signature. */
  awaits(from: ReplicaId, answer: ClockAnswer): boolean {
    return this.#batchFor(from, answer) !== undefined;
  }

  onAnswer(from: ReplicaId, answer: ClockAnswer): void {
    const batch = this.#batchFor(from, answer);
    if (batch !== undefined) this.#add(batch, from, answer.reading);
  }

  /** Called when `READINGS_TIMER` expires. Leaves the time of all waiting batches to rounds. */
  onTimer(): void {
    for (const batch of this.waiting) batch.subject = null;
    this.#timed = undefined;
    this.#pausedPeriods = PAUSE_PERIODS;
  }

  /** Begins a status period. */
  renew(): void {
    this.#askingPeriods = Math.max(0, this.#askingPeriods - 1);
    this.#pausedPeriods = Math.max(0, this.#pausedPeriods - 1);
  }

  /** Gives the waiting requests back when a view or turn begins, in which another replica may have to propose them. */
  onMoved(): void {
    const { orderer, handler } = this.#parts;
    if (this.waiting.length === 0 || orderer.routing.partitioned) return;
    handler.onDropped(this.waiting.splice(0).flatMap(({ requests }) => requests));
    this.#updateTimer();
  }

  #batchFor(from: ReplicaId, { reading }: ClockAnswer): WaitingBatch | undefined {
    if (reading.client !== this.#state.time.batchRule.hostKeys[from]) return undefined;
    const { subject } = batchReadingOf(reading);
    return [...this.waiting, this.#tick].find(
      (batch) => batch?.subject === subject && !batch.answers.has(from),
    );
  }

  #add(batch: WaitingBatch, from: ReplicaId, reading: Request | null): void {
    if (batch.subject === null) return;
    const rule = this.#state.time.batchRule;
    batch.answers.set(from, reading);
    if (batch.answers.size < rule.needed) return;
    const readings = [...batch.answers.values()].filter((each) => each !== null);
    const agreed = batchClockOf(readings, batch.subject, rule);
    if (agreed !== null || batch.answers.size === rule.hostKeys.length)
      this.#release(batch, agreed?.readings ?? []);
  }

  #release(batch: WaitingBatch, readings: readonly Request[]): void {
    if (batch.subject === null) return;
    const requests = [...batch.requests, ...readings];
    if (batchBytesOf(requests) <= LIMITS.batchBytesMax) batch.requests = requests;
    batch.subject = null;
    if (batch === this.#tick && readings.length > 0) this.waiting.unshift(batch);
    this.#updateTimer();
  }

  #updateTimer(): void {
    const { port, parameters } = this.#context;
    const oldest = this.waiting.find(({ subject }) => subject !== null);
    if (oldest === this.#timed) return;
    this.#timed = oldest;
    if (oldest === undefined) port.cancelTimer(READINGS_TIMER);
    else port.setTimer(READINGS_TIMER, Math.ceil(WAIT_FRACTION * parameters.suspicionDelay));
  }
}
