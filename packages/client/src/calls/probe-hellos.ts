import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { RETRY_MILLIS } from "../ranking/durations.ts";

/**
 * Orders the hellos with which a certified key probes the replicas. Every replica that lacks the certificate
 * would submit it. So the first replica that completes its handshake gets its hello, and the others get theirs
 * when that one has answered, or is late.
 */
export class ProbeHellos {
  readonly #timing: Timing;
  readonly #begunMillis: number;
  readonly #handshakes = new Map<ReplicaId, Micros>();
  #first: ReplicaId | undefined;
  /** Undefined once the hellos have been released. */
  #held: (() => void)[] | undefined = [];

  constructor(timing: Timing = REAL_TIMING) {
    this.#timing = timing;
    this.#begunMillis = timing.runningMillis();
  }

  /** Called when a handshake is complete. Settles when the replica may get its hello. */
  turnOf(replica: ReplicaId): MaybePromise<void> {
    this.#handshakes.set(replica, (this.#timing.runningMillis() - this.#begunMillis) * 1000);
    const held = this.#held;
    if (held === undefined) return;
    if (this.#first !== undefined) return new Promise((resolve) => held.push(resolve));
    this.#first = replica;
    this.#timing.inBackground(RETRY_MILLIS, () => this.onSettled(replica));
  }

  /** Called when a replica's link is up or down. */
  onSettled(replica: ReplicaId): void {
    if (replica !== this.#first) return;
    for (const release of this.#held ?? []) release();
    this.#held = undefined;
  }

  /** A welcome may have waited for the registration. The handshakes of TCP and TLS take two round trips. */
  roundTripOf(replica: ReplicaId, welcome: Micros): Micros {
    return Math.min(welcome, (this.#handshakes.get(replica) ?? Number.POSITIVE_INFINITY) / 2);
  }
}
