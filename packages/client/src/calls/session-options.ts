import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { defaultCoordinatorOf } from "@destiny/core/replica/client-table";
import type { ClusterDescription } from "../cluster-description.ts";
import type { SessionOptions } from "../session/session-port.ts";
import type { FullOptions } from "./connect-options.ts";

/**
 * Returns the options of a client's session in one epoch. `first` is the id of the replica to dial first; or
 * the client's key, in which case the key's default coordinator is dialled first.
 */
export function sessionOptionsOf(
  cluster: ClusterDescription,
  options: FullOptions,
  first: ReplicaId | Digest,
): SessionOptions {
  const { epoch = 0, faults, replyScheme, pipeline } = cluster;
  return {
    epoch,
    faults,
    plainReplies: replyScheme.kind === "plain",
    namesPredecessors: rulesOf(cluster).predecessors,
    firstReplica: typeof first === "number" ? first : defaultCoordinatorOf(first, faults.n),
    leavesSlow: options.leavesSlow,
    pipeline: Math.min(options.pipeline, pipeline),
    queueMax: options.queueMax,
    retryMicros: options.retryMillis * 1000,
    retryMaxMicros: options.retryMaxMillis * 1000,
  };
}

/**
 * Translates a replica id of the epoch `previous` to the epoch `next`. The replica is recognised by its
 * certificate; if that certificate is gone, the id stays the same. Returns undefined if `next` has no such
 * id, or if `replica` is not a number.
 */
export function positionIn(
  next: ClusterDescription,
  previous: ClusterDescription,
  replica: unknown,
): ReplicaId | undefined {
  if (typeof replica !== "number") return undefined;
  if (next === previous) return replica;
  const fingerprint = previous.replicas[replica]?.fingerprint;
  return (next.replicas.find((each) => each.fingerprint === fingerprint) ?? next.replicas[replica])?.id;
}
