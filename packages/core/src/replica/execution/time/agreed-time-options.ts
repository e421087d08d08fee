import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { Parameters } from "../../../parameters.ts";
import type { ServiceTraits } from "../../../service/interface/service-traits.ts";
import type { Callers } from "../../../wire/clients/accounts.ts";
import type { Hash } from "../../../wire/value.ts";
import type { FailureTableOptions } from "../../state/failures/failure-table.ts";
import type { UnfinishedCommand } from "./unfinished-command.ts";

export interface AgreedTimeOptions extends Callers, FailureTableOptions {
  readonly faults: FaultModel;
  readonly parameters: Pick<Parameters, "pipeline" | "clockTolerance" | "featureLevel">;
  readonly hash: Hash;
  /** The public host key of each replica, indexed by replica id. Empty in a cluster without agreed time. */
  readonly hostKeys: readonly Digest[];
  readonly epoch?: { readonly number: number } | undefined;
  readonly traits: ServiceTraits;
  readonly unfinished: UnfinishedCommand;
}
