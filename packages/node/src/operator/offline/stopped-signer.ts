import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { SignerUnavailable } from "@destiny/signer/connection/subsystem";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { isListening } from "../../host/epochs/next-addresses.ts";
import { pastOfSigner, rememberedIn } from "../../host/signer/embedded-folder.ts";
import { cardOfOwnSigner, connectOwnSigner } from "../../host/signer/external-signer.ts";
import { readLastSigner } from "../../host/signer/last-signer.ts";

/**
 * Whether the signer in or beside a stopped replica's folder has run with that replica. Throws
 * {@link ConfigurationError}.
 */
export function hasSignerRun(configuration: ReplicaConfiguration): boolean {
  if (configuration.externalSigner === undefined)
    return pastOfSigner(configuration.signerDirectory) === "started";
  return readLastSigner(configuration.dataDirectory) === cardOfOwnSigner(configuration).bootEpoch;
}

/**
 * What a stopped replica's signer remembers of the store; undefined if the signer keeps nothing. The caller
 * must hold the lock of the data folder, because an external signer drops its earlier connection. Throws
 * {@link ConfigurationError}.
 */
export async function recallRecords(
  configuration: ReplicaConfiguration,
): Promise<readonly KeptRecord[] | undefined> {
  const { externalSigner, signerDirectory, self, member } = configuration;
  if (externalSigner === undefined) return rememberedIn(signerDirectory);
  if (cardOfOwnSigner(configuration).tier === "T3") return undefined;
  // The lock of this folder does not show whether the replica runs from a copy of the folder, so probe the
  // replica's address.
  if (await isListening(self)) {
    throw new ConfigurationError(
      `replica ${member} runs at ${self.client.host}:${self.client.port} from another folder, and would lose its connection to the signer`,
    );
  }
  const signer = await withSignerAdvice(connectOwnSigner(configuration));
  return withSignerAdvice(signer.recall().finally(() => signer.close()));
}

function withSignerAdvice<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    if (!(error instanceof SignerUnavailable)) throw error;
    throw new ConfigurationError(`only the signer knows whether the store is complete, and ${error.message}`);
  });
}
