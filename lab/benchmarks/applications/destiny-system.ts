import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { watchBusiestThread } from "@destiny/operator/local/resource-use";
import { projectOf } from "../cluster/against.ts";
import { BenchCluster, type ClusterPlan } from "../cluster/bench-cluster.ts";
import { makeCalls, timeArrivals, timeCalls } from "../cluster/clients.ts";
import { cpuMillisOf, peakMegabytesOf } from "../cluster/processes.ts";
import { largest, sumOf } from "../cluster/statistics.ts";
import * as ownLibrary from "./application-client.ts";
import type { Callers, Calls, LoadName, State, System } from "./loads.ts";

type Client = ownLibrary.ApplicationClient;

/** How many users call, and how often they do so together at the light load. */
export interface Demand {
  readonly users: number;
  /** The users of the callers `crowd`. */
  readonly crowd: number;
  readonly rate: number;
}

const BUNDLING_CONNECTIONS = 4;
/** Handshakes beyond what a replica accepts at once would be refused and repeated. */
const CONNECTING_MAX = 64;

/** Starts a cluster with the defaults of `destiny init`. */
export async function startDestiny(plan: ClusterPlan, state: State, demand: Demand): Promise<System> {
  const { programOf, connectClient } = plan.checkout ? await libraryOf(plan.checkout) : ownLibrary;
  const cluster = await BenchCluster.start({ ...plan, program: programOf(state.application) });
  return new DestinySystem(cluster, () => connectClient(cluster, state), demand);
}

/** The services and their clients, with the packages of another build. */
function libraryOf(checkout: string): Promise<typeof ownLibrary> {
  const project = projectOf(checkout, ["applications", "orders", "cluster"]);
  return import(join(project, "applications/application-client.ts"));
}

class DestinySystem implements System {
  readonly #cluster: BenchCluster;
  readonly #connect: () => Promise<Client>;
  readonly #demand: Demand;
  readonly #clients: Client[] = [];
  /** The payments and orders of the filling, and those of the clients that are closed. */
  #acknowledged = 0;

  constructor(cluster: BenchCluster, connect: () => Promise<Client>, demand: Demand) {
    this.#cluster = cluster;
    this.#connect = connect;
    this.#demand = demand;
  }

  cpuMillis(): number {
    return cpuMillisOf(this.#cluster.serverPids) / this.#cluster.replicaPids.length;
  }

  watchBusiestThread(): () => number {
    return watchBusiestThread(this.#cluster.serverPids);
  }

  async fill(): Promise<number> {
    const client = await this.#onlyClient();
    const rows = await client.fill();
    this.#acknowledged = (await client.stored?.()) ?? 0;
    return rows;
  }

  async warmUp(load: LoadName, callers: Callers, calls: number): Promise<void> {
    const { users, crowd } = this.#demand;
    await this.#keepClients({ alone: 1, light: users, users, crowd, bundled: BUNDLING_CONNECTIONS }[callers]);
    // A key's first call costs more, and at the light load many keys would make it only in a turn.
    await makeCalls(this.#callersOf(load, "crowd"), this.#clients.length);
    await makeCalls(this.#callersOf(load, callers === "light" ? "alone" : callers), calls);
  }

  async call(load: LoadName, callers: Callers, seconds: number): Promise<Calls> {
    const { rate } = this.#demand;
    const connections = this.#clients.length;
    const calls = this.#callersOf(load, callers);
    const start = performance.now();
    const times = await (callers === "light"
      ? timeArrivals(calls, seconds, rate)
      : timeCalls(calls, seconds));
    return { times, connections, perSecond: (1_000 * times.length) / (performance.now() - start) };
  }

  async sizes() {
    const metrics = (await this.#cluster.metrics()).join("\n");
    return {
      stateMegabytes: Number(/^destiny_stored_bytes\{.*kind="state".*\} (.+)/m.exec(metrics)?.[1]) / 1e6,
      peakMegabytes: largest(this.#cluster.replicaPids.map(peakMegabytesOf)),
    };
  }

  async restart(): Promise<void> {
    await this.#keepClients(0);
    await this.#cluster.killAndRestart();
    await (await this.#onlyClient()).write();
  }

  async check(): Promise<void> {
    const client = await this.#onlyClient();
    const stored = (await client.stored?.()) ?? 0;
    const expected = this.#acknowledged + (client.acknowledged?.() ?? 0);
    if (stored !== expected) throw new Error(`${stored} payments and orders are stored, and not ${expected}`);
    await client.check?.();
  }

  async stop(): Promise<void> {
    await this.#keepClients(0);
    this.#cluster.stop();
  }

  /** A function for each call that is under way. The users of a crowd wait in a queue for their turns. */
  #callersOf(load: LoadName, callers: Callers): (() => Promise<unknown>)[] {
    const clients = this.#clients;
    const length = callers === "alone" ? 1 : this.#demand.users;
    const waiting = [...clients];
    const callNext = async (): Promise<void> => {
      const client = present(waiting.shift(), "a user without a call");
      await client.call(load);
      waiting.push(client);
    };
    if (callers === "crowd") return Array.from({ length: Math.min(length, clients.length) }, () => callNext);
    return Array.from({ length }, (_, at) => {
      const client = present(clients[at % clients.length], "a client of the warm-up");
      return () => client.call(load);
    });
  }

  async #onlyClient(): Promise<Client> {
    await this.#keepClients(1);
    return present(this.#clients[0], "a client");
  }

  /** Opens or closes connections until so many are left. */
  async #keepClients(count: number): Promise<void> {
    const spare = this.#clients.splice(count);
    this.#acknowledged += sumOf(spare.map((client) => client.acknowledged?.() ?? 0));
    await Promise.all(spare.map((client) => client.close()));
    const connect = async () => this.#clients.push(await this.#connect());
    await makeCalls(
      Array.from({ length: CONNECTING_MAX }, () => connect),
      count - this.#clients.length,
    );
  }
}
