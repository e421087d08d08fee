// The clients of the benchmarks. All of them use replica 0, which clients also choose by themselves among equally near replicas.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { openClient } from "@destiny/client/calls/open-client";
import { LinkPool } from "@destiny/client/links/link-pool";
import { openProofVerifier } from "@destiny/client/proof-verifier";
import { Workload } from "@destiny/commands/load/workload";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { toDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { BenchCluster } from "./bench-cluster.ts";

export const VALUE_BYTES = 512;
export const KEYS = 10_000;
/** Two clusters that share a slow machine can keep a bundle waiting for longer than a client does by default. */
const DEADLINE_MILLIS = 120_000;
const VALUE = randomBytes(VALUE_BYTES);

/** The HTTP calls of the benchmarks. All use one key, as the load on etcd does. */
export const HTTP_CALLS = {
  put: { method: "PUT", path: "/kv/load-0" },
  get: { method: "GET", path: "/kv/load-0" },
  "local-get": { method: "GET", path: "/kv/load-0?consistency=local" },
} as const;

export type HttpCall = keyof typeof HTTP_CALLS;

/** Connected clients. */
export interface Clients {
  /** For each client, a function that sends one request and waits for the answer. It rejects unless the request has succeeded. */
  readonly senders: readonly (() => Promise<void>)[];
  close(): Promise<void>;
}

/** Clients as in `destiny load`: each has its own key and signs `bundle` puts at once, and all share their connections. */
export async function signingClients(
  cluster: BenchCluster,
  count: number,
  bundle: number,
  keys = KEYS,
): Promise<Clients> {
  const { description } = cluster;
  const { proofs, close } = await openProofVerifier(description, () => undefined);
  const shared = { cluster: description, links: new LinkPool(description), ...(proofs && { proofs }) };
  const clients = await Promise.all(
    Array.from({ length: count }, () =>
      openClient({ ...shared, pipeline: 1, coordinator: "assigned", seed: seedFor(0, description.faults.n) }),
    ),
  );
  const workload = new Workload({ payloadBytes: VALUE_BYTES, keys, bundle });
  return {
    senders: clients.map((client) => async () => {
      const { outcomes } = await client.submit(workload.request(), { deadlineMillis: DEADLINE_MILLIS });
      if (!outcomes.every(({ ok }) => ok)) throw new Error("the cluster has refused a put");
    }),
    async close() {
      await Promise.all(clients.map((client) => client.close()));
      await close();
    },
  };
}

/** Clients of replica 0's gateway or of `destiny gateway`, each with one HTTP/1.1 connection. */
export async function httpClients(
  cluster: BenchCluster,
  count: number,
  call: HttpCall,
  isVerified = false,
): Promise<Clients> {
  await writeHttpKey(cluster);
  const gateway = isVerified ? (await cluster.standaloneGateway()).url : cluster.gateway;
  const agent = new Agent({ keepAlive: true });
  return {
    senders: Array.from({ length: count }, () => () => callGateway(gateway, call, agent)),
    close: async () => agent.destroy(),
  };
}

/** Writes the key of {@link HTTP_CALLS}, so that reads find a value. */
export function writeHttpKey({ gateway }: BenchCluster): Promise<void> {
  return callGateway(gateway, "put", false);
}

async function callGateway(gateway: string, call: HttpCall, agent: Agent | false): Promise<void> {
  const { method, path } = HTTP_CALLS[call];
  const sent = request(gateway + path, { method, agent }).end(method === "PUT" ? VALUE : undefined);
  const [answer] = (await once(sent, "response")) as [IncomingMessage];
  const body = Buffer.concat(await answer.toArray());
  const { statusCode = 0 } = answer;
  if (statusCode >= 300) throw new Error(`${method} ${path} got the status ${statusCode}: ${body}`);
}

/** Each caller makes one call after the other. Returns the milliseconds of all calls. */
export async function timeCalls(
  callers: readonly (() => Promise<unknown>)[],
  seconds: number,
): Promise<number[]> {
  const times: number[] = [];
  const end = performance.now() + 1_000 * seconds;
  await Promise.all(
    callers.map(async (call) => {
      for (let start = performance.now(); start < end; start = performance.now()) {
        await call();
        times.push(performance.now() - start);
      }
    }),
  );
  return times;
}

/** Each caller makes one call after the other, until all together have made so many. */
export async function makeCalls(callers: readonly (() => Promise<unknown>)[], count: number): Promise<void> {
  let left = count;
  await Promise.all(
    callers.map(async (call) => {
      while (left-- > 0) await call();
    }),
  );
}

/** Random callers call at random times, whether or not earlier calls are answered. Returns the milliseconds of all calls. */
export async function timeArrivals(
  callers: readonly (() => Promise<unknown>)[],
  seconds: number,
  perSecond: number,
): Promise<number[]> {
  const calls = Array.from({ length: seconds * perSecond }, async () => {
    await sleep(1_000 * seconds * Math.random());
    const start = performance.now();
    await callers[Math.floor(callers.length * Math.random())]?.();
    return performance.now() - start;
  });
  const [times] = await Promise.all([Promise.all(calls), sleep(1_000 * seconds)]);
  return times;
}

/** Draws random seeds until the key's default coordinator is this replica. */
function seedFor(coordinator: number, n: number): Uint8Array {
  const { publicKeyFromSeed } = openEd25519();
  for (;;) {
    const seed = Uint8Array.from(randomBytes(32));
    if (defaultCoordinatorOf(toDigest(publicKeyFromSeed(seed)), n) === coordinator) return seed;
  }
}
