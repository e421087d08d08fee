import type { Port } from "../../../effects/port.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { ReplicaId } from "../../../kernel/ids.ts";
import type { Delivery } from "../../../ordering/orderer.ts";
import { requestsOf } from "../../../wire/peers/batch.ts";
import { isBatchReading } from "../../../wire/peers/batch-reading.ts";
import type { Hash } from "../../../wire/value.ts";
import { LIVE_TIME_TIMER } from "../../base/root-timers.ts";
import type { AgreedTime } from "../../execution/time/agreed-time.ts";

/** When a replica proposes ticks, and how old a time it gives to live queries. All values are milliseconds. */
const TICK_LIMITS = {
  /** The leader, which is the replica that ticks, proposes its ticks this far apart. */
  period: 1_000,
  /** Any other replica first waits for this long after the time has moved. */
  takeover: 1_500,
  /** Replicas add different parts of this time to their waits, so that they do not all propose a tick. */
  stagger: 500,
  /** Watched queries get a time that is at most this, and the clocks' tolerance, behind the replica's clock. */
  ageMax: 2_000,
  /** Queries wait for a newer time for this long, and are then left to ordered reads. */
  patience: 3_000,
} as const;

const STEP_MILLIS = 50;

interface LiveTimeContext {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hash: Hash;
  readonly port: Pick<Port, "setTimer">;
}

/** Orders ticks. */
export interface Ticks {
  readonly proposesTicks: boolean;
  proposeTick(): void;
}

interface LiveTimeParts {
  /** Milliseconds since 1970 on this machine. */
  clock(): number;
  readonly ticks: Ticks;
  /** Whether a watched query has read the time in its last run. */
  isWatched(): boolean;
  /** The runs that have asked for the time would now get another answer. */
  onChanged(): void;
}

/** What a live run gets: the agreed time, nothing until a tick has executed, or nothing because ticks fail. */
export type TimeForRuns = number | "awaited" | "stalled";

/**
 * Gives live queries the agreed time, and keeps that time moving by ticks while they have watchers
 * (docs/design.md#the-tick). No message asks for a tick, so a replica proposes ticks only for its own watchers.
 * Without such watchers there is no timer.
 */
export class LiveTime {
  readonly #context: LiveTimeContext;
  readonly #time: AgreedTime;
  readonly #parts: LiveTimeParts;
  readonly #staggerMillis: number;
  /** Undefined while no run has asked for the time. */
  #given: TimeForRuns | undefined;
  #seenTime = 0;
  /** The sum of the timer's steps. The following moments are on this scale. */
  #millis = 0;
  #dueAt = 0;
  #isLeader = false;
  /** Since when the time has been too old; null while it is not. */
  #oldSince: number | null = null;

  constructor(context: LiveTimeContext, time: AgreedTime, parts: LiveTimeParts) {
    this.#context = context;
    this.#time = time;
    this.#parts = parts;
    this.#staggerMillis = (TICK_LIMITS.stagger * context.self) / context.faults.n;
  }

  /** What a run gets that begins now. */
  get forRuns(): TimeForRuns {
    if (this.#given !== undefined) return this.#answerWith(this.#oldSince);
    return this.#answerWith(this.#age > TICK_LIMITS.period ? this.#millis : null);
  }

  /** Called after a run that has asked for the time, with what it has got. */
  onAsked(given: TimeForRuns): void {
    const isRunning = this.#given !== undefined;
    this.#given = given;
    if (isRunning) return;
    const isOld = typeof given !== "number";
    this.#seenTime = this.#time.now;
    this.#oldSince = isOld ? this.#millis : null;
    // A recent time suggests that another replica ticks.
    const wait = isOld ? 0 : TICK_LIMITS.takeover - Math.max(0, this.#age);
    this.#dueAt = this.#millis + wait + this.#staggerMillis;
    this.#setTimer();
  }

  /** Called after each executed entry. */
  onExecuted({ coordinator, value }: Delivery): void {
    if (this.#given === undefined) return;
    const hasMoved = this.#time.now !== this.#seenTime;
    this.#seenTime = this.#time.now;
    const isTick = requestsOf(value, this.#context.hash).every(isBatchReading);
    // A faulty proposer can move the time in small steps by old readings, which must not put off the tick.
    if ((hasMoved || isTick) && !this.#isTooOld) {
      if (hasMoved) this.#oldSince = null;
      // Of several leaders, the first in the list of members goes on.
      this.#isLeader &&= isTick && coordinator >= this.#context.self;
      if (!this.#isLeader && this.#oldSince === null)
        this.#dueAt = this.#millis + TICK_LIMITS.takeover + this.#staggerMillis;
    }
    this.#update();
  }

  /** Called when `LIVE_TIME_TIMER` expires. */
  step(): void {
    this.#millis += STEP_MILLIS;
    const isDue = this.#millis >= this.#dueAt;
    if ((isDue || this.#millis % TICK_LIMITS.period === 0) && !this.#parts.isWatched()) return this.#stop();
    if (isDue) this.#tick();
    if (this.#isTooOld) this.#oldSince ??= this.#millis;
    this.#update();
    this.#setTimer();
  }

  get #age(): number {
    return this.#parts.clock() - this.#time.now;
  }

  get #isTooOld(): boolean {
    return this.#age > TICK_LIMITS.ageMax + this.#time.toleranceMillis;
  }

  #answerWith(oldSince: number | null): TimeForRuns {
    if (oldSince !== null) return this.#millis - oldSince < TICK_LIMITS.patience ? "awaited" : "stalled";
    // No query sees a time before the scheduled commands of that time have run.
    return this.#time.commands.holdsTime ? "awaited" : this.#time.now;
  }

  #update(): void {
    const answer = this.#answerWith(this.#oldSince);
    if (answer === this.#given) return;
    this.#given = answer;
    this.#parts.onChanged();
  }

  #tick(): void {
    this.#isLeader = true;
    this.#dueAt = this.#millis + TICK_LIMITS.period;
    // A tick cannot move a time that is ahead of the clocks, or that waits for due commands.
    if (this.#age > 0 && !this.#time.commands.holdsTime) this.#parts.ticks.proposeTick();
  }

  /** The kept results would grow old unnoticed, so they end too. */
  #stop(): void {
    this.#given = undefined;
    this.#isLeader = false;
    this.#parts.onChanged();
  }

  #setTimer(): void {
    this.#context.port.setTimer(LIVE_TIME_TIMER, STEP_MILLIS * 1_000);
  }
}
