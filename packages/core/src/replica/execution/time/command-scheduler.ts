import { COUNTER_MAX, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { type Level, rulesOf } from "../../../kernel/rules.ts";
import type { FindTimeZone } from "../../../kernel/time-zones.ts";
import { kindOfNamedCall } from "../../../service/interface/call-kind.ts";
import { FAILURE_LIMITS } from "../../../service/interface/failures.ts";
import type { PendingCommands } from "../../../service/interface/pending-commands.ts";
import type { Service } from "../../../service/interface/service.ts";
import { versionOf, withVersion } from "../../../service/interface/version-tag.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { SERVICE_CALLER } from "../../../wire/clients/service-caller.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { errorOf, type FailedWork, nameOfCall } from "../../state/failures/failure.ts";
import { FailureTable, type FailureTableOptions } from "../../state/failures/failure-table.ts";
import type { ClientChange } from "../../state/members/client-change.ts";
import { QUOTA_LIMITS } from "../../state/quota/quota-limits.ts";
import { NO_TIME } from "../invocation/occasion.ts";
import type { ScheduleDemand, ScheduledCommand, ScheduleSink } from "../invocation/schedule-changes.ts";
import type { AgreedTimeOptions } from "./agreed-time-options.ts";
import type { LeaseTime } from "./lease-time.ts";
import { QueueBudgets } from "./queue-budgets.ts";
import { RecurringCommands } from "./recurring-commands.ts";
import { Schedule } from "./schedule.ts";

/** What the scheduler uses of `AgreedTime`. */
interface SchedulerTime {
  readonly serviceTime: number;
  readonly leaseTime: LeaseTime | undefined;
  onChange(): void;
}

interface SchedulerOptions extends FailureTableOptions, Pick<AgreedTimeOptions, "traits" | "unfinished"> {
  readonly parameters: Level;
}

type Taken = ReturnType<Schedule["take"]>;

/** A recurring command that has no room for a further failure tries the same run again after this time. */
const HELD_MILLIS = 60_000;

/**
 * Gives scheduled commands their numbers and times, and keeps them in the {@link Schedule}. The next run of each
 * recurring command and the repetitions of failures wait there too.
 */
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
  /** The names of the commands that were tried and must wait, by number. It is not replicated, and decides nothing. */
  readonly held: Map<number, string> = new Map();
  /** As in `PendingCommands`. The owner of the outgoing messages sets it. */
  awaited: () => Iterable<Uint8Array> = () => [];
  readonly failures: FailureTable;
  readonly recurring: RecurringCommands;
  /** Undefined for a service whose commands have no versions. */
  #version: string | undefined;
  readonly #keepsDeadlines: boolean;
  readonly #options: SchedulerOptions;
  readonly #time: SchedulerTime;

  constructor(options: SchedulerOptions, time: SchedulerTime) {
    this.#options = options;
    this.#time = time;
    // The store schedules only checks of leases, which may end late.
    this.#keepsDeadlines = options.traits.clock === "agreed";
    const remove = (number: number): void => {
      if (this.pending?.order.places.has(number)) this.remove(number);
    };
    this.failures = new FailureTable(options, {
      add: (number, { caller, user, command }) =>
        this.#add({ at: time.serviceTime, caller, user, command }, number),
      remove,
    });
    this.recurring = new RecurringCommands({
      add: (at, command) => {
        this.add({ at, caller: SERVICE_CALLER, command });
        return this.lastNumber;
      },
      isHeld: (number) => this.held.has(number),
      remove,
    });
  }

  /** Names the version of the service that is in force. Throws a `ConfigurationError` for an unknown time zone. */
  serve({ id, state, recurring = [] }: Service, findTimeZone: FindTimeZone | undefined): void {
    this.#version = state.view && id?.version;
    this.recurring.declare({ version: id?.version ?? "", commands: recurring, findTimeZone });
  }

  /** The commands that the next version must be able to run. That version declares its own recurring commands. */
  get forUpgrade(): PendingCommands {
    const isNoRun = (number: number): boolean => this.recurring.nameOf(number) === undefined;
    return {
      commands: () => this.pending?.commands(isNoRun) ?? [],
      failed: () => this.failures.commands(["scheduled"]),
      awaited: () => this.awaited(),
      rewrite: (change) => this.pending?.rewrite(change, isNoRun),
    };
  }

  /** The commands that wait or have failed, in any order. */
  *commands(): Iterable<Uint8Array> {
    yield* this.pending?.commands() ?? [];
    yield* this.failures.commands();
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
    return this.pending === null ? NO_TIME : this.pending.refusal(demand, this.failures.heldOf("scheduled"));
  }

  add(scheduled: ScheduledCommand): void {
    this.lastNumber += 1;
    this.#add(scheduled, this.lastNumber);
  }

  #add(scheduled: ScheduledCommand, number: number): void {
    const at = Math.min(Math.max(scheduled.at, this.#earliestFor(scheduled)), COUNTER_MAX);
    if (this.runningAt === null && this.pending?.size === 0) this.budgets?.onFirstCommand();
    present(this.pending, "the schedule must exist").add({ ...scheduled, at }, number);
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

  /** A command can cancel neither a recurring command's run nor a repetition. */
  find(number: number): ScheduledCommand | undefined {
    const isProtected = this.failures.has(number) || this.recurring.nameOf(number) !== undefined;
    return isProtected ? undefined : this.pending?.find(number);
  }

  remove(number: number): void {
    const { command } = present(this.pending, "the schedule must exist").remove(number);
    this.held.delete(number);
    this.#options.onDropped?.(command);
    this.#time.onChange();
  }

  /** Whether the command has been given room in the schedule, which it may pass on to a successor. */
  freesRoom(number: number): boolean {
    const kind = this.failures.find(number)?.kind ?? "scheduled";
    return kind === "scheduled" && this.recurring.nameOf(number) === undefined;
  }

  /** Keeps the failure of work that is no scheduled command. Must not be called while a command runs. Returns its number. */
  fail(work: FailedWork, error: string): number {
    this.lastNumber += 1;
    this.failures.add(this.lastNumber, work, error, this.#time.serviceTime);
    this.#time.onChange();
    return this.lastNumber;
  }

  /** Ends the run of a command that was taken. Returns whether the command has failed, and does not run again. */
  end(taken: Taken, outcome: Outcome): boolean {
    const { failures, recurring } = this;
    const { number } = taken;
    const now = this.#time.serviceTime;
    const series = recurring.nameOf(number);
    const error = errorOf(outcome);
    const retryMillis = this.#retryMillisOf(outcome, error === null ? undefined : series);
    if (retryMillis !== undefined) {
      this.#postpone(taken, retryMillis);
      this.held.set(number, nameOfCall(taken.command));
      return false;
    }
    this.held.delete(number);
    if (failures.has(number)) {
      failures.endRepetition(number, error, now);
      if (error === null) recurring.onRepeated(number);
    } else if (error !== null && failures.isOpen)
      failures.add(number, this.#workOf(taken, series), error, now);
    if (series !== undefined) recurring.advance(series, error !== null, now);
    return !outcome.ok;
  }

  /** After how long the command runs again. `failedSeries` is the name of a recurring command that has failed. */
  #retryMillisOf(outcome: Outcome, failedSeries: string | undefined): number | undefined {
    if (outcome.ok) return undefined;
    if (outcome.code === OutcomeCode.QuotaExceeded) return QUOTA_LIMITS.retryMillis;
    const isFull =
      failedSeries !== undefined &&
      this.failures.countOfName("recurring", failedSeries) >= FAILURE_LIMITS.ofSeriesMax;
    return this.#options.traits.retryMillisOf(outcome) ?? (isFull ? HELD_MILLIS : undefined);
  }

  /** A later version converts the argument of a scheduled command. That of a recurring one is the same in all versions. */
  #workOf({ at, caller, user, command }: Taken, series: string | undefined): FailedWork {
    if (series !== undefined)
      return { kind: "recurring", name: series, caller, at: this.recurring.timeOf(series), command };
    const tagged = versionOf(command) === undefined ? withVersion(command, this.#version) : command;
    return { kind: "scheduled", name: nameOfCall(command), caller, user, at, command: tagged };
  }

  /** Schedules a command that was just taken once more, under the same number. */
  #postpone({ number, ...scheduled }: Taken, millis: number): void {
    const at = Math.min(this.#time.serviceTime + millis, COUNTER_MAX);
    present(this.pending, "the schedule must exist").add({ ...scheduled, at }, number);
  }

  /** Removes and returns a command that is about to run. */
  take(number: number): Taken {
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
    this.held.clear();
    const kindOf = this.#keepsDeadlines ? kindOfNamedCall : undefined;
    this.pending = new Schedule(entries, this.#options.traits.scheduledMax, kindOf);
    this.budgets = kindOf && new QueueBudgets(this.pending.order);
    if (!(this.#keepsDeadlines && rulesOf(this.#options.parameters).keptFailures)) return;
    this.failures.open(entries);
    this.recurring.open(entries);
  }
}
