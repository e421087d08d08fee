import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Level } from "@destiny/core/kernel/rules";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/interface/service";

/** What a service must know of the epoch in which it runs. */
export interface PlayedEpoch {
  readonly parameters: Level;
  /** Whether an earlier epoch has ended with an upgrade. */
  readonly isUpgraded: boolean;
}

/** A service that replicas run in the place of the checker's store. Its owner judges the results. */
export interface PlayedService {
  /** Called at each start of a replica. */
  createService(epoch: PlayedEpoch): Service;
  /** Replaces options of a replica that starts. */
  optionsOf?(epoch: number, self: ReplicaId): Partial<ReplicaOptions>;
  /** Called at the slot of the first upgrade: with each replica's service, and once without one for the model. */
  upgrade?(service: Service | undefined, ending: PlayedEpoch): void;
  /** Whether replicas need rounds for background steps. The model of the time does not follow these rounds. */
  readonly hasBackgroundWork?: boolean;
  /** Called once with each operation of the one log, in order, and with the key of its client. */
  onExecuted(operation: Uint8Array, client: Digest): void;
}
