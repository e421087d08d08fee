import type { Effect, LogRecord } from "@destiny/core/effects/effects";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Driven } from "@destiny/core/replica/driven";
import type { Engine } from "../engine/engine.ts";
import type { Instant, Machine } from "../machine/machine.ts";
import type { Address } from "../network/latency.ts";
import type { NetworkProbe } from "../network/network-probe.ts";
import type { Durability } from "./effect-gate.ts";

/** Is told what happens in a world, and changes nothing: a run has the same events with and without a probe. */
export interface Probe {
  readonly network: NetworkProbe;
  /** Called first. */
  attach(engine: Engine): void;
  host(self: ReplicaId): HostProbe;
  joined(client: Address, key: Digest): void;
  /** A client accepts the reply that it got last. The command was submitted at `from`, and is done at `to`. */
  answered(client: Address, timestamp: number, span: { readonly from: Micros; readonly to: Micros }): void;
}

/** Is told what happens on one machine. */
export interface HostProbe {
  /** The same machine, watched. */
  machine(machine: Machine): Machine;
  /** The same replica, watched. Called at each start. */
  driven(driven: Driven): Driven;
  /** The loop is done with the step behind the effect. */
  perform(effect: Effect, at: Instant): void;
  /** Everything before the effect is durable, and the effect is carried out. */
  leave(effect: Effect): void;
  /** A job was given to the machine, and ends at `end`. */
  ask(effect: Effect, end: Instant): void;
  /** A record that later effects wait for was appended. */
  persist(record: LogRecord, disk: Durability): void;
  /** More of the disk is durable. */
  durable(disk: Durability): void;
}
