import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { isListening } from "@destiny/node/host/epochs/next-addresses";
import { pastOfSigner, rememberedIn } from "@destiny/node/host/signer/embedded-folder";
import { cardOfOwnSigner, connectOwnSigner } from "@destiny/node/host/signer/external-signer";
import { readLastSigner } from "@destiny/node/host/signer/last-signer";
import type { LogMark } from "@destiny/node/store/file/unit";
import { SignerUnavailable } from "@destiny/signer/connection/subsystem";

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
export async function recallMark(configuration: ReplicaConfiguration): Promise<LogMark | undefined> {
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
  const records = await withSignerAdvice(signer.recall().finally(() => signer.close()));
  return records.at(-1);
}

function withSignerAdvice<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    if (!(error instanceof SignerUnavailable)) throw error;
    throw new ConfigurationError(`only the signer knows whether the store is complete, and ${error.message}`);
  });
}
