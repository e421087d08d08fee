import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Batches, Orderer } from "../../ordering/orderer.ts";
import type { PartContext } from "../base/part-context.ts";
import { HELP_TIMER } from "../base/root-timers.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { ClockReader } from "../clock/clock-reader.ts";
import type { Epochs } from "../epochs/epochs.ts";
import type { ReadRouter } from "../reads/read-router.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";

/** The parts of a replica that have work to do after an event. */
interface PumpParts {
  readonly orderer: Orderer;
  readonly batches: Batches;
  readonly checkpointer: Checkpointer;
  readonly proofs: ExecutionProofs;
  readonly clock: ClockReader;
  readonly epochs: Epochs;
  readonly reads: ReadRouter;
}

/**
 * Does the work that an event has made possible, outside any call of an instance: continues checkpoints,
 * proposes batches, passes the executed state to the parts that wait for it, and sets the timer for missing
 * proofs.
 */
export class Pump {
  readonly #context: PartContext;
  readonly #parts: PumpParts;
  /** Whether an entry has executed since the last {@link run}. */
  #hasExecuted = false;
  /**
   * The last executed slot at the end of the last {@link run}. A slot without entries changes only this
   * number.
   */
  #finishedSlot: SequenceNumber = 0;
  #isHelpTimerSet = false;

  constructor(context: PartContext, parts: PumpParts) {
    this.#context = context;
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
    const { orderer, batches, checkpointer, proofs, clock, epochs, reads } = this.#parts;
    this.#hasExecuted = false;
    checkpointer.afterEvent();
    orderer.propose(batches);
    clock.poll();
    epochs.poll();
    this.#finishedSlot = orderer.executed;
    this.#context.history?.onFinished(this.#finishedSlot);
    reads.proceed();
    if (this.#isHelpTimerSet || !(proofs.waiting || checkpointer.waiting)) return;
    this.#isHelpTimerSet = true;
    const { port, parameters, transit } = this.#context;
    port.setTimer(HELP_TIMER, Math.max(parameters.pullDelay, transit?.retryDelay ?? 0));
  }

  /** Called when `HELP_TIMER` expires. Sends the shares of missing proofs again. */
  help(): void {
    this.#isHelpTimerSet = false;
    this.#parts.proofs.tick();
    this.#parts.epochs.help();
    this.#parts.checkpointer.onTimer(HELP_TIMER);
  }
}
