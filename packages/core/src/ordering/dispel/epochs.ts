import { Port } from "../../effects/port.ts";
import type { SequenceNumber } from "../../kernel/ids.ts";
import type { OrdererContext } from "../orderer.ts";
import { Epoch } from "./epoch.ts";
import type { DispelBatch } from "./messages.ts";

/** Epochs that may be open at once. */
const OPEN_MAX = 32;
/** Batches in all open epochs together. Every replica votes three times on each, on the empty ones too. */
const OPEN_BATCHES_MAX = 1_024;

/** In how many epochs beyond the executed ones a replica proposes (dispel.md 7). */
export function pipelineOf(n: number): number {
  return Math.min(OPEN_MAX, Math.max(2, Math.floor(OPEN_BATCHES_MAX / n)));
}

/** The epochs that are kept: open ones, and those that peers may still need. */
export class Epochs implements Iterable<Epoch> {
  readonly #context: OrdererContext;
  readonly #epochs = new Map<SequenceNumber, Epoch>();
  /** Executed up to this one. */
  executed: SequenceNumber = 0;
  /** What every epoch up to this one consists of is known. */
  decided: SequenceNumber = 0;

  /** By proposer: its batches travel, and are logged, in an instance of its own, for the log holds one record of a kind for each epoch. */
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

  /** The epoch, begun if need be; undefined if it lies outside of the window. */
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

  /** Forgets epochs up to this one. */
  forget(last: SequenceNumber): void {
    for (const seq of this.#epochs.keys()) if (seq <= last) this.#epochs.delete(seq);
  }
}
