import type { ReplicaId } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { ProgressReport } from "./status-report.ts";

/** The part of a replica's status that shows whether the replica makes progress. */
export interface ProgressSource {
  readonly core: Pick<ReplicaStatus, "executed" | "stable" | "checkpoint" | "queuedBytes">;
  /** Counts of refused input from peers, under the key "<peer> <reason>". */
  readonly misbehaviour: ReadonlyMap<string, number>;
}

/**
 * Measures for how long execution and checkpoints have stood still. Must be given a status about once a
 * second.
 */
export class ProgressWatch {
  readonly #now: () => number;
  #executedSlot = -1;
  #stableSlot = -1;
  #stalledSince: number | null = null;
  #unconfirmedSince: number | null = null;
  /**
   * By peer: how many of its checkpoint digests had differed from ours when a checkpoint last became stable.
   */
  #mismatchesBefore: ReadonlyMap<ReplicaId, number> = new Map();

  /** `now` returns the time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  observe({ core, misbehaviour }: ProgressSource): ProgressReport {
    const now = this.#now();
    const { executed, stable, checkpoint, queuedBytes } = core;
    const mismatches = mismatchesByPeer(misbehaviour);
    if (executed !== this.#executedSlot) this.#stalledSince = null;
    if (stable !== this.#stableSlot) {
      this.#unconfirmedSince = null;
      if (this.#stableSlot >= 0) this.#mismatchesBefore = mismatches;
    }
    this.#executedSlot = executed;
    this.#stableSlot = stable;
    this.#stalledSince = queuedBytes > 0 ? (this.#stalledSince ?? now) : null;
    this.#unconfirmedSince = checkpoint.seq > stable ? (this.#unconfirmedSince ?? now) : null;
    const secondsSince = (since: number | null): number => Math.floor((now - (since ?? now)) / 1_000);
    return {
      stalledSeconds: secondsSince(this.#stalledSince),
      unconfirmedSeconds: secondsSince(this.#unconfirmedSince),
      differingPeers: [...mismatches]
        .filter(([peer, count]) => count > (this.#mismatchesBefore.get(peer) ?? 0))
        .map(([peer]) => peer),
    };
  }
}

function mismatchesByPeer(misbehaviour: ReadonlyMap<string, number>): ReadonlyMap<ReplicaId, number> {
  const counts = new Map<ReplicaId, number>();
  for (const [key, count] of misbehaviour) {
    const [peer, reason] = key.split(" ");
    if (reason === Misbehaviour.OtherState) counts.set(Number(peer), count);
  }
  return counts;
}
