import type { Client } from "@destiny/client/calls/client";
import type { Protocol } from "@destiny/core/catalogue";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { KeyValue } from "@destiny/core/key-value/key-value";
import { newClusterParameters } from "@destiny/core/parameters";
import type { Replica } from "@destiny/core/replica/replica";
import type { ReplicaParts } from "@destiny/simulator/cluster/replica-cluster";
import { LinkedCluster } from "../links/linked-cluster.ts";
import { DELAYS } from "../links/simulate-links.ts";

const ROUND_TRIP: Micros = 100_000;
const WITHIN_SITE: Micros = 200;
const SECOND: Micros = 1_000_000;
const SECONDS_MAX = 60;

/** Its replicas agree on a time, which leases need. */
class ClusterWithClocks extends LinkedCluster {
  protected override createReplica(parts: ReplicaParts<KeyValue>): Replica {
    const { world } = this;
    const members = world.trust.identities?.(0, world.host(0).subsystem)?.genesis ?? [];
    return super.createReplica({
      ...parts,
      hostKeys: members.map(({ hostKey }) => hostKey),
      clock: () => world.clockOf(parts.self),
      monotonicClock: () => world.monotonicClockOf(parts.self),
    });
  }
}

interface SitesOptions {
  readonly roundTrip?: Micros;
  readonly featureLevel?: number;
  policyOf?(cluster: LinkedCluster): LinkedCluster["clientPolicy"];
}

/** Correct replicas of the store at sites that are a round trip apart, 100 ms by default. Bandwidth has no limit. */
export class Sites {
  readonly cluster: LinkedCluster;
  /** By network address. */
  readonly #sites: ReplicaId[];
  readonly #roundTrip: Micros;

  constructor(
    protocol: Protocol,
    n: number,
    createService?: LinkedCluster["createService"],
    { roundTrip = ROUND_TRIP, featureLevel = NEWEST_FEATURE_LEVEL, policyOf }: SitesOptions = {},
  ) {
    this.#roundTrip = roundTrip;
    const sites = Array.from({ length: n }, (_, self) => self);
    this.#sites = sites;
    this.cluster = new ClusterWithClocks({
      protocol,
      n,
      seed: 1,
      delays: DELAYS,
      mesh: { rates: [] },
      parameters: { ...newClusterParameters(n, { replies: "proven" }), featureLevel },
      latency: () => ({ micros: (from, to) => this.#roundTripOf(sites[from], sites[to]) / 2 }),
    });
    if (createService !== undefined) this.cluster.createService = createService;
    this.cluster.clientPolicy = policyOf?.(this.cluster);
    this.cluster.world.start();
  }

  /** Connects a client at the site of a replica, which is its coordinator. */
  connect(site: ReplicaId, userOf?: Parameters<LinkedCluster["connect"]>[3]): Client {
    this.#sites.push(site);
    this.cluster.connect((replica) => this.#roundTripOf(site, replica), site, {}, userOf);
    return present(this.cluster.clients.at(-1), "a client");
  }

  /** Lets a second pass, makes a call, and returns its duration in round trips, to one decimal place. */
  async roundTrips(call: () => Promise<unknown>): Promise<number> {
    const { timing, world } = this.cluster;
    await timing.run(SECOND);
    const began = world.engine.now;
    let ended: Micros | undefined;
    const end = (): void => {
      ended = world.engine.now;
    };
    const result = call();
    result.then(end, end);
    for (let second = 0; ended === undefined; second += 1) {
      invariant(second < SECONDS_MAX, "a call ends");
      await timing.run(SECOND);
    }
    await result;
    return Math.round((10 * (ended - began)) / this.#roundTrip) / 10;
  }

  #roundTripOf(site: ReplicaId | undefined, other: ReplicaId | undefined): Micros {
    return site === other ? WITHIN_SITE : this.#roundTrip;
  }
}
