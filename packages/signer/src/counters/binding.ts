import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { REPLICAS_MAX, type ReplicaId } from "@destiny/core/kernel/ids";
import type { Reader } from "@destiny/core/wire/reader";
import type { Preamble } from "@destiny/core/wire/statement";
import type { Writer } from "@destiny/core/wire/writer";

const EPOCH_MAX = 0xffff_ffff;
/** The instances of the largest cluster. Each instance has counters, which take memory and disk. */
export const INSTANCES_MAX: number = REPLICAS_MAX + 1;

/** The epoch of the cluster for which a signer signs, and the signer's position in that epoch. */
export interface Binding {
  readonly epoch: number;
  readonly replica: ReplicaId;
  /** The signer certifies for the instances 0 to `instances` − 1. The signer of a new machine has none. */
  readonly instances: number;
}

/** The fields of a signer's description that a binding determines. */
export interface Bound {
  readonly preamble: Preamble;
  readonly replica: ReplicaId;
  readonly instances: number;
}

/** A copy of `bound` with the epoch, position and instances of a binding. */
export function withBinding<T extends Bound>(bound: T, { epoch, replica, instances }: Binding): T {
  return {
    ...bound,
    preamble: { cluster: bound.preamble.cluster, configuration: epoch },
    replica,
    instances,
  };
}

/** Whether a signer can take this binding: all numbers are in range, and there is an instance. */
export function isSound({ epoch, replica, instances }: Binding): boolean {
  const within = (value: number, least: number, most: number): boolean =>
    Number.isInteger(value) && value >= least && value <= most;
  return (
    within(epoch, 0, EPOCH_MAX) && within(replica, 0, REPLICAS_MAX - 1) && within(instances, 1, INSTANCES_MAX)
  );
}

/** The error for a binding that a signer has refused. */
export function refusalOf(asked: Binding, { preamble, replica, instances }: Bound): ConfigurationError {
  return new ConfigurationError(
    `the signer is in epoch ${preamble.configuration} at position ${replica} with ${instances} instances, and refuses epoch ` +
      `${asked.epoch} at position ${asked.replica} with ${asked.instances} instances: a signer only advances to a later epoch`,
  );
}

/** Encoded size of a binding. */
export const BINDING_BYTES = 10;

/** Appends a binding, for the journal and for the protocol. */
export function writeBinding(out: Writer, { epoch, replica, instances }: Binding): Writer {
  return out.u32(epoch).u16(replica).u32(instances);
}

/** Reads what {@link writeBinding} wrote. */
export function readBinding(input: Reader): Binding {
  return { epoch: input.u32(), replica: input.u16(), instances: input.u32() };
}
