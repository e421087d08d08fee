import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { HostLog } from "@destiny/system/host-log";

/** Minimum interval between log lines for one peer and reason. Every occurrence is still counted. */
const REPORT_MILLIS = 10_000;

/**
 * Counts and logs the misbehaviour of peers and clients in one epoch. The reasons come from a fixed list,
 * which bounds the number of counters.
 */
export class Refusals {
  /**
   * The number of reports, under the key "<peer> <reason>". The peer is "-" for a client or an unknown peer.
   */
  readonly counts: Map<string, number> = new Map();
  readonly #log: HostLog;
  readonly #loggedAt = new Map<string, number>();
  #hasLoggedDivergence = false;

  constructor(log: HostLog) {
    this.#log = log;
  }

  /** `advice` explains the reason in the log. */
  report(peer: ReplicaId | undefined, reason: string, advice?: string): void {
    const key = `${peer ?? "-"} ${reason}`;
    const count = (this.counts.get(key) ?? 0) + 1;
    this.counts.set(key, count);
    const now = performance.now();
    if (now - (this.#loggedAt.get(key) ?? Number.NEGATIVE_INFINITY) < REPORT_MILLIS) return;
    this.#loggedAt.set(key, now);
    this.#log("warn", "refused", {
      ...(peer === undefined ? {} : { peer }),
      reason,
      count,
      ...(advice && { advice }),
    });
    if (reason === Misbehaviour.OtherState && !this.#hasLoggedDivergence) this.#logDivergence(peer);
  }

  /**
   * Tells the operator once that states diverge: nothing repairs this automatically, and the cluster may
   * stall.
   */
  #logDivergence(peer: ReplicaId | undefined): void {
    this.#hasLoggedDivergence = true;
    const event =
      "states differ after the same commands: the service is not deterministic, or a replica is faulty; " +
      "destiny status shows which replicas agree";
    this.#log("error", event, peer === undefined ? {} : { peer });
  }
}
