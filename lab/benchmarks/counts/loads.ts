import { connectClient, programOf } from "../applications/application-client.ts";
import { APPLICATION_OF } from "../applications/loads.ts";
import type { BenchCluster } from "../cluster/bench-cluster.ts";
import { type Clients, HTTP_CALLS, type HttpCall, httpClients, signingClients } from "../cluster/clients.ts";
import { grpcClients } from "../cluster/grpc-clients.ts";
import { sizesOf } from "../orders/workload.ts";

/** The states are small, so that a count takes seconds. Order entry has about 2,400 rows. */
const STATE = { accounts: 2_000, payments: 0, sizes: sizesOf(1, 0.004) };

/** A load in rounds: the clients send their next requests when all have their answers. */
export interface Load {
  readonly name: string;
  /** The commands in each request. */
  readonly bundle: number;
  /** The requests of each client that take a few seconds together. */
  readonly rounds: number;
  /** The service that the cluster must run, if not the key-value store. */
  readonly program?: string | undefined;
  /** Whether the clients call `destiny gateway`, and not replica 0. */
  readonly usesGateway?: boolean;
  connect(cluster: BenchCluster): Promise<Clients>;
}

/** Parses `CLIENTSxBUNDLE`, such as `16x200`, or `CALL-CONNECTIONS` for the gateway, such as `put-64`. `gateway-put-64` and `grpc-put-64` use `destiny gateway`. */
export function parseLoad(name: string): Load {
  const [, clients, commands] = /^([1-9]\d*)x([1-9]\d*)$/.exec(name) ?? [];
  if (clients !== undefined) {
    const count = Number(clients);
    const bundle = Number(commands);
    const rounds = roundsOf(count * bundle);
    return { name, bundle, rounds, connect: (cluster) => signingClients(cluster, count, bundle) };
  }
  const [, verified, call = "", connections] = /^(gateway-)?(.+)-([1-9]\d*)$/.exec(name) ?? [];
  const count = Number(connections);
  if (name === `pay-${count}`) return serviceLoad(name, "pay", 1, count);
  if (name === `users-pay-${count}`) return serviceLoad(name, "pay", count, 1);
  if (name === `orders-${count}`) return serviceLoad(name, "orders", 1, count);
  if (call === "grpc-put" || call === "grpc-range") {
    const method = call === "grpc-put" ? "Put" : "Range";
    return {
      name,
      bundle: 1,
      rounds: roundsOf(count),
      usesGateway: true,
      connect: async (cluster) => grpcClients((await cluster.standaloneGateway()).etcdUrl, count, method),
    };
  }
  if (!Object.hasOwn(HTTP_CALLS, call))
    throw new Error(
      `${name} is no load. Examples: 1x1, 16x200, put-64, get-64, local-get-1, grpc-put-64, pay-64, users-pay-32, orders-25`,
    );
  const connect: Load["connect"] = (cluster) =>
    httpClients(cluster, count, call as HttpCall, verified !== undefined);
  return { name, bundle: 1, rounds: roundsOf(count), usesGateway: verified !== undefined, connect };
}

function serviceLoad(name: string, load: "pay" | "orders", users: number, callsEach: number): Load {
  const application = APPLICATION_OF[load];
  const connect: Load["connect"] = async (cluster) => {
    const open = () => connectClient(cluster, { ...STATE, application }, { coordinator: 0 });
    const first = await open();
    if ((await first.stored?.()) === 0) await first.fill();
    const clients = [first, ...(await Promise.all(Array.from({ length: users - 1 }, open)))];
    return {
      senders: clients.flatMap((client) =>
        Array.from({ length: callsEach }, () => async () => void (await client.call(load))),
      ),
      async close() {
        try {
          await first.check?.();
        } finally {
          await Promise.all(clients.map((client) => client.close()));
        }
      },
    };
  };
  // The rounds are few, because the counts grow with the stored payments.
  const rounds = { pay: users * callsEach < 16 ? 24 : 12, orders: Math.ceil(200 / callsEach) }[load];
  return { name, bundle: 1, rounds, program: programOf(application), connect };
}

function roundsOf(commandsPerRound: number): number {
  if (commandsPerRound < 16) return 64;
  return commandsPerRound < 1_000 ? 16 : 8;
}
