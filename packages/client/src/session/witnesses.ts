import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { SessionOptions } from "./session-port.ts";

/** Witnesses are believed for this multiple of `retryMaxMicros` between two replies of one coordinator. */
const PATIENCE = 3;

/**
 * The replicas that see the client's coordinator send values as fast as its links allow. While f + 1 of them
 * do, a late reply is probably due to a queue, which further copies of the request would lengthen. A busy
 * coordinator can still censor, so they count for a limited time.
 */
export class Witnesses {
  readonly #options: Pick<SessionOptions, "faults" | "retryMaxMicros">;
  readonly #reportedAt = new Map<ReplicaId, Micros>();
  #believedUntil: Micros = Number.POSITIVE_INFINITY;

  constructor(options: Pick<SessionOptions, "faults" | "retryMaxMicros">) {
    this.#options = options;
  }

  add(replica: ReplicaId, now: Micros): void {
    this.#believedUntil = Math.min(this.#believedUntil, now + PATIENCE * this.#options.retryMaxMicros);
    this.#reportedAt.set(replica, now);
  }

  has(replica: ReplicaId, now: Micros): boolean {
    const at = this.#reportedAt.get(replica);
    return at !== undefined && now < Math.min(this.#believedUntil, at + this.#options.retryMaxMicros);
  }

  areEnough(now: Micros): boolean {
    const present = [...this.#reportedAt.keys()].filter((replica) => this.has(replica, now));
    return present.length >= this.#options.faults.oneCorrect;
  }

  /** Called when the oldest request has been answered, or the client gives up on its coordinator. */
  reset(): void {
    if (this.#reportedAt.size > 0) this.#reportedAt.clear();
    this.#believedUntil = Number.POSITIVE_INFINITY;
  }
}
