import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import type { Value } from "@destiny/core/wire/value";
import { encodePart } from "./single-part.ts";

export interface LogExecutionOptions extends Pick<OrdererContext, "self" | "superior" | "observer"> {
  readonly instance: InstanceId;
  readonly checkpointPeriod: number;
  /**
   * The proposer of the value in this slot. `submitted` is this replica's own proposal for the slot, if any.
   */
  readonly coordinatorOf: (seq: SequenceNumber, value: Value, submitted: Value | undefined) => ReplicaId;
  readonly onExecuted: (seq: SequenceNumber, value: Value) => void;
}

/**
 * Executes the slots of one log in order, and reports this replica's proposals that lost their slot as
 * dropped.
 */
export class LogExecution {
  readonly #options: LogExecutionOptions;
  /** Decided slots that wait for earlier ones. */
  readonly #decided = new Map<SequenceNumber, Value>();
  /** This replica's proposals that have not executed. A view change may drop them. */
  readonly #submitted = new Map<SequenceNumber, Value>();
  #executed: SequenceNumber = 0;
  #checkpoint: SequenceNumber = 0;

  constructor(options: LogExecutionOptions) {
    this.#options = options;
  }

  get executed(): SequenceNumber {
    return this.#executed;
  }

  /** Whether all proposals of this replica have executed or were dropped. */
  get isIdle(): boolean {
    return this.#submitted.size === 0;
  }

  /** Resumes execution after slot `seq`, from a state that was saved on this replica's disk. */
  restart(seq: SequenceNumber): void {
    this.#executed = seq;
    this.#checkpoint = seq;
  }

  /**
   * Resumes execution after slot `seq`, from a state fetched from peers. This replica's proposals up to that
   * slot are reported as dropped, because it is unknown whether they executed.
   */
  jump(seq: SequenceNumber): void {
    invariant(seq > this.#executed, "a transferred state must be newer than this one");
    this.restart(seq);
    for (const decided of this.#decided.keys()) if (decided <= seq) this.#decided.delete(decided);
    this.drop((submitted) => submitted <= seq);
  }

  submitted(seq: SequenceNumber, value: Value): void {
    this.#submitted.set(seq, value);
  }

  decided(seq: SequenceNumber, value: Value): void {
    this.#options.observer?.onStage("ordered", this.#options.instance, seq);
    this.#decided.set(seq, value);
  }

  /** Reports this replica's proposals in the slots that `isLost` selects as dropped. */
  drop(isLost: (seq: SequenceNumber) => boolean): void {
    for (const [seq, value] of this.#submitted) {
      if (!isLost(seq)) continue;
      this.#submitted.delete(seq);
      this.#options.superior.dropped(value);
    }
  }

  /** Executes decided slots until the first gap. */
  proceed(): void {
    for (;;) {
      const value = this.#decided.get(this.#executed + 1);
      if (value === undefined || this.#options.superior.awaitsCheckpoint?.()) return;
      this.#execute(this.#executed + 1, value);
    }
  }

  #execute(seq: SequenceNumber, value: Value): void {
    const { self, instance, superior, observer, checkpointPeriod, coordinatorOf, onExecuted } = this.#options;
    const submitted = this.#submitted.get(seq);
    this.#submitted.delete(seq);
    this.#decided.delete(seq);
    const coordinator = coordinatorOf(seq, value, submitted);
    const delivery = { seq, entry: 0, coordinator, value };
    superior.execute(delivery);
    observer?.onExecuted(instance, seq, delivery);
    this.#executed = seq;
    onExecuted(seq, value);
    const isOurs = coordinator === self && submitted?.digest === value.digest;
    if (submitted !== undefined && !isOurs) superior.dropped(submitted);
    if (seq - this.#checkpoint < checkpointPeriod && !superior.isCheckpointDue()) return;
    this.#checkpoint = seq;
    superior.checkpoint(seq, encodePart(seq));
  }
}
