import { startAll } from "@destiny/cli/cluster/start-all";
import { Failure } from "@destiny/cli/output/failure";
import { note } from "@destiny/cli/output/print";
import type { Progress } from "@destiny/cli/output/progress";
import { allLinked } from "@destiny/cli/wan/all-linked";
import { LocalWan } from "@destiny/cli/wan/local-wan";
import { type ClusterPlan, initCluster } from "@destiny/operator/init/init-cluster";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Placement } from "@destiny/operator/local/placement";
import { describeExit, type Exit, type ReplicaProcess } from "@destiny/operator/local/replica-process";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";

export interface ThrowawayPlan {
  readonly replicas: number;
  readonly protocol: string;
  readonly parameters?: ClusterPlan["parameters"];
  readonly schemes?: ClusterPlan["schemes"];
  readonly runtimeOptions?: readonly string[] | undefined;
  /** The replicas' regions, if their links are to be delayed. */
  readonly placement?: Placement | undefined;
  /** The service and the file of its module; the key-value store if absent. */
  readonly service?: { readonly id: ClusterPlan["service"]; readonly module: string };
}

/** What {@link withThrowawayCluster} passes to its work. */
export interface ThrowawayScene {
  readonly cluster: LocalCluster;
  /** Undefined unless the plan has a placement. */
  readonly wan: LocalWan | undefined;
  /** Aborted by an interruption or by the loss of a replica. The work must then end soon. */
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/**
 * Starts a cluster in a temporary folder, runs `work` on it, and always stops it. An interruption or the loss
 * of a replica aborts the work. The folder is deleted unless the work failed, in which case the error says
 * where the logs are.
 */
export async function withThrowawayCluster<T>(
  plan: ThrowawayPlan,
  scene: { readonly signal: AbortSignal; readonly progress: Progress },
  work: (scene: ThrowawayScene) => Promise<T>,
): Promise<T> {
  const temporary = new TemporaryCluster();
  try {
    const result = await runIn(temporary, plan, scene, work);
    await temporary.remove();
    return result;
  } catch (error) {
    scene.progress.clear();
    if (scene.signal.aborted || !(error instanceof Error)) {
      await temporary.remove();
      throw error;
    }
    throw new Failure(`${error.message}: logs are in ${temporary.directory}/replica-*/replica.log`, {
      cause: error,
    });
  }
}

async function runIn<T>(
  temporary: TemporaryCluster,
  plan: ThrowawayPlan,
  { signal, progress }: { readonly signal: AbortSignal; readonly progress: Progress },
  work: (scene: ThrowawayScene) => Promise<T>,
): Promise<T> {
  const { replicas, protocol, parameters, schemes, runtimeOptions, service } = plan;
  const { directory } = temporary;
  progress.stage(`making keys for ${replicas} replicas`);
  // A load has many clients, each with a key of its own.
  await initCluster(
    { directory, replicas, protocol, parameters, schemes, admission: "anyone", service: service?.id },
    note,
    signal,
  );
  const ended = new AbortController();
  const lost = ({ id }: ReplicaProcess, exit: Exit): void =>
    ended.abort(new Failure(`replica ${id} was lost (${describeExit(exit)})`));
  const wan = plan.placement && (await LocalWan.open(plan.placement, directory));
  const cluster = temporary.open({
    wanRelayPort: wan?.port,
    runtimeOptions,
    service: service?.module,
    onLost: lost,
    onSlow: progress.slow,
  });
  const either = AbortSignal.any([signal, ended.signal]);
  const stopStarting = (): void => void cluster.stop(either.reason);
  try {
    either.addEventListener("abort", stopStarting, { once: true });
    await startAll(cluster, progress);
    either.removeEventListener("abort", stopStarting);
    if (wan !== undefined) await allLinked(cluster, either);
    const result = await work({ cluster, wan, signal: either, progress });
    either.throwIfAborted();
    return result;
  } catch (error) {
    // After an abort, the abort's reason is the real cause of the work's error.
    throw either.aborted ? either.reason : error;
  } finally {
    progress.clear();
    await cluster.stop();
    await wan?.close();
  }
}
