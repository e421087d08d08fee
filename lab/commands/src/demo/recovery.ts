import { commonCheckpoint, fetchStatuses } from "@destiny/cli/cluster/statuses";
import { Failure } from "@destiny/cli/output/failure";
import { pause } from "@destiny/cli/output/interruption";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { divergences } from "@destiny/node/live/divergences";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Writers } from "./writers.ts";

/** The measurements of the killed replicas' recovery. */
export interface Recovery {
  /** The time from the start of the replicas' processes until they served. */
  readonly servingSeconds: number;
  /** The time from the start of the replicas' processes until they had the same state as the others. */
  readonly equalSeconds: number;
  /** The slot after which all replicas had the same state, and its digest. */
  readonly seq: number;
  readonly digest: string;
  /** The number of commands that were executed meanwhile to reach a new checkpoint. */
  readonly commands: number;
}

const PATIENCE_MILLIS = 60_000;
const SETTLE_MILLIS = 200;
/**
 * The commands sent between two comparisons. They are spaced out, so that each takes a slot and a checkpoint
 * comes sooner.
 */
const COMMANDS = { count: 50, perSecond: 200 };

/**
 * Restarts replicas, and keeps writing until all replicas have the same checkpoint, at or beyond the others'
 * last slot.
 */
export async function restartAndCompare(
  { cluster, signal }: { readonly cluster: LocalCluster; readonly signal: AbortSignal },
  replicas: readonly ReplicaId[],
  writers: Writers,
  firstKey: number,
): Promise<Recovery> {
  const behind = await executedByOthers(cluster);
  const startedAt = performance.now();
  const since = (): number => (performance.now() - startedAt) / 1000;
  await Promise.all(replicas.map((replica) => cluster.startReplica(replica)));
  const servingSeconds = since();
  for (let commands = 0; since() * 1000 < PATIENCE_MILLIS;) {
    const statuses = await fetchStatuses(cluster.genesis);
    const different = divergences(statuses);
    if (different.length > 0) throw new Failure(`THE REPLICAS DISAGREE: ${different.join("; ")}`);
    const common = commonCheckpoint(statuses);
    if (common !== null && common.seq >= behind) {
      return { servingSeconds, equalSeconds: since(), ...common, commands };
    }
    commands += (await writers.write(firstKey + commands, COMMANDS.count, COMMANDS)).commands;
    if (!(await pause(SETTLE_MILLIS, signal))) break;
  }
  signal.throwIfAborted();
  throw new Failure(
    `the replicas did not reach the same state within ${PATIENCE_MILLIS / 1000} s after ${replicas.join(" and ")} came back`,
  );
}

/** The highest slot that a running replica has executed. */
async function executedByOthers(cluster: LocalCluster): Promise<number> {
  const statuses = await fetchStatuses(cluster.genesis);
  return Math.max(...statuses.map((status) => status?.executed ?? 0));
}
