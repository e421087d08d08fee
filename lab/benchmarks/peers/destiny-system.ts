import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "destiny";
import { BenchCluster, type ClusterPlan } from "../cluster/bench-cluster.ts";
import {
  type Clients,
  HTTP_CALLS,
  type HttpCall,
  KEYS,
  makeCalls,
  signingClients,
  VALUE_BYTES,
  writeHttpKey,
} from "../cluster/clients.ts";
import { EtcdApiTurns } from "./etcd-api-turns.ts";
import { runH2load } from "./h2load.ts";
import { isRead, type Load } from "./loads.ts";
import { answersWithin, type Figures, LEAD_IN_MILLIS, measure, type System } from "./turn.ts";

const CONNECTIONS = 4;

/** Starts a cluster of Destiny, which takes every load. */
export async function startDestiny(plan: ClusterPlan): Promise<System> {
  const cluster = await BenchCluster.start(plan);
  await writeHttpKey(cluster);
  const etcdApi = new EtcdApiTurns(plan);
  return {
    takes: () => true,
    fill: (load) => fill(cluster, load),
    turn: (load, seconds) =>
      load.way === "grpc-put" || load.way === "grpc-range"
        ? etcdApi.turn(load, seconds)
        : turn(cluster, load, load.way, seconds),
    stop: () => {
      cluster.stop();
      etcdApi.stop();
    },
  };
}

async function fill(cluster: BenchCluster, { clients, bundle, keys }: Load): Promise<void> {
  if (keys === undefined) return;
  const { senders, close } = await signingClients(cluster, clients, bundle, keys);
  await makeCalls(senders, Math.ceil(keys / bundle)).finally(close);
}

async function turn(
  cluster: BenchCluster,
  load: Load,
  way: Exclude<Load["way"], `grpc-${string}`>,
  seconds: number,
): Promise<Figures> {
  const { clients, bundle, keys } = load;
  if (way !== "keys" && way !== "connections") return httpTurn(cluster, load, way, seconds);
  const connected =
    way === "keys" ? signingClients(cluster, clients, bundle, keys) : connections(cluster, clients);
  return libraryTurn(cluster, load, await connected, seconds);
}

async function httpTurn(
  cluster: BenchCluster,
  load: Load,
  call: HttpCall,
  seconds: number,
): Promise<Figures> {
  const { method, path } = HTTP_CALLS[call];
  const gateway = load.isVerified ? (await cluster.standaloneGateway()).url : cluster.gateway;
  const servers = cluster.serverPids.concat(cluster.gatewayPid ?? []);
  const calls = {
    url: gateway + path,
    body: isRead(load) ? undefined : randomBytes(VALUE_BYTES),
    options: ["--h1", "-c", `${load.clients}`, "-H", `:method: ${method}`],
    answerBytes: isRead(load) ? VALUE_BYTES : 0,
  };
  // Calls that were under way at the end of the last turn execute before this put does, so their slots are not counted.
  await writeHttpKey(cluster);
  const { executed } = await cluster.status();
  const figures = await measure(load, servers, () => runH2load(cluster.folder, calls, seconds));
  return { ...figures, slots: (await cluster.status()).executed - executed };
}

async function libraryTurn(
  cluster: BenchCluster,
  load: Load,
  clients: Clients,
  seconds: number,
): Promise<Figures> {
  const latencies: number[] = [];
  let isRunning = true;
  const loops = clients.senders.map(async (send) => {
    while (isRunning) {
      const start = performance.now();
      await send();
      latencies.push(performance.now() - start);
    }
  });
  const measuring = sleep(LEAD_IN_MILLIS)
    .then(() => measure(load, cluster.serverPids, () => answersWithin(seconds, latencies)))
    .finally(() => {
      isRunning = false;
    });
  try {
    const [figures] = await Promise.all([measuring, ...loops]);
    return figures;
  } finally {
    await Promise.allSettled([measuring, ...loops]);
    await clients.close();
  }
}

/** A few `connect()` clients that share the calls, as application servers do. */
async function connections({ description }: BenchCluster, calls: number): Promise<Clients> {
  const all = await Promise.all(Array.from({ length: CONNECTIONS }, () => connect(description)));
  const value = randomBytes(VALUE_BYTES);
  let puts = 0;
  const senders = all.map((connection) => async () => {
    puts += 1;
    await connection.put(`load-${puts % KEYS}`, value);
  });
  return {
    senders: Array.from({ length: calls / CONNECTIONS }, () => senders).flat(),
    async close() {
      await Promise.all(all.map((connection) => connection.close()));
    },
  };
}
