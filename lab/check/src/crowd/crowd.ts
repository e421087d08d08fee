import type { Calls } from "@destiny/client/calls/calls";
import { CONNECT_DEFAULTS } from "@destiny/client/calls/connect-options";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { newClusterParameters } from "@destiny/core/parameters";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { type Address, constantLatency } from "@destiny/simulator/network/latency";
import { LinkedCluster } from "../links/linked-cluster.ts";
import { LinksMeter } from "../links/links-meter.ts";
import { PutLoad } from "../links/put-load.ts";
import { BYTES_PER_MEGABIT, DELAYS } from "../links/simulate-links.ts";
import { startClient, verifierOf } from "../links/simulated-client.ts";
import { SimulatedLinks } from "../links/simulated-links.ts";
import type { CrowdPlan } from "./crowd-plan.ts";
import { Ledger } from "./ledger.ts";

/** Estimates with all headers: the two flights of TLS, then the client's hello and the replica's welcome. */
const HANDSHAKE_BYTES = [600, 1_100, 450, 300];
const USERS_STREAM = 999;
const CALL_OPTIONS = { deadlineMillis: CONNECT_DEFAULTS.deadlineMillis, resultBytesMax: 1 };

interface User {
  readonly calls: Calls;
  readonly links: SimulatedLinks;
}

/** A running cluster, and users who begin puts at random times, whatever becomes of their earlier ones. */
export class Crowd {
  readonly cluster: LinkedCluster;
  readonly ledger: Ledger = new Ledger(() => this.now);
  readonly meter: LinksMeter;
  readonly #plan: CrowdPlan;
  readonly #random: Random;
  readonly #users: User[] = [];
  #keys = 0;

  constructor(plan: CrowdPlan) {
    const { replicas: n, seed } = plan;
    const rate = plan.mbit * BYTES_PER_MEGABIT;
    const cluster = new LinkedCluster({
      n,
      seed,
      delays: DELAYS,
      protocol: present(loadedProtocol(plan.protocol), "a known protocol"),
      parameters: newClusterParameters(n, { replies: "proven" }),
      latency: () => constantLatency(plan.rtt * 500),
      mesh: { rates: new Array<number>(n).fill(rate) },
    });
    this.#plan = plan;
    this.cluster = cluster;
    const { createService, world, timing } = cluster;
    this.#random = world.random.fork(USERS_STREAM);
    this.meter = new LinksMeter(cluster, new PutLoad(timing, this.#random), {
      valueBytes: plan.bytes,
      rate,
    });
    cluster.createService = () => this.ledger.watch(createService());
    world.start();
  }

  /** In seconds. */
  get now(): number {
    return this.cluster.timing.runningMillis() / 1_000;
  }

  /** Connects all users, one after the other. */
  async gather(seconds: number): Promise<void> {
    const { timing } = this.cluster;
    const { users } = this.#plan;
    for (let user = 0; user < users; user += 1)
      timing.after((1_000 * seconds * user) / users, () => this.#connect());
    await timing.run(seconds * 1e6);
  }

  /** Runs for a second, in which users begin this many puts on average. */
  async offer(puts: number): Promise<void> {
    const { timing } = this.cluster;
    const gap = (): number => (-1_000 * Math.log((this.#random.next() + 0.5) / 2 ** 32)) / puts;
    for (let at = gap(); at < 1_000; at += gap()) timing.after(at, () => this.#put());
    await timing.run(1e6);
  }

  change(how: "crash" | "restart", replicas: readonly ReplicaId[]): void {
    for (const replica of replicas) {
      this.cluster[how](replica);
      for (const { links } of this.#users) links.onReplicaChanged(replica);
    }
  }

  #put(): void {
    const { calls } = present(this.#users[this.#random.below(this.#users.length)], "a user");
    void this.ledger.call(this.#plan.bytes, (operation) => calls.execute(operation, CALL_OPTIONS));
  }

  #connect(): void {
    const { cluster } = this;
    const { spread, rtt } = this.#plan;
    const number = this.#users.length;
    const first = spread ? number % cluster.n : 0;
    const id = this.#keyAt(first);
    const links = new SimulatedLinks(cluster, cluster.timing, id, () => rtt * 1_000);
    links.judge = (replica) =>
      new Promise((welcome) => this.#exchange(links.address, replica, HANDSHAKE_BYTES, () => welcome(null)));
    const client = startClient(cluster, {
      id,
      first,
      pool: links,
      random: this.#random.fork(number),
      timing: cluster.timing.ofNewProcess(),
      proofs: verifierOf(cluster),
    });
    cluster.clients.push(client);
    this.#users.push({ calls: client.calls, links });
  }

  /** Carries packets of these sizes back and forth. */
  #exchange(from: Address, to: Address, [bytes, ...later]: readonly number[], done: () => void): void {
    const { world, timing } = this.cluster;
    if (bytes === undefined) timing.after(0, done);
    else world.mesh?.interfaces.carry(from, to, bytes, () => this.#exchange(to, from, later, done));
  }

  #keyAt(coordinator: ReplicaId): Digest {
    for (;;) {
      const key = this.cluster.world.trust.clientKey(this.#keys++);
      if (defaultCoordinatorOf(key, this.cluster.n) === coordinator) return key;
    }
  }
}
