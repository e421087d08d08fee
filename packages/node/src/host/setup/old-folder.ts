import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { MemoryOrigin } from "@destiny/core/replica/memory-check";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { canReadmit } from "../../genesis/open-schemes.ts";
import type { Store } from "../../store/store.ts";
import type { SignerPast } from "../signer/embedded-folder.ts";
import { readLastSigner, recordLastSigner } from "../signer/last-signer.ts";

interface SignerFacts {
  readonly past: SignerPast;
  readonly bootEpoch: number;
  /** Whether the signer is still in an earlier epoch. */
  readonly advances?: boolean;
}

/**
 * Decides whether a replica starts with lost memory. Memory is lost if the store is empty (the signer's
 * counters still record what was signed), or if the signer is new (records that the previous signer kept may
 * be missing). Exception in the hybrid model: an empty store beside an unused signer from `destiny init` is a
 * new replica, or a copy that never ran.
 *
 * A later epoch begins with an empty log, and its signer with counters at their start. A copy of the previous
 * epoch's folder looks the same, and must not believe its peers. So there the store counts as empty only if
 * it has never served, the signer that the description names is never new, and a signer that has yet to
 * advance counts as unused.
 */
export function originOf(
  configuration: ReplicaConfiguration,
  store: Pick<Store, "statistics" | "loadCheckpoint">,
  { past, bootEpoch, advances = false }: SignerFacts,
): MemoryOrigin {
  const { genesis, id, dataDirectory } = configuration;
  const isFirstSigner = bootEpoch === genesis.replicas[id]?.signer.bootEpoch;
  // A new signer has "started" if the replica crashed after the signer's first start and before its own first
  // record.
  const last = readLastSigner(dataDirectory);
  const isOtherSigner = (last ?? presumedSigner(configuration, bootEpoch)) !== bootEpoch;
  const hasNewSigner = isOtherSigner || past === "missing" || (past === "never-started" && !isFirstSigner);
  const isHybrid = faultsOfGenesis(genesis).kind === "hybrid";
  const isEmpty = store.statistics().liveRecords === 0 && store.loadCheckpoint() === undefined;
  if (genesis.epoch !== undefined)
    return {
      lost: (hasNewSigner && !isFirstSigner) || (isEmpty && last === null && !(isHybrid && advances)),
    };
  const mayBeCopy = isHybrid && past === "never-started" && isFirstSigner;
  return { lost: hasNewSigner || (isEmpty && !mayBeCopy) };
}

/**
 * The boot epoch of the signer with which the data has served, if the data folder does not record it. With a
 * signer in the folder, the folder may be from a version that recorded none, so the running signer is presumed. With
 * an external signer, the one in the description is.
 */
function presumedSigner({ externalSigner, self }: ReplicaConfiguration, running: number): number {
  return externalSigner === undefined ? running : self.signer.bootEpoch;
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
