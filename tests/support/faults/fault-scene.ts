import type { ReplicaId } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Parameters } from "@destiny/core/parameters";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { expect } from "vitest";
import { TestCluster } from "../clusters/test-cluster.ts";
import { now } from "../load/history.ts";
import { RecordedLoad } from "../load/recorded-load.ts";
import { until } from "../until.ts";

/**
 * How long the commands of all clients may take to flow again. It only tells late from never: with many processes for each core,
 * correct primaries are suspected too, and it takes tens of seconds. How soon a cluster recovers is judged in simulations.
 */
const HANG_MILLIS = 50_000;

/** Shorter than the defaults, for tests to be quick. */
const QUICK: Partial<Parameters> = {
  suspicionDelay: 500_000,
  viewChangeDelay: 500_000,
  graceDelay: 125_000,
  pullDelay: 100_000,
  statusPeriod: 250_000,
  reinstatementDelay: 1_000_000,
};

export interface SceneOptions {
  /** Replicas that suspect quickly if absent. */
  readonly parameters?: Partial<Parameters>;
  /** The newest level if absent. */
  readonly featureLevel?: number;
  /** How long a client waits before it tries harder. */
  readonly retryMillis?: number;
}

/** A cluster under a load whose history is recorded. */
export class FaultScene {
  readonly cluster: TestCluster;
  readonly load: RecordedLoad;

  private constructor(cluster: TestCluster, load: RecordedLoad) {
    this.cluster = cluster;
    this.load = load;
  }

  /** One client per replica, and many answers before it begins. */
  static async start(protocol: string, replicas: number, options: SceneOptions = {}): Promise<FaultScene> {
    const { parameters = QUICK, featureLevel = NEWEST_FEATURE_LEVEL, retryMillis = 200 } = options;
    const cluster = await TestCluster.start({
      protocol,
      replicas,
      parameters: { ...parameters, featureLevel },
    });
    try {
      const load = await RecordedLoad.start(cluster, retryMillis);
      await load.more(40 * replicas);
      return new FaultScene(cluster, load);
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Does harm, and expects the commands of all clients to flow again. Says how long it took. */
  async strike<T>(what: string, harm: () => Promise<T>): Promise<T> {
    const result = await harm();
    const since = now();
    const seconds = await this.load.flows(since, HANG_MILLIS).catch(async (error: Error) => {
      throw new Error(`${what}: ${error.message}\n${await this.describe()}`, { cause: error.cause });
    });
    const silence = Math.round(this.load.history.longestSilence(since, since + seconds * 1e6));
    process.stdout.write(
      `${what}: all clients served after ${seconds.toFixed(2)} s, silent for ${silence} ms\n`,
    );
    return result;
  }

  /**
   * Where the instance that orders is: on a slow machine it may have left its first view without a fault. Where nobody leads, any
   * replica will do.
   */
  async order(): Promise<{ readonly view: number; readonly primary: ReplicaId }> {
    const orders = (await this.cluster.statuses()).flatMap(({ instances }) => instances.at(-1) ?? []);
    const [furthest] = orders.sort((a, b) => b.view - a.view);
    if (furthest === undefined) throw new Error("no replica runs");
    const { view, primary } = furthest;
    return { view, primary: primary ?? 0 };
  }

  /** Kills these at once. */
  kill(...ids: readonly ReplicaId[]): Promise<unknown> {
    return Promise.all(ids.map((id) => this.cluster.local.kill(id)));
  }

  /** Starts these again. */
  restart(...ids: readonly ReplicaId[]): Promise<unknown> {
    return this.load.pace.easeDuring(Promise.all(ids.map((id) => this.cluster.local.startReplica(id))));
  }

  /**
   * Goes on until all that run have a stable checkpoint after all that was executed so far, ends the load, and expects
   * equal states everywhere, an answer to everything, and a history that could have been of one machine.
   */
  async settle(): Promise<void> {
    const statuses = await this.cluster.statuses();
    const executed = Math.max(...statuses.map((status) => status.executed));
    await until("a checkpoint after all that", () => this.#sealed(executed), 120_000);
    await this.load.stop();
    expect([...new Set(this.load.failures.map(({ message }) => message))]).toEqual([]);
    await this.cluster.converged(executed);
    this.load.history.expectLinearizable();
  }

  /** Where every instance of every replica is, for failures. */
  async describe(): Promise<string> {
    const { processes } = this.cluster.local;
    const lines = [...processes.keys()].map(async (id) => {
      const status = await this.cluster.local.status(id).catch(() => null);
      return status === null ? `replica ${id} does not answer` : lineOf(status);
    });
    return (await Promise.all(lines)).join("\n");
  }

  async #sealed(executed: number): Promise<boolean> {
    const statuses = await this.cluster.statuses();
    if (statuses.every(({ checkpoint }) => checkpoint.seq >= executed)) return true;
    throw new Error(`after slot ${executed}:\n${statuses.map(lineOf).join("\n")}`);
  }
}

function lineOf({ replica, executed, checkpoint, stable, lag, instances }: StatusReport): string {
  const each = instances.map(({ view, active, low, decided, known }) => {
    return `${view}${active ? "" : "?"}:${low}/${decided}/${known}`;
  });
  return `replica ${replica}: executed ${executed} checkpoint ${checkpoint.seq} stable ${stable} lag ${lag}; ${each.join(" ")}`;
}
