import type { ReplicaId } from "@destiny/core/kernel/ids";
import { openBls } from "@destiny/crypto/bls/open";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import type { TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import { readSignerKey } from "@destiny/signer/folder/signer-directory";
import { openKeys } from "@destiny/signer/signer";
import { inProcessSigner } from "@destiny/testkit/driver/in-process-signer";
import type { TestCluster } from "../clusters/test-cluster.ts";

/** A signer that keeps the rules. */
export type PlayedSigner = Pick<TrustedSubsystem, "certify" | "close">;

/**
 * The signer of a replica that has never run, for a test that plays the replica. Its counters are in memory. As in a
 * replica, an Ed25519 share is also the certificate.
 */
export function playSigner(cluster: TestCluster, id: ReplicaId): PlayedSigner {
  const { signerDirectory } = loadReplicaConfiguration(cluster.local.replicaDirectory(id));
  const cryptography = signerCryptographyOf(openBls(() => undefined));
  const { machine, born, identity } = openKeys(readSignerKey(signerDirectory), "T0", cryptography);
  const signer = inProcessSigner(machine, born, identity);
  return {
    certify: async (requests) =>
      (await signer.certify(requests)).map((outcome) =>
        outcome.ok && outcome.share?.length === SIGNATURE_BYTES
          ? { ...outcome, certificate: outcome.share }
          : outcome,
      ),
    close: () => cryptography.close(),
  };
}
