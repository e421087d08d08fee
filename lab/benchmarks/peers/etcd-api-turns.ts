import { BenchCluster, type ClusterPlan } from "../cluster/bench-cluster.ts";
import { grpcTurn } from "./etcd-system.ts";
import type { Load } from "./loads.ts";
import type { Figures } from "./turn.ts";

/**
 * The turns in which etcd's calls go to `destiny gateway --etcd`. These turns have a cluster of their own, because the first call makes
 * the store keep revisions and a history, which would slow down the other loads.
 */
export class EtcdApiTurns {
  readonly #plan: ClusterPlan;
  #cluster: BenchCluster | undefined;

  constructor(plan: ClusterPlan) {
    this.#plan = plan;
  }

  /** The first turn starts the cluster and writes the key that ranges read. */
  async turn(load: Load, seconds: number): Promise<Figures> {
    const isFirst = this.#cluster === undefined;
    this.#cluster ??= await BenchCluster.start(this.#plan);
    const { folder, serverPids } = this.#cluster;
    const { url, etcdUrl, pid } = await this.#cluster.standaloneGateway();
    const revision = async (): Promise<number> => {
      const page = await (await fetch(`${url}/kv?limit=1&keysOnly`)).json();
      return (page as { revision: number }).revision;
    };
    const target = { folder, url: etcdUrl, pids: [...serverPids, pid], revision };
    if (isFirst) await grpcTurn(target, { ...load, way: "grpc-put" }, 1);
    return grpcTurn(target, load, seconds);
  }

  stop(): void {
    this.#cluster?.stop();
  }
}
