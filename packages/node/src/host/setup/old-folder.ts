import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { MemoryOrigin } from "@destiny/core/replica/base/rollback-detection";
import { memoryOriginOf, type SignerPast } from "@destiny/core/replica/machine/memory-origin";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { canReadmit } from "../../genesis/open-schemes.ts";
import type { Store } from "../../store/store.ts";
import { readLastSigner, recordLastSigner } from "../signer/last-signer.ts";

interface SignerFacts {
  readonly past: SignerPast;
  readonly bootEpoch: number;
  /** Whether the signer is still in an earlier epoch. */
  readonly advances?: boolean;
}

/** Reads from a replica's folder whether the replica starts with lost memory. */
export function originOf(
  configuration: ReplicaConfiguration,
  store: Pick<Store, "statistics" | "loadCheckpoint">,
  { past, bootEpoch, advances = false }: SignerFacts,
): MemoryOrigin {
  const { genesis, self, dataDirectory, externalSigner } = configuration;
  return memoryOriginOf({
    isFirstEpoch: genesis.epoch === undefined,
    isHybrid: faultsOfGenesis(genesis).kind === "hybrid",
    lastSigner: readLastSigner(dataDirectory),
    isEmpty: store.statistics().liveRecords === 0 && store.loadCheckpoint() === undefined,
    describedSigner: self.signer.bootEpoch,
    signer: { bootEpoch, past, advances, isExternal: externalSigner !== undefined },
  });
}

/**
 * Records the signer in the data folder once the log is durable, so that {@link originOf} no longer takes it
 * for new. Called after the replica has started.
 */
export async function confirmSigner(
  { dataDirectory }: ReplicaConfiguration,
  store: Pick<Store, "barrier" | "whenDurable">,
  bootEpoch: number,
): Promise<void> {
  if (readLastSigner(dataDirectory) === bootEpoch) return;
  await store.whenDurable(store.barrier());
  recordLastSigner(dataDirectory, bootEpoch);
}

/** The error that stops a replica when its peers prove that it runs on an old copy of its folder. */
export function refusalOfOldFolder({
  directory,
  genesis,
  externalSigner,
}: ReplicaConfiguration): ConfigurationError {
  const hybrid = faultsOfGenesis(genesis).kind === "hybrid";
  const away =
    canReadmit(genesis) && externalSigner === undefined
      ? "data/ and signer/ away: it gets the state and a new signer"
      : "data/ away: it gets the state";
  const remedy =
    hybrid && !canReadmit(genesis)
      ? "put back the newest folder, or leave this replica out: its signer cannot be replaced"
      : `start the newest copy if it still exists; else move ${away} from its peers`;
  return new ConfigurationError(
    `${directory} is an older copy of this replica's folder: its peers remember what it has forgotten, and it might contradict ` +
      `what it has signed. Never restore a replica from a backup: ${remedy}`,
  );
}
