import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { joined, type Numbers, numberOf, zeros } from "./eligibility.ts";
import type { Matrix } from "./matrix.ts";
import type { BatchName } from "./messages.ts";
import type { PrimePart } from "./part.ts";

/** The batches that execute in one slot. */
export interface Due {
  readonly seq: SequenceNumber;
  /** Sorted by coordinator, then by batch number. */
  readonly batches: readonly BatchName[];
  /** The last eligible batch of each coordinator once this slot has executed. */
  readonly eligible: Numbers;
}

/** Turns decided matrices into a sequence of batches that is the same at every replica (prime.md 5). */
export class MatrixLog {
  /** Decided slots that wait for earlier ones, or for batches. */
  readonly #decided = new Map<SequenceNumber, Matrix>();
  #executed: PrimePart;
  #ordered: Numbers;
  /** Cached result of {@link next}. */
  #due: Due | null = null;

  constructor(n: number) {
    this.#executed = { seq: 0, eligible: zeros(n) };
    this.#ordered = this.#executed.eligible;
  }

  /** The last executed slot, and the last eligible batch of each coordinator at that slot. */
  get executed(): PrimePart {
    return this.#executed;
  }

  /** By coordinator: the last batch that a decided slot makes eligible. */
  get ordered(): Numbers {
    return this.#ordered;
  }

  /** Resumes after the given slot, from a saved or a transferred state. */
  restart(part: PrimePart): void {
    this.#executed = part;
    this.#ordered = joined(this.#ordered, part.eligible);
    this.#due = null;
    for (const seq of this.#decided.keys()) if (seq <= part.seq) this.#decided.delete(seq);
  }

  decided(seq: SequenceNumber, matrix: Matrix): void {
    if (seq <= this.#executed.seq) return;
    this.#decided.set(seq, matrix);
    this.#ordered = joined(this.#ordered, matrix.eligible);
  }

  /** The next slot to execute, with its batches; null if that slot is not decided yet. */
  next(): Due | null {
    if (this.#due !== null) return this.#due;
    const seq = this.#executed.seq + 1;
    const matrix = this.#decided.get(seq);
    if (matrix === undefined) return null;
    const before = this.#executed.eligible;
    const eligible = joined(before, matrix.eligible);
    const starts = new Map<ReplicaId, SequenceNumber>();
    for (const { signer, start } of matrix.rows) starts.set(signer, start);
    const batches: BatchName[] = [];
    for (const [coordinator, last] of eligible.entries()) {
      // Unexecuted batches below a coordinator's new start number are skipped for good.
      const first = Math.max(numberOf(before, coordinator) + 1, starts.get(coordinator) ?? 0);
      for (let number = first; number <= last; number += 1) batches.push({ coordinator, number });
    }
    this.#due = { seq, batches, eligible };
    return this.#due;
  }

  /** Records that the slot returned by {@link next} has executed. */
  finish({ seq, eligible }: Due): void {
    this.#executed = { seq, eligible };
    this.#decided.delete(seq);
    this.#due = null;
  }
}
