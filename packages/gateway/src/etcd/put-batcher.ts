import type { BlindPut } from "@destiny/core/key-value/etcd/requests";
import { ETCD_LIMITS } from "@destiny/core/key-value/limits";
import { HttpError } from "../http/http-error.ts";
import { ofType } from "../store/ask-store.ts";
import type { EtcdStore } from "./etcd-store.ts";

/**
 * The keys and values of a batch of several puts have at most this size. A request holds many batches, but
 * one batch has one coordinator.
 */
const BATCH_BYTES_MAX = 16_384;
/** With these codes the store refuses a batch because of one of its puts, and executes none. */
const REFUSALS: readonly string[] = ["access-denied", "no-such-lease", "limit-exceeded", "quota-exceeded"];

interface WaitingPut extends BlindPut {
  readonly resolve: (revision: number) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Sends the puts that arrive in one turn of the event loop as one operation, which costs the replicas less
 * than single puts.
 */
export class PutBatcher {
  readonly #store: EtcdStore;
  #batch: WaitingPut[] = [];
  #batchBytes = 0;

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  /** Resolves with the put's revision. Rejects like `EtcdStore.execute`. */
  put({ key, value, lease }: BlindPut): Promise<number> {
    const bytes = key.length + value.length;
    if (this.#batch.length >= ETCD_LIMITS.putsMax || this.#batchBytes + bytes > BATCH_BYTES_MAX)
      this.#flush();
    if (this.#batch.length === 0) this.#store.timing.atEndOfTurn(() => this.#flush());
    this.#batchBytes += bytes;
    return new Promise((resolve, reject) => this.#batch.push({ key, value, lease, resolve, reject }));
  }

  #flush(): void {
    const puts = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    if (puts.length > 0) void this.#send(puts);
  }

  async #send(puts: readonly WaitingPut[]): Promise<void> {
    try {
      const { revision, answer } = await this.#store.execute({ type: "puts", puts });
      ofType(answer, "done");
      for (const [index, { resolve }] of puts.entries()) resolve(revision - (puts.length - 1 - index));
    } catch (error) {
      this.#onFailure(puts, error);
    }
  }

  /**
   * Sends each put of a refused batch alone. After any other error the batch may have executed, so all its
   * puts fail.
   */
  #onFailure(puts: readonly WaitingPut[], error: unknown): void {
    const mayRepeat = puts.length > 1 && isRefusal(error);
    for (const put of puts) {
      if (mayRepeat) void this.#send([put]);
      else put.reject(error);
    }
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof HttpError && REFUSALS.includes(error.code);
}
