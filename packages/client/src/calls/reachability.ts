import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Timing } from "@destiny/system/time/running-time";
import {
  ConnectError,
  OldClusterError,
  SigningError,
  UNLISTED_REASON,
  UnlistedError,
} from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";

const OLD_CLUSTER_REASON = new OldClusterError().message;

/** Knows whether a client reaches its cluster, and why not. */
export class Reachability {
  /** The replicas that refuse the client's key, while they are at least f + 1. */
  refusedBy: ReplicaId[] | null = null;
  /** Whether enough links have been up since the last {@link reset}. */
  wasReached = false;
  /** For each replica whose link is down, the reason. */
  readonly #linkErrors = new Map<ReplicaId, string>();
  /** Settles the promise that {@link wait} has returned. */
  #onReached: ((error?: Error) => void) | undefined;

  /** Resolves once enough links are up. After `millis`, rejects with the links' errors and `trouble`. */
  wait(timing: Timing, millis: number, trouble: () => string | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const late = new timing.Countdown(millis, () => reject(new ConnectError(this.#describe(trouble()))));
      this.#onReached = (error) => {
        late.stop();
        if (error === undefined) resolve();
        else reject(error);
      };
    });
  }

  /** Called when a link is up, or was closed by the client. */
  forget(replica: ReplicaId): void {
    this.#linkErrors.delete(replica);
  }

  onDown(replica: ReplicaId, reason: Error): void {
    this.#linkErrors.set(replica, reason.message);
    if (reason instanceof SigningError) this.fail(reason);
  }

  /** Forgets the errors of all links. */
  reset(): void {
    this.#linkErrors.clear();
    this.refusedBy = null;
    this.wasReached = false;
  }

  /** Resolves {@link wait} when enough links are up: a quorum for plain replies, otherwise one. */
  checkReached({ replyScheme, faults }: ClusterDescription, links: Iterable<{ readonly up: boolean }>): void {
    const needed = replyScheme.kind === "plain" ? faults.quorum : 1;
    let up = 0;
    for (const link of links) if (link.up) up += 1;
    if (up < needed) return;
    this.wasReached = true;
    this.#onReached?.();
  }

  /** Updates and returns {@link refusedBy}. Rejects {@link wait} if the cluster refuses the key. */
  checkRefused({ faults }: ClusterDescription, advice: string): ReplicaId[] | null {
    const refusing = this.downFor(UNLISTED_REASON);
    this.refusedBy = refusing.length >= faults.oneCorrect ? refusing : null;
    if (this.refusedBy !== null) this.#onReached?.(new UnlistedError(advice));
    return this.refusedBy;
  }

  /** Whether f + 1 replicas serve an epoch that is too old. If so, rejects {@link wait}. */
  checkOld({ faults }: ClusterDescription): boolean {
    const isOld = this.downFor(OLD_CLUSTER_REASON).length >= faults.oneCorrect;
    if (isOld) this.#onReached?.(new OldClusterError());
    return isOld;
  }

  /** The replicas whose links are down for this reason. */
  downFor(reason: string): ReplicaId[] {
    return [...this.#linkErrors].flatMap(([id, each]) => (each === reason ? id : []));
  }

  /** Rejects {@link wait}. */
  fail(error: Error): void {
    this.#onReached?.(error);
  }

  #describe(trouble: string | undefined): string {
    const reasons = [...this.#linkErrors].map(([replica, reason]) => `replica ${replica}: ${reason}`);
    return ["the cluster could not be reached in time", ...reasons, ...(trouble ? [trouble] : [])].join("; ");
  }
}
