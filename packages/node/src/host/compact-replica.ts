import { decodeFrame, STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { Anchor } from "@destiny/core/wire/anchor";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type SpawnedSigner, spawnSigner } from "@destiny/crypto/trusted/spawn";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { type Compaction, compactStore } from "../store/compaction.ts";
import { pastOfSigner } from "./old-folder.ts";

/** Compacts the store of a stopped replica. Its signer runs meanwhile, because after a crash it may hold the newest records. */
export async function compactReplica(configuration: ReplicaConfiguration): Promise<Compaction> {
  const { dataDirectory, signerDirectory, signerSocketPath, preamble, member } = configuration;
  let signer: SpawnedSigner | undefined;
  const keeper = async (): Promise<SpawnedSigner> => {
    if (pastOfSigner(configuration) !== "started") {
      throw new ConfigurationError(
        `The signer in ${signerDirectory} is missing or has never run. Start the replica once, stop it, and compact it then.`,
      );
    }
    signer = await spawnSigner(signerDirectory, { socketPath: signerSocketPath });
    return signer;
  };
  try {
    const store = { dir: dataDirectory, cluster: preamble.cluster, replica: member, keptKinds: STATE_KINDS };
    return await compactStore({ ...store, keeper, stableSeqIn });
  } finally {
    await signer?.close();
  }
}

function stableSeqIn(record: Uint8Array): SequenceNumber {
  const { message } = decodeFrame(record, digestOf);
  return message instanceof Anchor ? message.seq : 0;
}
