import { every } from "@destiny/system/time/waits";
import type { EtcdStore } from "./etcd-store.ts";
import { GRPC_LIMITS } from "./limits.ts";

/** A silent cluster gets one read in this time. */
const PROBE_SECONDS = 3;

/**
 * Notices that the cluster answers no request. It counts ticks, so a pause of the gateway's own process is no
 * outage.
 */
export class QuorumProbe {
  readonly #store: EtcdStore;
  readonly #listeners = new Set<() => void>();
  #timer: { stop(): void } | undefined;
  #replies = 0;
  #silentSeconds = 0;

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  /**
   * Calls `listener` each second while the quorum is lost. Returns the function that removes the listener.
   */
  onLost(listener: () => void): () => void {
    if (this.#listeners.size === 0) {
      this.#silentSeconds = 0;
      this.#timer = every(this.#store.timing, 1_000, () => this.#tick());
    }
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#timer?.stop();
    };
  }

  #tick(): void {
    this.#silentSeconds = this.#store.replies === this.#replies ? this.#silentSeconds + 1 : 0;
    this.#replies = this.#store.replies;
    if (this.#silentSeconds % PROBE_SECONDS === PROBE_SECONDS - 1) this.#store.revision().catch(() => null);
    if (this.#silentSeconds >= GRPC_LIMITS.noLeaderSeconds)
      for (const listener of this.#listeners) listener();
  }
}
