import type { Jobs } from "../../effects/jobs.ts";
import type { Outbox, Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import { reliesOnRealm } from "../../parameters.ts";
import type { Callers } from "../../wire/clients/accounts.ts";
import type { KeyAgreement } from "../../wire/clients/push-messages.ts";
import type { Outcome } from "../../wire/clients/reply.ts";
import { VOUCHING_MEMBERS_MAX } from "../../wire/clients/unanimous-reads.ts";
import { END_OF_SLOT, isBefore, type OrderPosition, START } from "../base/order-position.ts";
import type { ReadCounts } from "../base/read-plan.ts";
import type { RunObserver } from "../base/request-observer.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { DownloadRefusal } from "../execution/attachment-runner.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { OperationRunner, type OperationRunnerOptions } from "../execution/operation-runner.ts";
import type { Schedule } from "../execution/time/schedule.ts";
import type { FailureTable } from "../state/failures/failure-table.ts";
import { LiveFeeds } from "./live/live-feeds.ts";
import { SharedResults } from "./live/shared-results.ts";
import type { WatcherCount } from "./live/watcher-counts.ts";
import { BundleRunner } from "./unanimous/bundle-runner.ts";
import type { PollSource } from "./unanimous/polls.ts";
import { UnanimousReads } from "./unanimous/unanimous-reads.ts";

/** The outcome of a query, and the position of the state that the query has seen. */
export interface StateAnswer extends OrderPosition {
  readonly outcome: Outcome;
}

/** A query that a replica answers from its own state. */
export interface StateQuery {
  readonly caller: Digest;
  /** A query, encoded by `encodeOperation`. */
  readonly operation: Uint8Array;
  /** The query waits until the replica has executed this position. */
  readonly after: OrderPosition;
  /** A local read needs no quorum, so a cache in the service does not make it ordered. */
  readonly isLocal?: boolean;
  readonly observer?: RunObserver | undefined;
  /** Gets null if the query needs what only a slot gives: the agreed time, an id or random numbers. */
  reply(answer: StateAnswer | null): void;
}

/** The queries of one running replica. A driver makes `open` and `cancel` events. */
export interface QuerySource extends Pick<StateQueries, "admits" | "hasReached" | "open" | "cancel"> {
  readonly polls?: PollSource | undefined;
}

/** What an operator sees of the state beside the service's data. */
export interface ExecutedParts {
  /** The last slot that has executed. */
  readonly slot: number;
  readonly events: Pick<ExecutionState["events"], "count" | "expired" | "read">;
  readonly schedule: Pick<Schedule, "size" | "following" | "commands"> | null;
  readonly failures?: Pick<FailureTable, "size" | "page" | "commands">;
  readonly attachments: ExecutionState["attachments"];
  readonly watched?: readonly WatcherCount[];
}

export interface StateQueriesOptions extends Callers, Omit<OperationRunnerOptions, "events" | "schedule"> {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly jobs: Jobs;
  readonly outbox: Outbox;
  readonly port: Port;
  /** Milliseconds since 1970 on this machine. */
  readonly clock?: (() => number) | undefined;
  readonly readCounts?: ReadCounts | undefined;
  readonly runId?: number | undefined;
  readonly keyAgreement?: KeyAgreement | undefined;
  readonly state: Pick<
    ExecutionState,
    "executor" | "epoch" | "events" | "time" | "quota" | "users" | "turns" | "attachments" | "messages"
  >;
  readonly orderer: Pick<Orderer, "executed">;
  readonly checkpointer: Pick<Checkpointer, "transfer">;
  readonly status: { readonly isConfirmed: boolean };
}

/**
 * Answers queries from the replica's state, without a slot, a signature or a kept reply
 * (docs/design.md#reads). The caller limits the number of waiting queries.
 */
export class StateQueries {
  /** Undefined if every read of the present needs a slot. */
  readonly unanimous: UnanimousReads | undefined;
  readonly live: LiveFeeds;
  readonly results: SharedResults;
  readonly #options: StateQueriesOptions;
  readonly #runner: OperationRunner;
  readonly #waiting = new Set<StateQuery>();
  /** No waiting query needs an earlier position; null if no query waits. */
  #earliest: OrderPosition | null = null;
  #lastEntry: OrderPosition = START;

  constructor(options: StateQueriesOptions) {
    const { state } = options;
    this.#options = options;
    this.#runner = new OperationRunner({
      ...options,
      events: state.events,
      quota: state.quota,
      users: state.users,
      attachments: state.attachments,
      messages: state.messages,
      failures: state.time.commands.failures,
    });
    this.results = new SharedResults({ ...options, runner: this.#runner });
    this.unanimous = this.#createUnanimous();
    this.live = new LiveFeeds({
      ...options,
      results: this.results,
      keyAgreement: this.#mayVouch ? options.keyAgreement : undefined,
      readerOf: (key) => (this.admits(key) ? this.#runner.callerOf(key) : null),
      actsAs: (key, expected) => state.users.actsAs(key, expected),
      isServing: () => this.isCurrent,
      position: () => this.#latestPosition,
      slots: () => ({ first: this.#lastEntry.seq, last: this.#finishedSlot }),
    });
    state.users.listeners.add((key, isOnlyRenewed) => {
      if (!isOnlyRenewed) this.live.onKeyChanged(key);
    });
  }

  /** Whether a query's outcome outside the order is as good as an ordered one. */
  get #mayVouch(): boolean {
    const { parameters = {}, service } = this.#options;
    return reliesOnRealm(parameters) && service.readsWithSlot?.verified !== true;
  }

  #createUnanimous(): UnanimousReads | undefined {
    const { state, faults, hash, runId } = this.#options;
    if (runId === undefined) return undefined;
    const vouches = this.#mayVouch && faults.n <= VOUCHING_MEMBERS_MAX;
    const { work, traits } = this.#runner;
    const runner = { work, traits, runBorrowed: this.results.read.bind(this.results) };
    return new UnanimousReads(
      {
        ...this.#options,
        runId,
        lastEntry: () => (state.epoch.hasEnded ? null : this.#lastEntry),
        hasReached: (position) => this.hasReached(position),
        serves: (caller, { epoch, expected }) =>
          epoch === state.epoch.number &&
          this.hasReached(START) &&
          this.admits(caller) &&
          state.users.actsAs(caller, expected),
        hasLongDebt: (payer) => state.turns.hasLongDebt(payer),
      },
      vouches ? new BundleRunner(runner, state.events, hash, () => this.#isOverdue) : undefined,
    );
  }

  /** Whether queries of this caller may be opened. All other queries must be ordered. */
  admits(caller: Digest): boolean {
    const { users, executor } = this.#options.state;
    const refusal = users.refusalOfKey(caller);
    return refusal === undefined ? executor.maySubmit(caller) : refusal === null;
  }

  /**
   * Whether a query for this position is answered at once. No query is while the state is known to be out of
   * date: during a state transfer, and after the end of the epoch.
   */
  hasReached(position: OrderPosition): boolean {
    const { state, checkpointer } = this.#options;
    if (state.epoch.hasEnded || checkpointer.transfer !== null) return false;
    return position.seq <= this.#finishedSlot || !isBefore(this.#lastEntry, position);
  }

  /**
   * Whether a quorum confirms that the state is up to date. Feeds and readiness follow this rule, because a replica
   * that is cut off cannot tell otherwise that it misses writes.
   */
  get isCurrent(): boolean {
    return this.hasReached(START) && this.#options.status.isConfirmed;
  }

  /** The last position that the state includes. Null while the state is known to be out of date. */
  get servedPosition(): OrderPosition | null {
    return this.hasReached(START) ? this.#latestPosition : null;
  }

  /**
   * Asks the service whether a key may download. A download has no slot, so its time is this replica's clock.
   * Undefined while the state is known to be out of date.
   */
  refusalOfDownload(key: Digest, id: Digest): DownloadRefusal | null | undefined {
    const { state, clock } = this.#options;
    const { attachments, work } = this.#runner;
    if (attachments === undefined || !this.hasReached(START)) return undefined;
    if (!this.admits(key)) return "forbidden";
    const { caller = key, user } = state.users.keys.get(key) ?? {};
    const time = Math.max(state.time.now, Math.floor(clock?.() ?? 0));
    work.units = 0;
    return attachments.refusalOfDownload(id, {
      caller,
      user,
      time,
      origin: null,
      isScheduled: false,
      seq: 0,
      entry: 0,
    });
  }

  /** The state may rest on an own vote that is not durable yet, so what follows from it waits like a reply. */
  whenDurable(deliver: () => void): void {
    this.#options.outbox.push({ type: "answer", deliver });
  }

  /** Null while the state is known to be out of date. */
  get executedParts(): ExecutedParts | null {
    if (!this.hasReached(START)) return null;
    const { events, time, attachments } = this.#options.state;
    const { pending: schedule, failures } = time.commands;
    return { slot: this.#finishedSlot, events, schedule, failures, attachments, watched: this.live.counts };
  }

  open(query: StateQuery): void {
    if (this.hasReached(query.after)) return this.#answer(query);
    this.#waiting.add(query);
    if (this.#earliest === null || isBefore(query.after, this.#earliest)) this.#earliest = query.after;
  }

  cancel(query: StateQuery): void {
    this.#waiting.delete(query);
  }

  /** Called before each entry. Several slots can execute in one event, and live queries run at the end of each. */
  beforeEntry({ seq }: OrderPosition): void {
    if (seq > this.#lastEntry.seq) this.live.proceed();
  }

  /** Called after each executed entry. */
  onExecuted({ seq, entry }: OrderPosition): void {
    this.#lastEntry = { seq, entry };
    this.results.onExecuted();
  }

  /** Answers the queries whose positions are reached. Must be called between entries. */
  proceed(): void {
    this.live.proceed();
    if (this.#earliest === null || !this.hasReached(this.#earliest)) return;
    const queries = [...this.#waiting];
    this.#waiting.clear();
    this.#earliest = null;
    for (const query of queries) this.open(query);
  }

  /** Whether the state lacks a scheduled command that a read must see. Only the order can run that command. */
  get #isOverdue(): boolean {
    const { clock, state } = this.#options;
    const { commands, toleranceMillis } = state.time;
    if (commands.isAnyBehind) return true;
    return commands.hasDeadline && clock !== undefined && clock() >= commands.dueTime + toleranceMillis;
  }

  get #finishedSlot(): number {
    return this.#options.state.epoch.slotsBefore + this.#options.orderer.executed;
  }

  get #position(): OrderPosition {
    const finished = this.#finishedSlot;
    return this.#lastEntry.seq < finished ? { seq: finished, entry: END_OF_SLOT } : this.#lastEntry;
  }

  /** A state transfer may have completed the slot of the last entry. */
  get #latestPosition(): OrderPosition {
    const finished = this.#finishedSlot;
    return this.#lastEntry.seq <= finished ? { seq: finished, entry: END_OF_SLOT } : this.#lastEntry;
  }

  #run({ operation, caller, isLocal }: StateQuery): Outcome | null {
    if (isLocal === true) return this.#runner.runBorrowed(operation, caller, true);
    return this.#isOverdue ? null : this.results.read(operation, caller);
  }

  #answer(query: StateQuery): void {
    const { seq, entry } = this.#position;
    query.observer?.onRunning(query.caller, 1);
    const borrowed = this.#run(query);
    query.observer?.onStopped();
    // The result is copied, because a service may use its buffer again before the answer has left.
    const outcome =
      borrowed?.ok === true ? { ok: true as const, result: new Uint8Array(borrowed.result) } : borrowed;
    // The state may rest on an own vote that is not durable yet, so the answer waits like a reply.
    this.#options.outbox.push({
      type: "answer",
      deliver: () => query.reply(outcome && { outcome, seq, entry }),
    });
  }
}
