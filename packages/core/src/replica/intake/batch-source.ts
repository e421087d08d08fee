import { BatchPacer } from "../../effects/batch-pacer.ts";
import { BULK_BYTES_MIN } from "../../kernel/flow.ts";
import type { TimerId } from "../../kernel/ids.ts";
import type { Batches, Delivery } from "../../ordering/orderer.ts";
import type { Request } from "../../wire/clients/request.ts";
import { encodeBatch, requestsOf } from "../../wire/peers/batch.ts";
import type { Value } from "../../wire/value.ts";
import type { PartContext } from "../base/part-context.ts";
import { BATCH_TIMER } from "../base/root-timers.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { EntryListener, ExecutedEntry } from "../execution/entry-step.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { ProposalWindow } from "./proposal-window.ts";
import { TimedBatches, type TimedBatchesParts } from "./timed-batches.ts";

interface BatchSourceParts extends TimedBatchesParts {
  readonly checkpointer: Pick<Checkpointer, "holds">;
}

/**
 * Gives the orderer the waiting requests in batches, when the pacer and the window allow it. An epoch that
 * has ended gets no more batches.
 */
export class BatchSource implements Batches, EntryListener {
  /** Absent if the driver measures no times. */
  readonly window: ProposalWindow | undefined;
  readonly timed: TimedBatches;
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: BatchSourceParts;
  readonly #pacer: BatchPacer;
  /** Whether the timer has expired since the last search for requests that need not wait for the disk. */
  #mayPassDisk = false;

  constructor(context: PartContext, state: ExecutionState, parts: BatchSourceParts) {
    const { port, parameters, transit } = context;
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
    this.window = transit && new ProposalWindow(transit.links, parameters.batchBytes);
    this.timed = new TimedBatches(context, state, parts);
    this.#pacer = new BatchPacer(port, BATCH_TIMER, parameters.batchDelay, transit);
  }

  /** Begins a status period. */
  renew(): void {
    this.window?.forget();
    this.timed.renew();
  }

  /** Called when `BATCH_TIMER` or `READINGS_TIMER` expires. */
  onTimer(timer: TimerId): void {
    if (timer !== BATCH_TIMER) return this.timed.onTimer();
    this.#pacer.onTimer();
    this.#mayPassDisk = true;
  }

  /** Ends a batch of this replica, and queues again the requests in it that have not executed. */
  onExecuted({ coordinator, value }: Delivery, { proposed }: ExecutedEntry): void {
    const { self, hash } = this.#context;
    if (coordinator !== self) return;
    const { handler } = this.#parts;
    const requests = requestsOf(value, hash);
    this.timed.onDelivered(requestsOf(proposed, hash), requests);
    this.#pacer.onCompleted();
    handler.onDelivered(requests);
    handler.admissionControl.onDelivered(requests);
  }

  /** Called when a batch of this replica can no longer be decided in its slot. */
  onDropped(batch: Value): void {
    this.window?.remove(batch);
    this.#pacer.onCompleted();
    this.#parts.handler.onDropped(requestsOf(batch, this.#context.hash));
  }

  get waiting(): boolean {
    return this.#parts.handler.queuedRequests + this.timed.waiting.length > 0 && !this.#state.epoch.hasEnded;
  }

  next(idle: boolean): Value | null {
    const { timed } = this;
    while (!this.#state.epoch.hasEnded) {
      const holdsSome = timed.waiting.length > 0;
      const ready = holdsSome && timed.take();
      if (ready) return this.#propose(ready);
      const requests = !(holdsSome && timed.isFull) && this.#takeRequests(idle && !holdsSome);
      if (!requests) break;
      if (!timed.hold(requests)) return this.#propose(requests);
    }
    return null;
  }

  #takeRequests(idle: boolean): readonly Request[] | null {
    const { parameters } = this.#context;
    const { handler, checkpointer } = this.#parts;
    for (;;) {
      const { queuedRequests: count, hasFullBatch, queuedBytes } = handler;
      const batchBytes = this.window?.batchBytes ?? parameters.batchBytes;
      const held = count > 0 && (checkpointer.holds(queuedBytes) || !this.#hasRoom(queuedBytes, idle));
      const full = hasFullBatch || queuedBytes >= batchBytes;
      if (!this.#pacer.ready({ count, full, idle, held, isCrowd: handler.admissionControl.hasQueue }))
        return this.#mayPassDisk ? this.#lightBatch() : null;
      const requests = handler.takeBatch(batchBytes);
      this.#pacer.proposed(requests.length);
      if (requests.length > 0) return requests;
    }
  }

  /**
   * While the disk holds back the queue, identities with few bytes are still served, once in each batch
   * delay.
   */
  #lightBatch(): readonly Request[] | null {
    const { handler, checkpointer } = this.#parts;
    this.#mayPassDisk = false;
    if (!checkpointer.holds(handler.queuedBytes) || this.window?.allows(BULK_BYTES_MIN) === false)
      return null;
    const requests = handler.takeBatch(BULK_BYTES_MIN, "takeLight");
    return requests.length === 0 ? null : requests;
  }

  #propose(requests: readonly Request[]): Value {
    const batch = encodeBatch(requests, this.#context.hash);
    this.window?.onProposed(batch);
    return batch;
  }

  #hasRoom(queuedBytes: number, idle: boolean): boolean {
    if (this.window?.allows(queuedBytes) !== false) return true;
    if (idle) this.window.forget(0);
    return idle;
  }
}
