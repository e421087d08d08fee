import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { memberOf } from "../genesis/epoch.ts";
import { type Genesis, parametersOf } from "../genesis/genesis.ts";
import { describeSurvival, intruderAdviceOf } from "../genesis/survival.ts";

/** The epoch that a replica is in. */
export interface EpochReport {
  readonly number: number;
  /** The slots of all earlier epochs. */
  readonly slotsBefore: number;
  readonly featureLevel: number;
  /** The version in force; null if the cluster names no service. */
  readonly service: ServiceId | null;
  /** The member numbers, by position. */
  readonly members: readonly number[];
  /** One sentence on what the cluster survives. */
  readonly survives?: string | undefined;
  /** How to get a cluster that survives an intruder; null if this cluster survives one. */
  readonly advice?: string | null | undefined;
}

/** What operators are told of an epoch. */
export function epochReportOf(genesis: Genesis): EpochReport {
  return {
    number: genesis.epoch ?? 0,
    slotsBefore: genesis.start?.slot ?? 0,
    featureLevel: parametersOf(genesis).featureLevel,
    service: genesis.service ?? null,
    members: genesis.replicas.map(memberOf),
    survives: describeSurvival(genesis),
    advice: intruderAdviceOf(genesis),
  };
}

/**
 * Converts the slots of the global order in a status so that they count from the genesis, as clients see
 * them. The slots of instances still count from the epoch's start.
 */
export function fromGenesis(core: ReplicaStatus): ReplicaStatus {
  const { executed, stable, checkpoint, peers, transfer, epoch } = core;
  const before = epoch.slotsBefore;
  return {
    ...core,
    executed: before + executed,
    stable: before + stable,
    checkpoint: { ...checkpoint, seq: before + checkpoint.seq },
    peers: peers.map((peer) => ({ ...peer, executed: before + peer.executed, stable: before + peer.stable })),
    transfer: transfer && { ...transfer, seq: before + transfer.seq },
  };
}
