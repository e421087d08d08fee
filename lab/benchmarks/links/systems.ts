// The measured clusters. Their files are in the working directory.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fetchStatuses } from "@destiny/cli/cluster/statuses";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { sumOf } from "../cluster/statistics.ts";
import { leaderOf } from "../peers/etcd-cluster.ts";
import { ADDRESS_TEMPLATE, type Hosts, outputOf } from "./hosts.ts";

const START_MILLIS = 180_000;
const GATEWAY_HTTP = "127.0.0.1:7080";
const GATEWAY = "127.0.0.1:2379";

/** Resolves only if the cluster has accepted the put. */
export type Put = (key: string, value: Buffer) => Promise<unknown>;

/** A running cluster. */
export interface System {
  connect(): Promise<Put>;
  /** Where etcd's clients connect: etcd's leader, or a verifying gateway that this call starts. */
  etcdEndpoint(): Promise<string>;
  /** The view changes so far, or for etcd the elections. */
  viewChanges(): Promise<number>;
}

/** Starts `etcd` or a protocol on all hosts. */
export function startSystem(name: string, hosts: Hosts): Promise<System> {
  return name === "etcd" ? startEtcd(hosts) : startProtocol(name, hosts);
}

/** A client of etcd's gRPC API, with one connection. */
export function etcdClient(endpoint: string): Put {
  // The default policies repeat failed puts, and send nothing for five seconds after three failures.
  const once = { execute: (call: (context: object) => unknown) => call({}) } as never;
  const client = new Etcd3({ hosts: endpoint, faultHandling: { host: () => once, global: once } });
  return (key, value) => client.put(key).value(value).exec();
}

function destiny(line: string): string[] {
  return [
    process.execPath,
    join(import.meta.dirname, "../../../packages/cli/dist/main.js"),
    ...line.split(" "),
  ];
}

async function startProtocol(protocol: string, hosts: Hosts): Promise<System> {
  const n = hosts.addresses.length;
  await outputOf(
    destiny(
      `init --protocol ${protocol} --replicas ${n} --dir cluster --host-template ${ADDRESS_TEMPLATE} --base-port 7000 --anyone`,
    ),
  );
  for (const id of hosts.addresses.keys()) hosts.start(id, destiny(`start --config cluster/replica-${id}`));
  const genesis = readGenesis("cluster/genesis.json");
  await started(hosts, async () =>
    (await fetchStatuses(genesis)).every((status) => status?.links.length === n - 1),
  );
  return {
    async connect() {
      const connection = await connect("cluster/client.json", { key: randomBytes(32) });
      return (key, value) => connection.put(key, value);
    },
    async etcdEndpoint() {
      await outputOf(destiny("key new gateway.key"));
      hosts.start(
        null,
        destiny(
          `gateway --dir cluster --key gateway.key --without-token --listen ${GATEWAY_HTTP} --etcd ${GATEWAY}`,
        ),
      );
      await started(hosts, async () => (await fetch(`http://${GATEWAY_HTTP}/readyz`)).ok);
      return GATEWAY;
    },
    async viewChanges() {
      const statuses = (await fetchStatuses(genesis)).filter((status) => status !== null);
      if (statuses.length === 0) throw new Error("no replica answers");
      return Math.max(
        ...statuses.map(({ instances }) => sumOf(instances.map(({ viewChanges }) => viewChanges))),
      );
    },
  };
}

async function startEtcd(hosts: Hosts): Promise<System> {
  const members = hosts.addresses.map((address) => ({
    name: address,
    client: `http://${address}:2379`,
    peer: `http://${address}:2380`,
  }));
  for (const [id, { name, client, peer }] of members.entries()) {
    hosts.start(id, [
      ...[
        "etcd",
        "--name",
        name,
        "--initial-cluster",
        members.map((each) => `${each.name}=${each.peer}`).join(","),
      ],
      ...["--listen-client-urls", client, "--advertise-client-urls", client],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      // Five times the defaults, so that heartbeats take little of a full link and their delay causes no election.
      ...["--heartbeat-interval", "500", "--election-timeout", "5000"],
    ]);
  }
  const leader = await leaderOf(members.map(({ client }) => client));
  const { maintenance } = new Etcd3({ hosts: leader });
  return {
    connect: async () => etcdClient(leader),
    etcdEndpoint: async () => leader,
    async viewChanges() {
      const { raftTerm } = await maintenance.status();
      return Number(raftTerm);
    },
  };
}

async function started(hosts: Hosts, isReady: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + START_MILLIS;
  while (!(await isReady().catch(() => false))) {
    hosts.expectRunning();
    if (performance.now() > end)
      throw new Error(`the servers were not ready after ${START_MILLIS / 1_000} s`);
    await sleep(300);
  }
}
