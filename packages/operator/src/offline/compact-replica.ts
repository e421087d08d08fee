import { decodeFrame, STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { refuseOlderFolder } from "@destiny/node/configuration/older-folder";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { loadClusterProtocol } from "@destiny/node/protocols/cluster-protocol";
import { type Compaction, compactStore } from "@destiny/node/store/compaction";
import { hasSignerRun, recallMark } from "./stopped-signer.ts";

/** Compacts the store of a stopped replica. */
export async function compactReplica(configuration: ReplicaConfiguration): Promise<Compaction> {
  await refuseOlderFolder(configuration.directory);
  // Load a user's protocol first: it declares kinds of messages that the store must keep below the low
  // watermark.
  await loadClusterProtocol(configuration);
  const { directory, dataDirectory, preamble, member } = configuration;
  const recall = async (): ReturnType<typeof recallMark> => {
    if (!hasSignerRun(configuration)) {
      throw new ConfigurationError(
        `The signer of ${directory} is missing or has never run. Start the replica once, stop it, and compact it then.`,
      );
    }
    return recallMark(configuration);
  };
  const store = { dir: dataDirectory, cluster: preamble.cluster, replica: member, keptKinds: STATE_KINDS };
  return compactStore({ ...store, recall, stableSeqIn });
}

function stableSeqIn(record: Uint8Array): SequenceNumber {
  const { message } = decodeFrame(record, digestOf);
  return message instanceof Anchor ? message.seq : 0;
}
