import { join, resolve } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { isThere } from "@destiny/system/files/read-text";
import { CLUSTER_FILES } from "../configuration/cluster-files.ts";
import { FILES } from "../configuration/replica-configuration.ts";
import { describeCluster } from "../genesis/describe-cluster.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { readGenesis } from "../genesis/read-genesis.ts";
import type { StatusReport } from "../observability/status-report.ts";
import { fetchStatus, statusAddressOf } from "./fetch-status.ts";
import { type Exit, ReplicaProcess } from "./replica-process.ts";

/** How a cluster's processes are run. */
export interface LocalClusterOptions {
  /** Options of the runtime for every replica. */
  readonly runtimeOptions?: readonly string[] | undefined;
  /** The program of every replica, which must call `replicaProgram`. The default program runs `service`. */
  readonly program?: string | undefined;
  /**
   * The module of the service. If absent, each replica runs the service recorded in its folder, or else the
   * key-value store.
   */
  readonly service?: string | undefined;
  /** Whether a replay of the log may differ from the recorded results. */
  readonly acceptsChangedResults?: boolean | undefined;
  /** Called when a replica's process exits without having been stopped or killed by this object. */
  readonly onLost?: ((lost: ReplicaProcess, exit: Exit) => void) | undefined;
  /** Called periodically while a replica is still starting, with the seconds that have passed. */
  readonly onSlow?: ((id: ReplicaId, seconds: number) => void) | undefined;
}

/**
 * Runs all replicas of a cluster as processes on this machine, and can stop, kill and restart each replica.
 */
export class LocalCluster {
  /** The folder that `destiny init` made, absolute. */
  readonly directory: string;
  readonly genesis: Genesis;
  readonly description: ClusterDescription;
  readonly #options: LocalClusterOptions;
  readonly #processes = new Map<ReplicaId, ReplicaProcess>();
  readonly #expected = new Set<ReplicaProcess>();
  readonly #stopping = new AbortController();

  /** Throws `ConfigurationError` unless the folder holds a cluster with all its replicas. */
  constructor(directory: string, options: LocalClusterOptions = {}) {
    this.directory = resolve(directory);
    this.genesis = readGenesis(join(this.directory, CLUSTER_FILES.genesis));
    this.description = describeCluster(this.genesis);
    this.#options = options;
    for (const { id } of this.genesis.replicas) {
      if (!isThere(join(this.replicaDirectory(id), FILES.settings))) {
        throw new ConfigurationError(
          `${this.replicaDirectory(id)} is missing: run replicas of other machines with \`destiny start\``,
        );
      }
    }
  }

  /** Replicas that run, by id. */
  get processes(): ReadonlyMap<ReplicaId, ReplicaProcess> {
    return this.#processes;
  }

  replicaDirectory(id: ReplicaId): string {
    return join(this.directory, `replica-${id}`);
  }

  /**
   * Starts all replicas. If one fails to start, stops all of them and rejects with the first
   * `ReplicaStartError`.
   */
  async start(onReady: (started: ReplicaProcess) => void = () => undefined): Promise<void> {
    const starts = this.genesis.replicas.map(async ({ id }) => onReady(await this.startReplica(id)));
    const results = await Promise.allSettled(starts.map((start) => this.#stopOnFailure(start)));
    const failed = results.find((result) => result.status === "rejected");
    if (failed === undefined) return;
    await this.stop();
    // Report the first failure; the other errors are only its consequences.
    throw this.#stopping.signal.reason ?? failed.reason;
  }

  /** Starts a replica that is not running. */
  async startReplica(id: ReplicaId): Promise<ReplicaProcess> {
    const { onLost: _, ...how } = this.#options;
    const options = { id, directory: this.replicaDirectory(id), ...how };
    const started = await ReplicaProcess.start(options, this.#stopping.signal);
    this.#processes.set(id, started);
    void started.exited.then((exit) => this.#onExit(started, exit));
    return started;
  }

  /** Stops a replica gracefully. */
  async stopReplica(id: ReplicaId): Promise<void> {
    const running = this.#processes.get(id);
    if (running === undefined) return;
    this.#expected.add(running);
    await running.stop();
  }

  /** Kills a replica immediately. */
  async kill(id: ReplicaId): Promise<void> {
    const running = this.#processes.get(id);
    if (running === undefined) return;
    this.#expected.add(running);
    await running.kill();
  }

  /**
   * Stops all running and starting replicas, and waits for the running ones to exit. Pending starts reject
   * with `reason`. No replica can be started afterwards. Safe to call twice.
   */
  async stop(reason: unknown = new Error("the cluster stops")): Promise<void> {
    if (!this.#stopping.signal.aborted) this.#stopping.abort(reason);
    const running = [...this.#processes.values()];
    for (const each of running) this.#expected.add(each);
    await Promise.all(running.map((each) => each.stop()));
  }

  /** Fetches a replica's status over HTTP. Rejects if there is no answer within two seconds. */
  status(id: ReplicaId): Promise<StatusReport> {
    const replica = this.genesis.replicas[id];
    const address = replica === undefined ? null : statusAddressOf(replica);
    if (address === null) throw new ConfigurationError(`replica ${id} has no status listener`);
    return fetchStatus(address);
  }

  #onExit(ended: ReplicaProcess, exit: Exit): void {
    if (this.#processes.get(ended.id) === ended) this.#processes.delete(ended.id);
    if (!this.#expected.delete(ended)) this.#options.onLost?.(ended, exit);
  }

  async #stopOnFailure(start: Promise<void>): Promise<void> {
    try {
      await start;
    } catch (error) {
      if (!this.#stopping.signal.aborted) this.#stopping.abort(error);
      throw error;
    }
  }
}
