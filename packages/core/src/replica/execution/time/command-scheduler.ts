import { COUNTER_MAX, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { kindOfNamedCall } from "../../../service/interface/call-kind.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { ClientChange } from "../../state/members/client-change.ts";
import { NO_TIME } from "../invocation/occasion.ts";
import type { ScheduleDemand, ScheduledCommand, ScheduleSink } from "../invocation/schedule-changes.ts";
import type { AgreedTimeOptions } from "./agreed-time-options.ts";
import type { LeaseTime } from "./lease-time.ts";
import { QueueBudgets } from "./queue-budgets.ts";
import { Schedule } from "./schedule.ts";

/** What the scheduler uses of `AgreedTime`. */
interface SchedulerTime {
  readonly serviceTime: number;
  readonly leaseTime: LeaseTime | undefined;
  onChange(): void;
}

/** Gives scheduled commands their numbers and times, and keeps them in the {@link Schedule}. */
export class CommandScheduler implements ScheduleSink {
  /** The commands that have not run; null while the cluster has no agreed time. */
  pending: Schedule | null = null;
  /** Present if calls wait for due commands. */
  budgets: QueueBudgets | undefined;
  /** `AgreedTime` saves and loads this number with its own state. */
  lastNumber = 0;
  /** The work of the commands that batches have made due since the last round. It is saved likewise. */
  workInBatches = 0;
  /** The time for which the running command was scheduled; null outside scheduled commands. */
  runningAt: number | null = null;
  readonly #keepsDeadlines: boolean;
  readonly #options: AgreedTimeOptions;
  readonly #time: SchedulerTime;

  constructor(options: AgreedTimeOptions, time: SchedulerTime) {
    this.#options = options;
    this.#time = time;
    // The store schedules only checks of leases, which may end late.
    this.#keepsDeadlines = options.traits.clock === "agreed";
  }

  get hasDeadline(): boolean {
    return this.#keepsDeadlines && this.pending !== null && this.pending.size > 0;
  }

  get latestTime(): number {
    return this.#time.serviceTime;
  }

  get runsSteps(): boolean {
    return this.pending !== null && this.#options.traits.steps !== undefined;
  }

  /** When the next command of the common order runs. None runs while a command is unfinished. */
  get dueTime(): number {
    if (this.pending === null || this.#options.unfinished.isPending) return Number.POSITIVE_INFINITY;
    return this.pending.due;
  }

  get hasDue(): boolean {
    return this.dueTime <= this.#time.serviceTime;
  }

  /**
   * Whether the time and the requests that read it wait for due commands. Renewals must not wait while many
   * other leases expire.
   */
  get holdsTime(): boolean {
    return this.#time.leaseTime === undefined && this.hasDue;
  }

  /** Whether any queue has left the common order. */
  get isAnyBehind(): boolean {
    return this.pending !== null && this.pending.order.behind.size > 0;
  }

  /** Whether a queue of the caller's account is behind with a command that was due at this time. */
  isBehind(caller: Digest, time: number): boolean {
    if (this.pending === null || !this.isAnyBehind) return false;
    const { order } = this.pending;
    return [...order.behindOf(accountOf(caller))].some((queue) => order.dueIn(queue, time) !== undefined);
  }

  refusal(demand: ScheduleDemand): string | null {
    return this.pending === null ? NO_TIME : this.pending.refusal(demand);
  }

  add(scheduled: ScheduledCommand): void {
    const at = Math.min(Math.max(scheduled.at, this.#earliestFor(scheduled)), COUNTER_MAX);
    if (this.runningAt === null && this.pending?.size === 0) this.budgets?.onFirstCommand();
    this.lastNumber += 1;
    present(this.pending, "the schedule must exist").add({ ...scheduled, at }, this.lastNumber);
    this.#time.onChange();
  }

  /**
   * A time in the past is moved to just after the agreed time, so that a command that schedules itself cannot
   * block calls. But a command that runs late, as after an outage, may schedule a deadline that has passed too.
   * That successor stays due with at most half of the delay, so a chain of successors soon ends.
   */
  #earliestFor({ at }: ScheduledCommand): number {
    const now = this.#time.serviceTime;
    if (!this.#keepsDeadlines || this.runningAt === null || at >= now) return now + 1;
    return Math.floor((this.runningAt + now) / 2) + 1;
  }

  /** Called after the operations of a request that could use the agreed time. */
  onTimedRequest(now: number): void {
    if (this.budgets?.awaitsTime !== true) return;
    this.budgets.onTime(now);
    this.#time.onChange();
  }

  requestStep(identity: Digest): void {
    this.#options.unfinished.caller = identity;
    this.#time.onChange();
  }

  find(number: number): ScheduledCommand | undefined {
    return this.pending?.find(number);
  }

  remove(number: number): void {
    present(this.pending, "the schedule must exist").remove(number);
    this.#time.onChange();
  }

  /** Schedules a command that was just taken once more, under the same number. */
  postpone({ number, ...scheduled }: ReturnType<Schedule["take"]>, millis: number): void {
    const at = Math.min(this.#time.serviceTime + millis, COUNTER_MAX);
    present(this.pending, "the schedule must exist").add({ ...scheduled, at }, number);
  }

  /** Removes and returns a command that is about to run. */
  take(number: number): ReturnType<Schedule["take"]> {
    return present(this.pending, "the schedule must exist").remove(number);
  }

  /** Brings forward the commands of the clients from which a change takes something, if the service wants that. */
  onClientChange(change: ClientChange): void {
    const { earlyCommandOf } = this.#options.traits;
    if (earlyCommandOf === undefined) return;
    const count = this.pending?.bringForward(this.#time.serviceTime + 1, ({ caller, command }) => {
      const loss = change.lossOf(caller);
      return loss && earlyCommandOf(command, loss === "admission");
    });
    if (!count) return;
    this.#time.leaseTime?.allowLongestInterval();
    this.#time.onChange();
  }

  /** Gives later scheduled commands numbers above `last`, and so ids that no command had before a restore. */
  skipNumbers(last: number): void {
    this.lastNumber = Math.max(this.lastNumber, last);
    this.#time.onChange();
  }

  open(entries: Entries): void {
    const kindOf = this.#keepsDeadlines ? kindOfNamedCall : undefined;
    this.pending = new Schedule(entries, this.#options.traits.scheduledMax, kindOf);
    this.budgets = kindOf && new QueueBudgets(this.pending.order);
  }
}
