import { BatchPacer } from "../../effects/batch-pacer.ts";
import type { Port } from "../../effects/port.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import type { Batches } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import { encodeBatch } from "../../wire/batch.ts";
import type { Request } from "../../wire/request.ts";
import type { Hash, Value } from "../../wire/value.ts";
import { BATCH_TIMER } from "../base/root-timers.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { ProposalWindow } from "./proposal-window.ts";
import type { RequestHandler } from "./request-handler.ts";

const LIGHT_BATCH_BYTES = 4_096;

export interface BatchSourceOptions {
  readonly hash: Hash;
  readonly handler: RequestHandler;
  readonly port: Port;
  readonly parameters: Pick<Parameters, "batchDelay" | "batchBytes">;
  readonly links?: PeerLinks | undefined;
  readonly checkpointer: Pick<Checkpointer, "holds">;
  readonly epoch: Pick<EpochState, "hasEnded">;
}

/**
 * Gives the orderer the waiting requests in batches, when the pacer and the window allow it. An epoch that
 * has ended gets no more batches.
 */
export class BatchSource implements Batches {
  /** Absent if the driver measures no times. */
  readonly window: ProposalWindow | undefined;
  readonly #options: BatchSourceOptions;
  readonly #pacer: BatchPacer;
  /** Whether the timer has expired since the last search for requests that need not wait for the disk. */
  #mayPassDisk = false;

  constructor(options: BatchSourceOptions) {
    this.#options = options;
    this.window = options.links && new ProposalWindow(options.links, options.parameters.batchBytes);
    this.#pacer = new BatchPacer(options.port, BATCH_TIMER, options.parameters.batchDelay);
  }

  /** Called when `BATCH_TIMER` expires. */
  onTimer(): void {
    this.#pacer.onTimer();
    this.#mayPassDisk = true;
  }

  get waiting(): boolean {
    return this.#options.handler.queuedRequests > 0 && !this.#options.epoch.hasEnded;
  }

  next(idle: boolean): Value | null {
    const { handler, checkpointer, epoch, parameters } = this.#options;
    while (!epoch.hasEnded) {
      const { queuedRequests: count, hasFullBatch, queuedBytes } = handler;
      const batchBytes = this.window?.batchBytes ?? parameters.batchBytes;
      const held = count > 0 && (checkpointer.holds(queuedBytes) || !this.#hasRoom(queuedBytes, idle));
      if (!this.#pacer.ready({ count, full: hasFullBatch || queuedBytes >= batchBytes, idle, held }))
        return this.#mayPassDisk ? this.#lightBatch() : null;
      const requests = handler.takeBatch(batchBytes);
      this.#pacer.proposed(requests.length);
      if (requests.length > 0) return this.#propose(requests);
    }
    return null;
  }

  /**
   * While the disk holds back the queue, identities with few bytes are still served, once in each batch
   * delay.
   */
  #lightBatch(): Value | null {
    const { handler, checkpointer } = this.#options;
    this.#mayPassDisk = false;
    if (!checkpointer.holds(handler.queuedBytes) || this.window?.allows(LIGHT_BATCH_BYTES) === false)
      return null;
    const requests = handler.takeBatch(LIGHT_BATCH_BYTES, "takeLight");
    return requests.length === 0 ? null : this.#propose(requests);
  }

  #propose(requests: readonly Request[]): Value {
    const batch = encodeBatch(requests, this.#options.hash);
    this.window?.onProposed(batch);
    return batch;
  }

  #hasRoom(queuedBytes: number, idle: boolean): boolean {
    if (this.window?.allows(queuedBytes) !== false) return true;
    if (idle) this.window.forget(0);
    return idle;
  }
}
