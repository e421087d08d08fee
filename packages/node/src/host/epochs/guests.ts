import type { Digest } from "@destiny/core/kernel/ids";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { clusterOf, type Genesis, type GenesisReplica } from "../../genesis/genesis.ts";
import type { MeshGuest } from "../../transport/mesh/options.ts";

/** The members of `other` whose certificate is not in `epoch`, in their order. */
export function outsidersOf(epoch: Genesis, other: Genesis | undefined): readonly GenesisReplica[] {
  const own = new Set(epoch.replicas.map(({ certificate }) => certificate.fingerprint));
  return other?.replicas.filter(({ certificate }) => !own.has(certificate.fingerprint)) ?? [];
}

/**
 * The machines that may connect in an epoch without being members. They get the ids from n on: first the
 * members of `previous` that have left, then the machines that the `pending` description adds.
 */
export function guestsOf(epoch: Genesis, previous: Genesis | undefined, pending?: Genesis): MeshGuest[] {
  const guests = [...outsidersOf(epoch, previous), ...outsidersOf(epoch, pending)];
  return guests.map(({ certificate: { fingerprint } }, place) => ({
    id: epoch.replicas.length + place,
    fingerprint,
  }));
}

/**
 * The digest that both ends of a link must name in their hello. It differs in each epoch, so that no frame
 * passes from one epoch to another. In epoch 0 it is the cluster's identity.
 */
export function linkNameOf(genesis: Genesis): Digest {
  const cluster = clusterOf(genesis);
  if (genesis.epoch === undefined) return cluster;
  return digestOf(new Writer(36).digest(cluster).u32(genesis.epoch).finish());
}
