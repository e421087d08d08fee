import { BatchPacer } from "../effects/batch-pacer.ts";
import type { Port } from "../effects/port.ts";
import type { PeerLinks } from "../kernel/peer-links.ts";
import type { Batches } from "../ordering/orderer.ts";
import type { Parameters } from "../parameters.ts";
import { encodeBatch } from "../wire/batch.ts";
import type { Hash, Value } from "../wire/value.ts";
import type { Checkpointer } from "./checkpointer.ts";
import type { EpochState } from "./epochs/epoch-state.ts";
import { ProposalWindow } from "./proposal-window.ts";
import type { RequestHandler } from "./request-handler.ts";
import { BATCH_TIMER } from "./root-timers.ts";

export interface BatchSourceOptions {
  readonly hash: Hash;
  readonly handler: RequestHandler;
  readonly port: Port;
  readonly parameters: Pick<Parameters, "batchDelay" | "batchBytes">;
  readonly links?: PeerLinks | undefined;
  readonly checkpointer: Pick<Checkpointer, "holds">;
  readonly epoch: Pick<EpochState, "hasEnded">;
}

/** Gives the orderer the waiting requests in batches, when the pacer and the window allow it. An epoch that has ended gets no more batches. */
export class BatchSource implements Batches {
  /** Absent if the driver measures no times. */
  readonly window: ProposalWindow | undefined;
  readonly #options: BatchSourceOptions;
  readonly #pacer: BatchPacer;

  constructor(options: BatchSourceOptions) {
    this.#options = options;
    this.window = options.links && new ProposalWindow(options.links, options.parameters.batchBytes);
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
    const { hash, handler, checkpointer, epoch, parameters } = this.#options;
    while (!epoch.hasEnded) {
      const { queuedRequests: count, hasFullBatch, queuedBytes } = handler;
      const batchBytes = this.window?.batchBytes ?? parameters.batchBytes;
      const held = count > 0 && (checkpointer.holds(queuedBytes) || !this.#hasRoom(queuedBytes, idle));
      if (!this.#pacer.ready({ count, full: hasFullBatch || queuedBytes >= batchBytes, idle, held }))
        return null;
      const requests = handler.takeBatch(batchBytes);
      this.#pacer.proposed(requests.length);
      if (requests.length === 0) continue;
      const batch = encodeBatch(requests, hash);
      this.window?.onProposed(batch);
      return batch;
    }
    return null;
  }

  #hasRoom(queuedBytes: number, idle: boolean): boolean {
    if (this.window?.allows(queuedBytes) !== false) return true;
    if (idle) this.window.forget(0);
    return idle;
  }
}
