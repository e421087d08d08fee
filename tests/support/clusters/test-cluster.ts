import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { openClient } from "@destiny/client/calls/open-client";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { toDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { StatusReport } from "@destiny/node/observability/status-report";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { describeExit, LOG_FILE } from "@destiny/operator/local/replica-process";
import { TemporaryCluster } from "@destiny/operator/local/temporary-cluster";
import { OPEN_CLUSTER, SMALL_CLUSTER } from "@destiny/testkit/node/cluster-files";
import { until } from "../until.ts";

const STATUS_MILLIS_MAX = 20_000;

/** The size of a cluster of `destiny` with f = 2. */
export const CLUSTER_SIZE: number = 5;
/** The id of the last replica of such a cluster. */
export const LAST: ReplicaId = CLUSTER_SIZE - 1;
/** The ids of its other replicas. */
export const OTHERS: readonly ReplicaId[] = Array.from({ length: LAST }, (_, id) => id);

/** The cluster of a test that needs no particular one. The soak also names `dqpbft`. */
function defaultCluster(): { protocol: string; replicas: number } {
  return process.env["DESTINY_TEST_PROTOCOL"] === "dqpbft"
    ? { protocol: "dqpbft", replicas: 4 }
    : SMALL_CLUSTER;
}

/** What a test chooses of its cluster. Without `protocol` and `replicas`, it gets the default cluster. */
export interface TestPlan extends Partial<ClusterPlan> {
  readonly checkpointPeriod?: number;
  readonly program?: string;
  /** The file of the service, in place of a program. */
  readonly module?: string;
  readonly runtimeOptions?: readonly string[];
}

/** A cluster of real processes in a temporary folder, of which nothing is left after {@link TestCluster.close}. */
export class TestCluster {
  readonly local: LocalCluster;
  readonly n: number;
  readonly #temporary: TemporaryCluster;
  readonly #clients: Client[] = [];
  readonly #lost: string[];
  readonly #stopped = new Set<ReplicaId>();

  private constructor(temporary: TemporaryCluster, local: LocalCluster, lost: string[]) {
    this.#temporary = temporary;
    this.local = local;
    this.#lost = lost;
    this.n = local.genesis.replicas.length;
  }

  /** Makes a cluster without starting it. */
  static async make(plan: TestPlan = {}): Promise<TestCluster> {
    const { checkpointPeriod = 16, program, module: service, runtimeOptions = [], ...rest } = plan;
    const base =
      plan.protocol === undefined && plan.replicas === undefined ? defaultCluster() : SMALL_CLUSTER;
    const parameters = { checkpointPeriod, ...plan.parameters };
    const full = { ...base, ...OPEN_CLUSTER, relayOnly: false, ...rest, parameters };
    const temporary = new TemporaryCluster();
    const lost: string[] = [];
    const local = await temporary.found(full, {
      program,
      service,
      runtimeOptions,
      onLost: ({ id, logPath }, exit) =>
        lost.push(`replica ${id} ${describeExit(exit)}: ${readFileSync(logPath, "utf8").slice(-2_000)}`),
    });
    return new TestCluster(temporary, local, lost);
  }

  /** Makes a cluster and starts these replicas, or all. */
  static async start(plan: TestPlan = {}, ids?: readonly ReplicaId[]): Promise<TestCluster> {
    const cluster = await TestCluster.make(plan);
    const { local } = cluster;
    try {
      await (ids === undefined ? local.start() : Promise.all(ids.map((id) => local.startReplica(id))));
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** A client, closed with the cluster. It stays where its key belongs as long as that replica serves it. */
  async client(options: Partial<ConnectOptions> = {}): Promise<Client> {
    const client = await openClient({ cluster: this.local.description, coordinator: "assigned", ...options });
    this.#clients.push(client);
    return client;
  }

  /** A seed of a client whose coordinator, at first, is this replica. Another `number`, another seed. */
  seedAt(home: ReplicaId, number = 0): Uint8Array {
    for (let tried = 0; ; tried += 1) {
      const seed = new Uint8Array(32);
      new DataView(seed.buffer).setUint32(0, number);
      new DataView(seed.buffer).setUint32(4, tried);
      if (defaultCoordinatorOf(toDigest(openEd25519().publicKeyFromSeed(seed)), this.n) === home) return seed;
    }
  }

  pid(id: ReplicaId): number {
    const running = this.local.processes.get(id);
    if (running === undefined) throw new Error(`replica ${id} does not run`);
    return running.pid;
  }

  log(id: ReplicaId): string {
    return readFileSync(join(this.local.replicaDirectory(id), LOG_FILE), "utf8");
  }

  /** Stops the replica as a debugger or an overloaded machine would. */
  suspend(id: ReplicaId): void {
    process.kill(-this.pid(id), "SIGSTOP");
    this.#stopped.add(id);
  }

  resume(id: ReplicaId): void {
    process.kill(-this.pid(id), "SIGCONT");
    this.#stopped.delete(id);
  }

  /** A replica's status. On a busy machine the answer can take longer than the two seconds that `local.status` waits. */
  async status(id: ReplicaId): Promise<StatusReport> {
    const giveUp = performance.now() + STATUS_MILLIS_MAX;
    for (;;) {
      try {
        return await this.local.status(id);
      } catch (error) {
        const isBusy = (error as Error).name === "TimeoutError" && !this.#stopped.has(id);
        if (!isBusy || performance.now() > giveUp) throw error;
      }
    }
  }

  /** Status of every replica that runs. */
  statuses(): Promise<StatusReport[]> {
    return Promise.all([...this.local.processes.keys()].map((id) => this.status(id)));
  }

  /** Waits until all that run have executed the same, and their newest checkpoints are the same; gives one of them. */
  async converged(atLeast = 0, timeoutMillis = 30_000): Promise<StatusReport> {
    let seen: StatusReport[] = [];
    await until(
      "the replicas agree",
      async () => {
        seen = await this.statuses();
        const spellings = seen.map(({ executed, checkpoint }) => JSON.stringify({ executed, checkpoint }));
        if (new Set(spellings).size === 1 && (seen[0]?.executed ?? 0) >= atLeast) return true;
        throw new Error(spellings.join(" "));
      },
      timeoutMillis,
    );
    const [first] = seen;
    if (first === undefined) throw new Error("no replica runs");
    return first;
  }

  /** Waits until the replicas have converged, and their newest checkpoint is stable at each of them. */
  async stabilised(): Promise<void> {
    const { checkpoint } = await this.converged();
    await until("the newest checkpoint is stable", async () =>
      (await this.statuses()).every(({ stable }) => stable >= checkpoint.seq),
    );
  }

  /** How often the other replicas have refused something of this peer, by reason, all together. */
  async refusals(peer: ReplicaId | "-"): Promise<Record<string, number>> {
    const sum: Record<string, number> = {};
    for (const { refused } of await this.statuses()) {
      for (const [key, count] of Object.entries(refused)) {
        const [from, reason = ""] = key.split(" ");
        if (from === String(peer)) sum[reason] = (sum[reason] ?? 0) + count;
      }
    }
    return sum;
  }

  /** The exit and the log's end of each replica that has ended by itself. {@link close} no longer objects to these. */
  takeLost(): string[] {
    return this.#lost.splice(0);
  }

  /** Closes the clients that {@link client} has made. */
  async closeClients(): Promise<void> {
    for (const client of this.#clients.splice(0)) await client.close();
  }

  /** Ends everything. Rejects if a replica had ended that nobody had killed: no input may do that. */
  async close(): Promise<void> {
    await this.closeClients();
    for (const id of this.#stopped) this.resume(id);
    await this.#temporary.remove();
    if (this.#lost.length > 0) throw new Error(this.#lost.join("\n"));
  }
}
