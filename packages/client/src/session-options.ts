import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { defaultCoordinatorOf } from "@destiny/core/replica/client-table";
import type { ClusterDescription } from "./cluster-description.ts";
import type { FullOptions } from "./connect-options.ts";
import type { SessionOptions } from "./session-port.ts";

/** The options of a client's session in one epoch. `first` is the replica to ask first, or the client's key, for its default coordinator. */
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
    firstReplica: typeof first === "number" ? first : defaultCoordinatorOf(first, faults.n),
    leavesSlow: options.leavesSlow,
    pipeline: Math.min(options.pipeline, pipeline),
    queueMax: options.queueMax,
    retryMicros: options.retryMillis * 1000,
    retryMaxMicros: options.retryMaxMillis * 1000,
  };
}

/** The position in `next` of a replica of `previous`, or of its successor. Undefined if there is neither, or `replica` is no position. */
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
