import type { Protocol } from "@destiny/core/catalogue";
import { type Digest, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import { STATUS_TIMER } from "@destiny/core/replica/base/root-timers";
import { Replica, type ReplicaOptions } from "@destiny/core/replica/replica";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import type { Service } from "@destiny/core/service/interface/service";
import type { KeyAgreement } from "@destiny/core/wire/clients/feed-keys";
import { keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import { valueHash } from "../trust/value-hash.ts";
import { SimulatedCluster } from "./simulated-cluster.ts";
import type { WorldOptions } from "./world.ts";

export interface ReplicaClusterOptions
  extends Omit<WorldOptions, "create" | "faults" | "instances" | "isBackground"> {
  readonly protocol: Protocol;
  readonly n: number;
  readonly parameters?: Partial<Parameters> | undefined;
}

/** The options of one replica. Absent options are taken from the cluster. */
export type ReplicaParts<S extends Service> = Partial<Omit<ReplicaOptions, "service">> &
  Pick<ReplicaOptions, "self" | "outbox"> & { readonly service: S };

/** A simulated cluster of whole replicas that run one protocol and a service. */
export abstract class ReplicaCluster<S extends Service> extends SimulatedCluster {
  readonly protocol: Protocol;
  readonly parameters: Parameters;
  readonly #members = new Map<ReplicaId, { readonly replica: Replica; readonly service: S }>();
  readonly #feedKeys = new WeakMap<Replica, KeyAgreement>();
  /** The lowest number that the next client can have. */
  protected nextClient = 0;
  /** The number of replicas that have been created, which gives each its run id. */
  #runs = 0;

  constructor({ protocol, n, parameters: chosen, ...world }: ReplicaClusterOptions) {
    const parameters = defaultParameters(n, chosen);
    super({
      ...world,
      faults: protocol.faults(n, parameters.slowReplicas),
      instances: n + 1,
      isBackground: ({ instance, timer }) => instance === ROOT && timer === STATUS_TIMER,
    });
    this.protocol = protocol;
    this.parameters = parameters;
  }

  /** The replica as it runs, or as its last crash left it. Callers must not change it. */
  replica(self: ReplicaId): Replica {
    return present(this.#members.get(self), "a replica that was started").replica;
  }

  /** The replica's service as it runs, or as the last crash left it. Callers must not change it. */
  service(self: ReplicaId): S {
    return present(this.#members.get(self), "a replica that was started").service;
  }

  /** The key pair from which the replica's feeds get their keys, as a faulty host has it. */
  feedKeysOf(self: ReplicaId): KeyAgreement {
    return present(this.#feedKeys.get(this.replica(self)), "a replica of this cluster");
  }

  /** Creates the replica that {@link replica} returns from now on. */
  protected createMember(parts: ReplicaParts<S>): Replica {
    const replica = this.createReplica(parts);
    this.#members.set(parts.self, { replica, service: parts.service });
    return replica;
  }

  /** Creates a replica that the cluster does not keep, such as the second copy that a faulty host runs. */
  protected createReplica(parts: ReplicaParts<S>): Replica {
    const { ordering, replies } = this.protocol;
    const { parameters = this.parameters } = parts;
    const clientPolicy = { type: "anyone", clientsMax: parameters.clientsMax } as const;
    const { faults } = this;
    this.#runs += 1;
    const common = {
      faults,
      parameters,
      clientPolicy,
      ordering,
      replies,
      hash: valueHash,
      links: this.world.mesh?.linksOf(parts.self),
      runId: this.#runs,
      keyAgreement: keyAgreementOf(new Uint8Array(Float64Array.of(0, this.#runs, 0, 0).buffer)),
    };
    const replica = new Replica({ ...common, ...parts });
    this.#feedKeys.set(replica, common.keyAgreement);
    return replica;
  }

  /** An unused client key whose default coordinator is this replica. */
  protected nextClientKey(coordinator: ReplicaId): Digest {
    const { trust, hosts } = this.world;
    let number = this.nextClient;
    while (defaultCoordinatorOf(trust.clientKey(number), hosts.length) !== coordinator) number += 1;
    this.nextClient = number + 1;
    return trust.clientKey(number);
  }
}
