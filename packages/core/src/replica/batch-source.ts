import { BatchPacer } from "../effects/batch-pacer.ts";
import type { Port } from "../effects/port.ts";
import type { Batches } from "../ordering/orderer.ts";
import type { Parameters } from "../parameters.ts";
import { encodeBatch } from "../wire/batch.ts";
import type { Hash, Value } from "../wire/value.ts";
import type { Checkpointer } from "./checkpointer.ts";
import type { EpochState } from "./epochs/epoch-state.ts";
import type { RequestHandler } from "./request-handler.ts";
import { BATCH_TIMER } from "./root-timers.ts";

export interface BatchSourceOptions {
  readonly hash: Hash;
  readonly handler: RequestHandler;
  readonly port: Port;
  readonly parameters: Pick<Parameters, "batchDelay">;
  readonly checkpointer: Pick<Checkpointer, "holds">;
  readonly epoch: Pick<EpochState, "hasEnded">;
}

/** Gives the orderer the waiting requests in batches, when the pacer allows it. An epoch that has ended gets no more batches. */
export class BatchSource implements Batches {
  readonly #options: BatchSourceOptions;
  readonly #pacer: BatchPacer;

  constructor(options: BatchSourceOptions) {
    this.#options = options;
    this.#pacer = new BatchPacer(options.port, BATCH_TIMER, options.parameters.batchDelay);
  }

  /** Called when `BATCH_TIMER` expires. */
  onTimer(): void {
    this.#pacer.onTimer();
  }

  get waiting(): boolean {
    return this.#options.handler.queuedRequests > 0 && !this.#options.epoch.hasEnded;
  }

  next(idle: boolean): Value | null {
    const { hash, handler, checkpointer, epoch } = this.#options;
    while (!epoch.hasEnded) {
      const { queuedRequests: count, hasFullBatch: full, queuedBytes } = handler;
      if (!this.#pacer.ready({ count, full, idle, held: checkpointer.holds(queuedBytes) })) return null;
      const requests = handler.takeBatch();
      this.#pacer.proposed(requests.length);
      if (requests.length > 0) return encodeBatch(requests, hash);
    }
    return null;
  }
}
