import type { Digest } from "@destiny/core/kernel/ids";
import type { Service } from "@destiny/core/service/interface/service";

/** A service that replicas run in the place of the checker's store. Its owner judges the results. */
export interface PlayedService {
  /** Called at each start of a replica. */
  createService(): Service;
  /** Called once with each operation of the one log, in order, and with the key of its client. */
  onExecuted(operation: Uint8Array, client: Digest): void;
}
