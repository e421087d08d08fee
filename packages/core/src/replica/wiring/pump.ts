import type { Port } from "../../effects/port.ts";
import type { Micros, SequenceNumber } from "../../kernel/ids.ts";
import type { Transit } from "../../kernel/transit.ts";
import type { Batches, Orderer } from "../../ordering/orderer.ts";
import type { HistoryObserver } from "../base/history-observer.ts";
import { HELP_TIMER } from "../base/root-timers.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { ClockReader } from "../clock/clock-reader.ts";
import type { Epochs } from "../epochs/epochs.ts";
import type { ReadRouter } from "../reads/read-router.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";

/** The parts of a replica that have work to do after an event. */
export interface PumpOptions {
  readonly port: Port;
  /** The time after which the shares of missing proofs are sent again. */
  readonly helpDelay: Micros;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  readonly orderer: Orderer;
  readonly batches: Batches;
  readonly checkpointer: Checkpointer;
  readonly proofs: ExecutionProofs;
  readonly clock: ClockReader;
  readonly epochs: Epochs;
  readonly reads: ReadRouter;
  readonly history: HistoryObserver | undefined;
}

/**
 * Does the work that an event has made possible, outside any call of an instance: settles checkpoints,
 * proposes batches, passes the executed state to the parts that wait for it, and sets the timer for missing
 * proofs.
 */
export class Pump {
  readonly #parts: PumpOptions;
  /** Whether an entry has executed since the last {@link run}. */
  #hasExecuted = false;
  /**
   * The last executed slot at the end of the last {@link run}. A slot without entries changes only this
   * number.
   */
  #finishedSlot: SequenceNumber = 0;
  #isHelpTimerSet = false;

  constructor(parts: PumpOptions) {
    this.#parts = parts;
  }

  onExecuted(): void {
    this.#hasExecuted = true;
  }

  /**
   * Runs after an event that concerns only the orderer or the waiting requests. Most such events execute
   * nothing.
   */
  afterOrdering(): void {
    const { orderer, batches, checkpointer } = this.#parts;
    if (this.#hasExecuted || checkpointer.isBusy || orderer.executed !== this.#finishedSlot)
      return this.run();
    orderer.propose(batches);
    // A cluster of one replica can execute a batch as soon as the batch is proposed.
    if (this.#hasExecuted) this.run();
  }

  /** Runs after an event that may concern any part. */
  run(): void {
    const { orderer, batches, checkpointer, proofs, clock, epochs, reads, history } = this.#parts;
    this.#hasExecuted = false;
    checkpointer.settle();
    orderer.propose(batches);
    clock.poll();
    epochs.poll();
    this.#finishedSlot = orderer.executed;
    history?.onFinished(this.#finishedSlot);
    reads.proceed();
    if (this.#isHelpTimerSet || !(proofs.waiting || checkpointer.waiting)) return;
    this.#isHelpTimerSet = true;
    const { port, helpDelay, transit } = this.#parts;
    port.setTimer(HELP_TIMER, Math.max(helpDelay, transit?.retryDelay ?? 0));
  }

  /** Called when `HELP_TIMER` expires. Sends the shares of missing proofs again. */
  help(): void {
    this.#isHelpTimerSet = false;
    this.#parts.proofs.tick();
    this.#parts.epochs.help();
    this.#parts.checkpointer.help();
  }
}
