import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { type Numbers, numberOf } from "./eligibility.ts";
import type { Matrix } from "./matrix.ts";
import { type Due, MatrixLog } from "./matrix-log.ts";
import type { PrimeBatch } from "./messages.ts";
import { encodePart, type PrimePart } from "./part.ts";
import type { PreOrdering } from "./pre-ordering.ts";

export interface ExecutionOptions
  extends Pick<OrdererContext, "faults" | "parameters" | "superior" | "observer"> {
  readonly preOrdering: PreOrdering;
  readonly onExecuted: (batch: PrimeBatch) => void;
}

/** Executes eligible batches once this replica holds them, and takes checkpoints (prime.md 5 and 8). */
export class Execution {
  readonly #options: ExecutionOptions;
  readonly #log: MatrixLog;
  /** The execution position of the last checkpoint. */
  #checkpoint: PrimePart;

  constructor(options: ExecutionOptions) {
    this.#options = options;
    this.#log = new MatrixLog(options.faults.n);
    this.#checkpoint = this.#log.executed;
  }

  get executed(): SequenceNumber {
    return this.#log.executed.seq;
  }

  /** By coordinator: the last batch that a decided slot makes eligible. */
  get ordered(): Numbers {
    return this.#log.ordered;
  }

  /** Resumes from a checkpoint. */
  restart(part: PrimePart): void {
    this.#log.restart(part);
    this.#checkpoint = part;
  }

  decided(seq: SequenceNumber, matrix: Matrix): void {
    this.#log.decided(seq, matrix);
  }

  /** Executes slots in order, until a slot is undecided or one of its batches is missing. */
  proceed(): void {
    for (;;) {
      const due = this.#log.next();
      const batches = due === null ? null : this.#batchesOf(due);
      if (due === null || batches === null || this.#options.superior.awaitsCheckpoint?.()) return;
      for (const [entry, batch] of batches.entries()) this.#execute(due.seq, entry, batch);
      this.#log.finish(due);
      this.#options.preOrdering.pass(due.eligible);
      this.#takeCheckpoint();
    }
  }

  /** The batches that a slot executes; null if any of them is missing. */
  #batchesOf(due: Due): readonly PrimeBatch[] | null {
    const { streams } = this.#options.preOrdering;
    const batches: PrimeBatch[] = [];
    for (const { coordinator, number } of due.batches) {
      const batch = streams[coordinator]?.find(number)?.batch ?? null;
      if (batch === null) return null;
      batches.push(batch);
    }
    return batches;
  }

  #execute(seq: SequenceNumber, entry: number, batch: PrimeBatch): void {
    const { superior, observer, onExecuted } = this.#options;
    const { coordinator, number, value, assignments } = batch;
    const delivery = { seq, entry, coordinator, value };
    if (value.bytes.length > 0) superior.execute(delivery);
    observer?.onExecuted(coordinator, number, delivery);
    for (const request of assignments) superior.assign(request);
    onExecuted(batch);
  }

  /**
   * Takes a checkpoint after `checkpointPeriod` slots, or once a coordinator has used a quarter of its window
   * since the last one. That coordinator then has half of its window left while the checkpoint becomes
   * stable.
   */
  #takeCheckpoint(): void {
    const { executed } = this.#log;
    const { checkpointPeriod, disseminationWindow } = this.#options.parameters;
    const isUsed = executed.eligible.some(
      (number, of) => number - numberOf(this.#checkpoint.eligible, of) >= disseminationWindow / 4,
    );
    const isDue = isUsed || this.#options.superior.isCheckpointDue();
    if (executed.seq - this.#checkpoint.seq < checkpointPeriod && !isDue) return;
    this.#checkpoint = executed;
    this.#options.superior.checkpoint(executed.seq, encodePart(executed));
  }
}
