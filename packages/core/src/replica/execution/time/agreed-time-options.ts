import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { Parameters } from "../../../parameters.ts";
import type { Hash } from "../../../wire/value.ts";
import type { KeyTable } from "../../state/idempotency/key-table.ts";
import type { WorkTurns } from "./work-turns.ts";

export interface AgreedTimeOptions {
  readonly faults: FaultModel;
  readonly parameters: Pick<Parameters, "pipeline" | "clockTolerance" | "featureLevel">;
  readonly hash: Hash;
  /** The public host key of each replica, indexed by replica id. Empty in a cluster without agreed time. */
  readonly hostKeys: readonly Digest[];
  /**
   * Whether the service needs the time only for leases. From feature level 4, such a service reads and
   * schedules by the elapsed time.
   */
  readonly isForLeases: boolean;
  /** The idempotency keys, which expire in rounds. */
  readonly keys?: KeyTable | undefined;
  /** Absent below feature level 5. */
  readonly turns?: WorkTurns | undefined;
  /**
   * Whether the service has background work, of which each round runs one step
   * (docs/adr/background-steps.md).
   */
  readonly hasBackgroundWork?: (() => boolean) | undefined;
}
