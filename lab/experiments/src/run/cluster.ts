import type { Protocol } from "@destiny/core/catalogue";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { type Digest, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { type Parameters, repliesOf } from "@destiny/core/parameters";
import { STATUS_TIMER } from "@destiny/core/replica/base/root-timers";
import { Replica } from "@destiny/core/replica/replica";
import { toHex } from "@destiny/core/wire/hex";
import { World } from "@destiny/simulator/cluster/world";
import { Bills } from "@destiny/simulator/machine/bills";
import type { CostProfile } from "@destiny/simulator/machine/cost-profile";
import { ModelledMachine } from "@destiny/simulator/machine/modelled-machine";
import { ModelledSizes } from "@destiny/simulator/machine/modelled-sizes";
import { Pool } from "@destiny/simulator/machine/processors";
import { priceList } from "@destiny/simulator/machine/tariff";
import { type Jitter, Links, type LinksOptions } from "@destiny/simulator/network/links";
import { suitsTimeSlices } from "@destiny/simulator/network/time-slices";
import { Traffic } from "@destiny/simulator/network/traffic";
import type { Recorder } from "@destiny/simulator/recording/recorder";
import { CrashTrust } from "@destiny/simulator/trust/crash-trust";
import { fastDigest } from "@destiny/simulator/trust/fast-digest";
import type { Wan } from "@destiny/system/wan/wan";
import { ClientProcessor } from "../load/client-processor.ts";
import { NullService, REQUEST_BYTES } from "../load/null-service.ts";
import { evaluationParameters } from "./evaluation-parameters.ts";
import { OneOrder } from "./one-order.ts";
import type { Scenario } from "./scenario.ts";

/** Paths between machines of two regions differ by a few parts in a hundred, messages on one path by less. */
const JITTER: Jitter = { pairShare: 0.02, messageShare: 0.01 };

/** Chance on links has a generator of its own. */
const LINKS = 3;

/** Where a cluster runs, and what records it. */
interface Surroundings {
  readonly wan: Wan;
  readonly recorder?: Recorder | undefined;
}

/** The cluster of one run: the production protocol code on modelled machines and a modelled network. */
export class EvaluationCluster {
  readonly world: World;
  readonly faults: FaultModel;
  readonly parameters: Parameters;
  readonly machines: readonly ModelledMachine[];
  readonly services: NullService[] = [];
  readonly sizes: ModelledSizes;
  readonly links: Links;
  readonly traffic: Traffic;
  readonly order: OneOrder;
  /** Where clients work, if that is where replicas do too; else they have all the machines that they want. */
  readonly clientProcessor: ClientProcessor | null;
  readonly profile: CostProfile;
  /** Whether one replica orders what the others disseminate. */
  readonly hasOrderingPrimary: boolean;
  readonly #scenario: Scenario;
  readonly #replicas: Replica[] = [];
  readonly #clients = new Map<ReplicaId, number>();

  constructor(scenario: Scenario, protocol: Protocol, profile: CostProfile, { wan, recorder }: Surroundings) {
    const { replicas: n, seed, unboundedCheckpoints } = scenario;
    this.#scenario = scenario;
    this.profile = profile;
    this.parameters = evaluationParameters(scenario, REQUEST_BYTES);
    this.faults = protocol.faults(n, this.parameters.slowReplicas);
    this.hasOrderingPrimary = /^(dqbft|prime)\b/.test(protocol.ordering.name);
    this.order = new OneOrder(n);
    this.sizes = new ModelledSizes({ ...profile, ...scenario });
    this.traffic = new Traffic(n, { from: 0, to: 0 });
    const common = new Pool(profile.processors.count);
    this.machines = this.#createMachines(protocol, common);
    const requestBytes = REQUEST_BYTES + this.sizes.payloadOfRequest;
    this.clientProcessor = profile.processors.shared
      ? new ClientProcessor(profile, common, requestBytes)
      : null;
    const ordering = this.order.watch(recorder?.watch(protocol.ordering) ?? protocol.ordering);
    this.links = new Links({ ...this.#network(wan), n, random: new Random(seed).fork(LINKS) });
    this.world = new World({
      faults: this.faults,
      seed,
      instances: n + 1,
      trust: new CrashTrust(this.faults, profile.sizes),
      links: () => this.links,
      probe: recorder,
      sizes: this.sizes,
      machine: (self) => present(this.machines[self], "a machine for every replica"),
      durable: profile.disk !== undefined,
      oneDisk: profile.processors.shared,
      aggregated: !scenario.exact && profile.disk === undefined,
      sliced: !scenario.exact && !profile.processors.shared && suitsTimeSlices(this.links),
      apart: replicasWithOwnLinks(scenario),
      ...(profile.disk !== undefined && { delays: { diskMicros: profile.disk.micros } }),
      isBackground: ({ instance, timer }) => instance === ROOT && timer === STATUS_TIMER,
      create: (self, outbox) => {
        const { faults, parameters } = this;
        const service = new NullService(() => this.#onExecuted(self));
        this.services[self] = service;
        const clientPolicy = { type: "anyone", clientsMax: parameters.clientsMax } as const;
        const common = { self, faults, parameters, clientPolicy, service, outbox, hash: fastDigest };
        const monotonicClock = (): number => this.world.monotonicClockOf(self);
        const replies = repliesOf(protocol, parameters);
        const replica = new Replica({ ordering, replies, monotonicClock, unboundedCheckpoints, ...common });
        this.#replicas[self] = replica;
        return replica;
      },
    });
  }

  /** Whether every replica proposes the commands of clients of its own. */
  get multiPrimary(): boolean {
    const [one, other] = [0, 1].map((coordinator) =>
      this.order.routing?.coordinatorOf(this.world.trust.clientKey(coordinator), coordinator),
    );
    return one !== other;
  }

  /** Whether clients may choose another coordinator. */
  get mayLeave(): boolean {
    return this.order.routing?.partitioned ?? false;
  }

  /** A key that no client has yet, and that makes this replica its coordinator where every replica is one. */
  nextKey(coordinator: ReplicaId): Digest {
    const index = this.#clients.get(coordinator) ?? 0;
    this.#clients.set(coordinator, index + 1);
    return this.world.trust.clientKey(coordinator + index * this.#scenario.replicas);
  }

  /** Links as slow as interfaces of the WAN and of the machine allow. */
  #network(wan: Wan): Omit<LinksOptions, "n" | "random"> {
    const { without } = this.#scenario;
    const interfaceRate = Math.min(wan.interfaceRate, this.profile.network.interfaceGbitPerSecond * 1_000);
    return {
      wan: { ...wan, interfaceRate },
      rates: !without.includes("bandwidth"),
      jitter: without.includes("jitter") ? null : JITTER,
      loss: 0,
      traffic: this.traffic,
    };
  }

  /** Replicas whose services were told as often and are not the same. */
  differences(): string[] {
    const known = new Map<number, readonly [ReplicaId, string]>();
    const found: string[] = [];
    for (const [replica, service] of this.services.entries()) {
      const state = toHex(service.state.page(0));
      const other = known.get(service.count);
      if (other === undefined) known.set(service.count, [replica, state]);
      else if (other[1] !== state) {
        found.push(
          `replicas ${other[0]} and ${replica} are in different states after ${service.count} requests`,
        );
      }
    }
    return found;
  }

  #onExecuted(self: ReplicaId): void {
    const { bundle, payloadBytes } = this.#scenario;
    this.machines[self]?.execute(bundle, bundle * payloadBytes);
  }

  #createMachines({ macs }: Protocol, common: Pool): ModelledMachine[] {
    const { profile, sizes, faults } = this;
    const { replicas, without, bundle } = this.#scenario;
    const prices = priceList(profile, !without.includes("cpu"));
    const { shared, workers } = profile.processors;
    const { payloadInside } = profile.lanes;
    const bills = new Bills({ prices, sizes, bundle, macs: macs === true, payloadInside, faults });
    // A message is priced when it is sent. Its sender would skip the checks of what it has signed itself.
    const peerOf = (self: ReplicaId): Replica | undefined =>
      this.#replicas[(self + 1) % replicas] ?? this.#replicas[self];
    return Array.from(
      { length: replicas },
      (_, self) =>
        new ModelledMachine({
          self,
          bills,
          checksOf: (instance, message) => peerOf(self)?.checks(instance, message) ?? null,
          prices,
          lanes: profile.lanes,
          n: replicas,
          sizes: this.sizes,
          bundle,
          requestBytes: REQUEST_BYTES + this.sizes.payloadOfRequest,
          workers: shared ? common : new Pool(workers),
          shared,
        }),
    );
  }
}

/**
 * The replicas whose links will differ from those of their regions: those that lag, and all in a run with a
 * partition.
 */
function replicasWithOwnLinks({ events, replicas }: Scenario): Set<ReplicaId> {
  if (events.some(({ type }) => type === "partition")) return new Set(Array(replicas).keys());
  return new Set(events.flatMap((event) => (event.type === "lag" ? event.replicas : [])));
}
