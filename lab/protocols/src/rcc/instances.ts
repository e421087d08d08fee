import type {
  Agreement,
  AgreementProtocol,
  InstanceAddress,
  Standing,
  Superior,
} from "@destiny/core/agreement/agreement";
import { Port } from "@destiny/core/effects/port";
import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import { Contradiction } from "@destiny/core/wire/peers/contradiction";
import type { Proposal } from "@destiny/core/wire/peers/messages";
import type { Value } from "@destiny/core/wire/value";
import { judgeContribution } from "./contribution.ts";
import { lowIn } from "./part.ts";

/** A callback of an instance, queued until the call into the instance has returned. */
export type Notice =
  | { readonly type: "proposed"; readonly instance: ReplicaId; readonly proposal: Proposal }
  | {
      readonly type: "decided";
      readonly instance: ReplicaId;
      readonly seq: SequenceNumber;
      readonly value: Value;
    }
  | { readonly type: "contradicted"; readonly proof: Contradiction }
  | { readonly type: "entered"; readonly instance: ReplicaId; readonly standing: Standing }
  | { readonly type: "left"; readonly instance: ReplicaId };

/**
 * The n instances, one per replica. Their callbacks are queued as notices, which are processed after the call
 * into the instance has returned.
 */
export class Instances {
  readonly all: readonly Agreement[];
  readonly #context: OrdererContext;
  readonly #addresses: readonly InstanceAddress[];
  readonly #notices: Notice[] = [];

  constructor(protocol: AgreementProtocol, context: OrdererContext) {
    this.#context = context;
    const { faults, members, hash, outbox, parameters, self, silent } = context;
    const { disseminationWindow: window, pullDelay, viewChangeDelay } = parameters;
    this.#addresses = Array.from({ length: faults.n }, (_, instance) => ({
      instance,
      home: instance,
      faults,
      members,
      lowOf: (anchor) => lowIn(anchor, instance, faults.n, hash),
      probation: () => 0,
      hash,
    }));
    this.all = this.#addresses.map((address) =>
      protocol.create({
        instance: address.instance,
        home: address.home,
        faults,
        members,
        lowOf: address.lowOf,
        probation: address.probation,
        hash,
        self,
        port: new Port(outbox, address.instance),
        superior: this.#superior(address.instance),
        parameters: { window, pullDelay, viewChangeDelay },
        silent,
        transit: context.transit,
      }),
    );
  }

  of(instance: InstanceId): Agreement {
    return present(this.all[instance], "the instance must exist in this cluster");
  }

  address(instance: InstanceId): InstanceAddress {
    return present(this.#addresses[instance], "the instance must exist in this cluster");
  }

  /**
   * Whether the primary of the instance's current or target view is the instance's home: replica i for
   * instance i. In other views a substitute primary proposes values without commands.
   */
  isHome(instance: ReplicaId): boolean {
    return this.of(instance).view % this.#context.faults.n === 0;
  }

  /** Whether any notices are queued. */
  get hasNotices(): boolean {
    return this.#notices.length > 0;
  }

  takeNotices(): readonly Notice[] {
    return this.#notices.splice(0);
  }

  #superior(instance: ReplicaId): Superior {
    const { faults, superior } = this.#context;
    return {
      judge: (proposal) => judgeContribution(proposal, faults.n, this.#context.hash),
      proposed: (proposal) => void this.#notices.push({ type: "proposed", instance, proposal }),
      contradicted: (first, second) => {
        this.#notices.push({ type: "contradicted", proof: new Contradiction(instance, first, second) });
      },
      committed: (seq, value) => void this.#notices.push({ type: "decided", instance, seq, value }),
      entered: (standing) => void this.#notices.push({ type: "entered", instance, standing }),
      left: () => void this.#notices.push({ type: "left", instance }),
      outrun: (anchor) => superior.outrun(anchor),
    };
  }
}
