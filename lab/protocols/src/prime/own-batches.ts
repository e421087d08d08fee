import type { Port } from "@destiny/core/effects/port";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import type { Hash, Value } from "@destiny/core/wire/value";
import { PrimeBatch } from "./messages.ts";
import type { PreOrdering } from "./pre-ordering.ts";

/** Batch numbers that a coordinator skips after it has lost its log. Larger than any window. */
const SKIPPED = 65_536;

export interface OwnBatchesOptions extends Pick<OrdererContext, "self"> {
  readonly hash: Hash;
  /** The port of the instance that carries this replica's batches. */
  readonly port: Port;
  readonly preOrdering: PreOrdering;
  readonly window: number;
  /** Called for an abandoned batch, whose commands must be proposed again. */
  readonly dropped: (value: Value) => void;
}

/** The batches that this replica proposes, and their numbers (prime.md 3 and 8). */
export class OwnBatches {
  readonly #options: OwnBatchesOptions;
  /** The proposed batches that have not executed yet, by number. */
  readonly #submitted = new Map<SequenceNumber, PrimeBatch>();
  #next: SequenceNumber = 1;
  #start: SequenceNumber = 1;

  constructor(options: OwnBatchesOptions) {
    this.#options = options;
  }

  /** The last batch number used. */
  get last(): SequenceNumber {
    return this.#next - 1;
  }

  /** The first batch number that has not been abandoned. */
  get start(): SequenceNumber {
    return this.#start;
  }

  get isIdle(): boolean {
    return this.#submitted.size === 0;
  }

  get mayPropose(): boolean {
    const { self, preOrdering, window } = this.#options;
    return this.#next <= (preOrdering.streams[self]?.low ?? 0) + proposalWindowOf(window);
  }

  /** Logs a new batch, then broadcasts it: a restart must not reuse its number for another batch. */
  propose(value: Value, assignments: readonly AssignRequest[]): void {
    const { self, hash, port, preOrdering } = this.#options;
    const batch = PrimeBatch.of({ coordinator: self, number: this.#next, value, assignments }, hash);
    this.#next += 1;
    this.#submitted.set(batch.number, batch);
    port.persist(batch.number, batch);
    port.broadcast(batch);
    preOrdering.begin(batch);
  }

  /**
   * Records the execution of one of this replica's batches. A digest that differs from the submitted batch's
   * means that the number was used before the log was lost; the submitted commands are then proposed again.
   */
  onExecuted(number: SequenceNumber, digest: Digest): void {
    const submitted = this.#submitted.get(number);
    this.#submitted.delete(number);
    this.skip(number);
    if (submitted !== undefined && submitted.digest !== digest) this.#options.dropped(submitted.value);
  }

  /** Marks all numbers up to `number` as used. */
  skip(number: SequenceNumber): void {
    this.#next = Math.max(this.#next, number + 1);
  }

  /** Releases the submitted batches up to `last`, which a saved or transferred state covers. */
  onCovered(last: SequenceNumber): void {
    this.skip(last);
    this.#giveBack((number) => number <= last);
  }

  /** Restores the start number from the summary in the log. */
  recoverStart(start: SequenceNumber): void {
    this.#start = start;
    this.skip(start - 1);
  }

  /**
   * Abandons the batch numbers in use and skips ahead. The other replicas skip the abandoned numbers once the
   * agreement has decided a summary with the new start number.
   */
  restart(): void {
    this.#start = this.#next + SKIPPED;
    this.#next = this.#start;
    this.#options.preOrdering.touch();
    this.#giveBack(() => true);
  }

  #giveBack(isLost: (number: SequenceNumber) => boolean): void {
    for (const [number, { value }] of this.#submitted) {
      if (!isLost(number)) continue;
      this.#submitted.delete(number);
      this.#options.dropped(value);
    }
  }
}
