import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { spawnSigner } from "@destiny/crypto/trusted/spawn";
import { type RecordKeeper, SignerUnavailable } from "@destiny/signer/connection/subsystem";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { isListening } from "../../host/epochs/next-addresses.ts";
import { pastOfSigner } from "../../host/setup/old-folder.ts";
import { cardOfOwnSigner, connectOwnSigner } from "../../host/signer/external-signer.ts";
import { readLastSigner } from "../../host/signer/last-signer.ts";

/**
 * Whether the signer in or beside a stopped replica's folder has run with that replica. Throws
 * {@link ConfigurationError}.
 */
export function hasSignerRun(configuration: ReplicaConfiguration): boolean {
  if (configuration.externalSigner === undefined) return pastOfSigner(configuration) === "started";
  return readLastSigner(configuration.dataDirectory) === cardOfOwnSigner(configuration).bootEpoch;
}

/**
 * Opens the signer of a stopped replica, because after a crash it may have the store's newest records.
 * Undefined if the signer keeps none. The caller must hold the lock of the data folder, because an external
 * signer drops its earlier connection. Throws {@link ConfigurationError}.
 */
export async function openKeeper(
  configuration: ReplicaConfiguration,
): Promise<(RecordKeeper & { close(): Promise<void> }) | undefined> {
  const { externalSigner, signerDirectory, signerSocketPath, self, member } = configuration;
  if (externalSigner === undefined) return spawnSigner(signerDirectory, { socketPath: signerSocketPath });
  if (cardOfOwnSigner(configuration).tier === "T3") return undefined;
  // The lock of this folder does not show whether the replica runs from a copy of the folder, so probe the
  // replica's address.
  if (await isListening(self)) {
    throw new ConfigurationError(
      `replica ${member} runs at ${self.client.host}:${self.client.port} from another folder, and would lose its connection to the signer`,
    );
  }
  return withSignerAdvice(connectOwnSigner(configuration));
}

/** The records that a stopped replica's signer keeps. The conditions are those of {@link openKeeper}. */
export async function recallRecords(
  configuration: ReplicaConfiguration,
): Promise<readonly KeptRecord[] | undefined> {
  const keeper = await openKeeper(configuration);
  return keeper && withSignerAdvice(keeper.recall().finally(() => keeper.close()));
}

function withSignerAdvice<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    if (!(error instanceof SignerUnavailable)) throw error;
    throw new ConfigurationError(`the signer may have the newest records of the store, and ${error.message}`);
  });
}
