import { setTimeout as sleep } from "node:timers/promises";
import { cpuMillisWithEndedChildren, proportionalMegabytesOf } from "../cluster/processes.ts";
import { sumOf } from "../cluster/statistics.ts";
import { writeRows } from "../orders/postgres-rows.ts";
import { checkConsistency } from "../orders/workload.ts";
import type { Callers, Calls, LoadName, State, System } from "./loads.ts";
import { fastestConnections, pgbench } from "./pgbench.ts";
import type { PostgresCluster } from "./postgres-cluster.ts";
import { schemaOf, scriptsOf } from "./postgres-loads.ts";

/** The part of a turn after which the memory is read. Buffers only fill up, and connections end with the turn. */
const MEMORY_MOMENT = 0.95;

/** Many callers share a pool of connections. The warm-up chooses the fastest of the `candidates` as its size. */
export class PostgresSystem implements System {
  readonly #cluster: PostgresCluster;
  readonly #state: State;
  readonly #candidates: readonly number[];
  readonly #pools = new Map<LoadName, number>();
  #peakMegabytes = 0;

  constructor(cluster: PostgresCluster, state: State, candidates: readonly number[]) {
    this.#cluster = cluster;
    this.#state = state;
    this.#candidates = candidates;
  }

  cpuMillis(): number {
    return sumOf(this.#cluster.primaryPids().map(cpuMillisWithEndedChildren));
  }

  async fill(): Promise<number> {
    const { application, sizes, accounts, payments } = this.#state;
    const rows = application === "orders" ? writeRows(this.#cluster.folder, sizes) : accounts + payments;
    for (const sql of [...schemaOf(this.#state), "vacuum analyze"]) await this.#cluster.sql(sql);
    await this.#cluster.checkpoint();
    return rows;
  }

  /** PostgreSQL is compiled ahead of time, so it needs no count of calls. */
  async warmUp(load: LoadName, callers: Callers): Promise<void> {
    if (callers === "alone") await this.call(load, callers, 1);
    else if (!this.#pools.has(load)) {
      const scripts = scriptsOf(load, this.#state);
      this.#pools.set(load, await fastestConnections(this.#cluster, scripts, this.#candidates));
    }
  }

  async call(load: LoadName, callers: Callers, seconds: number): Promise<Calls> {
    const connections = callers === "alone" ? 1 : (this.#pools.get(load) ?? 1);
    const [calls, megabytes] = await Promise.all([
      pgbench(this.#cluster, scriptsOf(load, this.#state), connections, seconds),
      sleep(1_000 * seconds * MEMORY_MOMENT).then(() =>
        this.#cluster.primaryPids().map(proportionalMegabytesOf),
      ),
    ]);
    this.#peakMegabytes = Math.max(this.#peakMegabytes, sumOf(megabytes));
    await this.#cluster.awaitStandbys();
    return { ...calls, connections };
  }

  async sizes() {
    const bytes = Number(await this.#cluster.sql("select pg_database_size('postgres')"));
    return { stateMegabytes: bytes / 1e6, peakMegabytes: this.#peakMegabytes };
  }

  async restart(): Promise<void> {
    await this.#cluster.killAndRestart();
    await this.#cluster.sql("create table restarted ()");
  }

  async check(): Promise<void> {
    const { application, sizes } = this.#state;
    if (application === "orders")
      checkConsistency(sizes, JSON.parse(await this.#cluster.sql("select jsonb_agg(audits) from audits")));
  }

  async stop(): Promise<void> {
    this.#cluster.stop();
  }
}
