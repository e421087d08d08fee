import { type Agreement, FIRST_STANDING, type Standing } from "@destiny/core/agreement/agreement";
import type { Effect } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { InstanceId, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { InstanceTable } from "@destiny/core/ordering/dqbft/instances";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import type { Evidence, Message } from "@destiny/core/wire/peers/messages";
import type { Value } from "@destiny/core/wire/value";

/** For tests: an instance that is as the test says, and notes what is asked of it. */
export class FakeAgreement implements Agreement {
  view: View = 0;
  active = true;
  standing: Standing = FIRST_STANDING;
  primary: ReplicaId;
  mayPropose = true;
  nextSlot: SequenceNumber = 1;
  decided: SequenceNumber = 0;
  known: SequenceNumber = 0;
  low: SequenceNumber = 0;
  readonly proposals: Value[] = [];
  readonly pursued: SequenceNumber[] = [];
  readonly suspected: View[] = [];
  readonly certificates: Map<SequenceNumber, Evidence> = new Map();

  constructor(primary: ReplicaId) {
    this.primary = primary;
  }

  /** It enters a view, whose primary this is. */
  enter(view: View, primary: ReplicaId, maximum: SequenceNumber = 0, extension: number = 0): void {
    this.view = view;
    this.primary = primary;
    this.active = true;
    this.standing = { view, maximum, count: 1, extension };
    this.nextSlot = maximum + 1;
  }

  hasDecided(seq: SequenceNumber): boolean {
    return seq <= this.decided;
  }

  propose(value: Value): SequenceNumber {
    this.proposals.push(value);
    this.nextSlot += 1;
    return this.nextSlot - 1;
  }

  pursue(seq: SequenceNumber): void {
    this.pursued.push(seq);
  }

  onReadmission(): void {}

  suspect(view: View): void {
    this.suspected.push(view);
    this.view = view;
    this.active = false;
  }

  certificate(seq: SequenceNumber): Evidence | null {
    return this.certificates.get(seq) ?? null;
  }

  show(): void {}
  receive(): void {}
  expire(): void {}
  complete(): void {}
  reconsider(): void {}
  advance(): void {}
  startFrom(): void {}
  recover(): void {}
  resume(): void {}
}

/** For tests: what one replica's composition has around it, and the effects that it asked for. */
export class FakeSurroundings {
  readonly effects: Effect[] = [];
  readonly all: readonly FakeAgreement[];
  readonly port: Port;
  readonly jobs: Jobs;
  readonly instances: InstanceTable;

  constructor({ n }: FaultModel) {
    const outbox = { push: (effect: Effect) => void this.effects.push(effect) };
    this.port = new Port(outbox, COMPOSITION);
    this.jobs = new Jobs(this.port);
    this.all = Array.from({ length: n + 1 }, (_, instance) => new FakeAgreement(instance % n));
    const ports = this.all.map((_, instance) => new Port(outbox, instance));
    this.instances = {
      all: this.all,
      orderInstance: n,
      order: this.order,
      of: (instance) => this.d(instance),
      port: (instance) => present(ports[instance], "an instance"),
    };
  }

  d(instance: InstanceId): FakeAgreement {
    return present(this.all[instance], "an instance");
  }

  get order(): FakeAgreement {
    return present(this.all.at(-1), "the O-instance");
  }

  /** Messages sent since it was last asked, as "to" and message; to all is -1. */
  sent(): (readonly [ReplicaId, Message])[] {
    const sent: (readonly [ReplicaId, Message])[] = [];
    for (const effect of this.effects.splice(0)) {
      if (effect.type === "send") sent.push([effect.to, effect.message]);
      if (effect.type === "broadcast") sent.push([-1, effect.message]);
    }
    return sent;
  }
}
