import { Port } from "@destiny/core/effects/port";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { Epoch } from "./epoch.ts";
import type { DispelBatch } from "./messages.ts";

/** Maximum number of epochs that are open at once. */
const OPEN_MAX = 32;
/** Limit on the batches in all open epochs. Every replica votes three times on each, even an empty one. */
const OPEN_BATCHES_MAX = 1_024;

/**
 * Pipeline depth: the number of epochs beyond the last executed one in which a replica may propose
 * (dispel.md 7).
 */
export function pipelineOf(n: number): number {
  return Math.min(OPEN_MAX, Math.max(2, Math.floor(OPEN_BATCHES_MAX / n)));
}

/** The epochs in memory: the open ones, and finished ones that peers may still need. */
export class Epochs implements Iterable<Epoch> {
  readonly #context: OrdererContext;
  readonly #epochs = new Map<SequenceNumber, Epoch>();
  /** The last executed epoch. */
  executed: SequenceNumber = 0;
  /** The outcomes of all epochs up to this one are known. */
  decided: SequenceNumber = 0;
  /**
   * The outcomes up to this epoch are durable before any further message leaves. Votes claim no more than
   * these, because peers stop voting on the strength of such claims (dispel.md 5.2).
   */
  durable: SequenceNumber = 0;

  /**
   * One port per proposer. Each proposer's batches are sent and logged in a separate instance, because the
   * log holds only one record per instance, kind and epoch.
   */
  readonly batchPorts: readonly Port[];

  constructor(context: OrdererContext) {
    this.#context = context;
    const { faults, outbox } = context;
    this.batchPorts = Array.from({ length: faults.n }, (_, proposer) => new Port(outbox, 1 + proposer));
  }

  [Symbol.iterator](): Iterator<Epoch> {
    return this.#epochs.values();
  }

  get haveUnsentVotes(): boolean {
    for (const epoch of this) if (epoch.hasUnsentVotes) return true;
    return false;
  }

  find(seq: SequenceNumber): Epoch | undefined {
    return this.#epochs.get(seq);
  }

  /** Returns the epoch, creating it if needed; undefined if it does not exist and is outside the window. */
  at(seq: SequenceNumber): Epoch | undefined {
    const isOpen = seq > this.executed && seq <= this.executed + 2 * OPEN_MAX;
    return this.#epochs.get(seq) ?? (isOpen ? this.begin(seq) : undefined);
  }

  begin(seq: SequenceNumber): Epoch {
    const persist = (batch: DispelBatch): void => this.batchPorts[batch.proposer]?.persist(seq, batch);
    const { self, faults, hash, silent } = this.#context;
    const epoch = new Epoch({ seq, self, faults, hash, silent, persist });
    this.#epochs.set(seq, epoch);
    return epoch;
  }

  /** Deletes all epochs up to and including `last`. */
  forget(last: SequenceNumber): void {
    for (const seq of this.#epochs.keys()) if (seq <= last) this.#epochs.delete(seq);
  }
}
