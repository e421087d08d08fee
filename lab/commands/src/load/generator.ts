import type { Client } from "@destiny/client/calls/client";
import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { drawNearest } from "@destiny/client/calls/nearest";
import { openClient } from "@destiny/client/calls/open-client";
import { type ClusterDescription, parseClusterDescription } from "@destiny/client/cluster-description";
import { LinkPool } from "@destiny/client/links/link-pool";
import { openProofVerifier } from "@destiny/client/proof-verifier";
import { fromHex } from "@destiny/core/wire/hex";
import { throughRelay } from "@destiny/node/network/dial-relay";
import type { GeneratorPlan, LoadSample } from "./protocol.ts";
import { Workload } from "./workload.ts";

/** The pause after an error, so that clients do not flood a cluster that refuses them. */
const ERROR_PAUSE_MILLIS = 100;
/** The most connections that are opened at once, because each costs both sides a handshake. */
const CONNECTING_MAX = 32;

/**
 * Closed-loop load: every client has one request in flight, and sends the next once it has a verified answer.
 */
export class Generator {
  readonly #clients: readonly Client[];
  readonly #workload: Workload;
  readonly #bundle: number;
  /** The region of each client; empty without a WAN. */
  readonly #places: readonly number[];
  readonly #release: () => Promise<void>;
  #running = false;
  #loops: readonly Promise<void>[] = [];
  #latencies: number[] = [];
  #regions: number[] = [];
  #errors = new Map<string, number>();
  #cpu = process.cpuUsage();

  private constructor(plan: GeneratorPlan, clients: readonly Client[], release: () => Promise<void>) {
    this.#clients = clients;
    this.#workload = new Workload(plan);
    this.#bundle = plan.bundle;
    this.#places = plan.wan?.regions ?? [];
    this.#release = release;
  }

  /** Connects all clients, which share connections and one verifier. Rejects if a client cannot connect. */
  static async open(plan: GeneratorPlan, log: (line: string) => void): Promise<Generator> {
    const cluster = parseClusterDescription(plan.cluster);
    const { proofs, close } = await openProofVerifier(cluster, log);
    const { deadlineMillis } = plan;
    const placeOf = await placesOf(plan, cluster);
    const clients: Client[] = [];
    const waiting = [...plan.seeds.entries()];
    const connectSome = async (): Promise<void> => {
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
        const [index, hex] = next;
        const seed = fromHex(hex);
        const options = { cluster, deadlineMillis, pipeline: 1, seed, ...placeOf(index) };
        clients[index] = await openClient(proofs === null ? options : { ...options, proofs });
      }
    };
    await Promise.all(Array.from({ length: CONNECTING_MAX }, connectSome));
    return new Generator(plan, clients, close);
  }

  /** The number of messages received that no correct replica would send. */
  get misbehaviour(): number {
    let count = 0;
    for (const { misbehaviour } of this.#clients) for (const each of misbehaviour.values()) count += each;
    return count;
  }

  go(): void {
    this.#running = true;
    this.#loops = this.#clients.map((client, index) => this.#loop(client, this.#places[index]));
  }

  /** Returns the measurements since the last sample, and resets them. */
  sample(): LoadSample {
    const { user, system } = process.cpuUsage(this.#cpu);
    const sample = {
      commands: this.#latencies.length * this.#bundle,
      latenciesMicros: Uint32Array.from(this.#latencies),
      regions: this.#regions,
      errors: this.#errors,
      cpuMicros: user + system,
    };
    this.#cpu = process.cpuUsage();
    this.#latencies = [];
    this.#regions = [];
    this.#errors = new Map();
    return sample;
  }

  /** Stops sending, and waits for the requests in flight. */
  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#loops);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.#release();
  }

  async #loop(client: Client, region: number | undefined): Promise<void> {
    while (this.#running) {
      const startedAt = performance.now();
      const error = await this.#submit(client);
      if (error === null) {
        this.#latencies.push((performance.now() - startedAt) * 1000);
        if (region !== undefined) this.#regions.push(region);
      } else {
        this.#errors.set(error, (this.#errors.get(error) ?? 0) + this.#bundle);
        await new Promise((resolve) => setTimeout(resolve, ERROR_PAUSE_MILLIS));
      }
    }
  }

  /** Submits one request. Returns the name of the error, or null on success. */
  async #submit(client: Client): Promise<string | null> {
    try {
      const { outcomes } = await client.submit(this.#workload.request());
      return outcomes.every(({ ok }) => ok) ? null : "OperationFailedError";
    } catch (error) {
      return error instanceof Error ? error.name : String(error);
    }
  }
}

/**
 * Returns a function that gives a client's connections and coordinator, by the client's position in the plan.
 */
async function placesOf(
  { wan, deadlineMillis, sharesKey }: GeneratorPlan,
  cluster: ClusterDescription,
): Promise<(client: number) => Pick<ConnectOptions, "links" | "coordinator">> {
  if (wan !== undefined) {
    const linksIn = regionalLinks(cluster, wan.relayPort);
    // Each client begins at the replica of its key. On limited links it may move, as other clients do.
    const choice = wan.isLimited ? {} : ({ coordinator: "assigned" } as const);
    return (client) => ({ links: linksIn(wan.regions[client] ?? 0), ...choice });
  }
  const links = new LinkPool(cluster);
  // All clients are on this machine, so the nearest coordinator is chosen once for all of them.
  const nearest = await drawNearest(cluster, AbortSignal.timeout(deadlineMillis));
  return (client) => ({
    links,
    coordinator: nearest ?? (sharesKey ? client % cluster.faults.n : "assigned"),
  });
}

/**
 * Returns a function that gives the pool of connections for the clients of one region. Each pool dials
 * through the relay.
 */
function regionalLinks(cluster: ClusterDescription, relayPort: number): (region: number) => LinkPool {
  const pools: LinkPool[] = [];
  return (region) => {
    pools[region] ??= new LinkPool(cluster, { openSocket: throughRelay(relayPort, { region }) });
    return pools[region];
  };
}
