import type { Outbox } from "../../../effects/port.ts";
import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import type { Orderer } from "../../../ordering/orderer.ts";
import type { QueryBundle } from "../../../wire/clients/unanimous-reads.ts";
import { END_OF_SLOT, isBefore, type OrderPosition, START } from "../../base/order-position.ts";
import type { Checkpointer } from "../../checkpoints/checkpointer.ts";
import type { DownloadRefusal } from "../../execution/attachment-runner.ts";
import type { ExecutionState } from "../../execution/execution-state.ts";
import { OperationRunner, type OperationRunnerOptions } from "../../execution/operation-runner.ts";

export interface ServedContext
  extends Pick<
    OperationRunnerOptions,
    "service" | "hash" | "parameters" | "clientPolicy" | "explainsFailures" | "onCall"
  > {
  readonly outbox: Outbox;
  /** Milliseconds since 1970 on this machine. */
  readonly clock?: (() => number) | undefined;
}

/** The parts of a replica that know how far its state has come. */
export interface Progress {
  readonly orderer: Pick<Orderer, "executed">;
  readonly checkpointer: Pick<Checkpointer, "transfer">;
  readonly status: { readonly isConfirmed: boolean };
}

/** The replica's state as all reads of the present see it: where it stands, who may read it, and when. */
export class ServedState {
  /** Runs queries outside the order. */
  readonly runner: OperationRunner;
  readonly #context: ServedContext;
  readonly #state: ExecutionState;
  readonly #progress: Progress;
  #lastEntry: OrderPosition = START;

  constructor(context: ServedContext, state: ExecutionState, progress: Progress) {
    const { service, hash, parameters = {}, clientPolicy = {}, explainsFailures, onCall } = context;
    const { events, quota, users, attachments, messages } = state;
    this.#context = context;
    this.#state = state;
    this.#progress = progress;
    this.runner = new OperationRunner({
      service,
      hash,
      parameters,
      clientPolicy,
      explainsFailures,
      onCall,
      events,
      quota,
      users,
      attachments,
      messages,
      failures: state.time.commands.failures,
    });
  }

  /** The last entry that this run of the replica has executed. */
  get lastEntry(): OrderPosition {
    return this.#lastEntry;
  }

  /** The last slot that has executed, counted from the genesis. */
  get finishedSlot(): SequenceNumber {
    return this.#state.epoch.slotsBefore + this.#progress.orderer.executed;
  }

  /** The position that an answer names. */
  get position(): OrderPosition {
    const finished = this.finishedSlot;
    return this.#lastEntry.seq < finished ? { seq: finished, entry: END_OF_SLOT } : this.#lastEntry;
  }

  /** The last position that the state includes. A state transfer may have completed the slot of the last entry. */
  get latestPosition(): OrderPosition {
    const finished = this.finishedSlot;
    return this.#lastEntry.seq <= finished ? { seq: finished, entry: END_OF_SLOT } : this.#lastEntry;
  }

  /**
   * Whether a quorum confirms that the state is up to date. Feeds and readiness follow this rule, because a replica
   * that is cut off cannot tell otherwise that it misses writes.
   */
  get isCurrent(): boolean {
    return this.hasReached(START) && this.#progress.status.isConfirmed;
  }

  /** Whether the state lacks a scheduled command that a read must see. Only the order can run that command. */
  get isOverdue(): boolean {
    const { clock } = this.#context;
    const { commands, toleranceMillis } = this.#state.time;
    if (commands.isAnyBehind) return true;
    return commands.hasDeadline && clock !== undefined && clock() >= commands.dueTime + toleranceMillis;
  }

  /**
   * Whether a query for this position is answered at once. No query is while the state is known to be out of
   * date: during a state transfer, and after the end of the epoch.
   */
  hasReached(position: OrderPosition): boolean {
    if (this.#state.epoch.hasEnded || this.#progress.checkpointer.transfer !== null) return false;
    return position.seq <= this.finishedSlot || !isBefore(this.#lastEntry, position);
  }

  /** Whether queries of this key may run outside the order. All other queries must be ordered. */
  admits(key: Digest): boolean {
    const { users, executor } = this.#state;
    const refusal = users.refusalOfKey(key);
    return refusal === undefined ? executor.maySubmit(key) : refusal === null;
  }

  /** Whether the present state is of the bundle's epoch, and admits the key as the caller that it expects. */
  serves(caller: Digest, { epoch, expected }: QueryBundle): boolean {
    const state = this.#state;
    return (
      epoch === state.epoch.number &&
      this.hasReached(START) &&
      this.admits(caller) &&
      state.users.actsAs(caller, expected)
    );
  }

  /**
   * Asks the service whether a key may download. A download has no slot, so its time is this replica's clock.
   * Undefined while the state is known to be out of date.
   */
  refusalOfDownload(key: Digest, id: Digest): DownloadRefusal | null | undefined {
    const { attachments, work } = this.runner;
    if (attachments === undefined || !this.hasReached(START)) return undefined;
    if (!this.admits(key)) return "forbidden";
    const { caller = key, user } = this.#state.users.keys.get(key) ?? {};
    const time = Math.max(this.#state.time.now, Math.floor(this.#context.clock?.() ?? 0));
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
    this.#context.outbox.push({ type: "answer", deliver });
  }

  /** Called after each executed entry. */
  onExecuted({ seq, entry }: OrderPosition): void {
    this.#lastEntry = { seq, entry };
  }
}
