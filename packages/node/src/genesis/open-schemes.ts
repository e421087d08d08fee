import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import type { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openScheme, type SchemeKeys, shareKeysOf } from "@destiny/crypto/certificates/keys";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import type { SubsystemDescription, TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import { type Binding, withBinding } from "@destiny/signer/counters/binding";
import { faultsOfGenesis } from "./check-genesis.ts";
import { type Genesis, instanceCountOf, preambleOf } from "./genesis.ts";

/** The certificate schemes of a cluster. */
export interface Schemes {
  readonly commits: CertificateScheme;
  readonly replies: CertificateScheme;
  /** Undefined if the protocol has no fast path. */
  readonly fast: CertificateScheme | undefined;
}

/**
 * Opens the certificate schemes of a genesis. Throws {@link ConfigurationError} if a key or a proof of
 * possession is invalid.
 */
export async function openSchemes(
  genesis: Genesis,
  backend: BlsBackend,
  queue: CheckQueue,
): Promise<Schemes> {
  const open = async (purpose: string, keys: SchemeKeys): Promise<CertificateScheme> => {
    try {
      return await openScheme(backend, queue, keys);
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
      throw new ConfigurationError(`the genesis, schemes.${purpose}: ${error.message}`);
    }
  };
  const { commits, replies, fast } = genesis.schemes;
  return {
    commits: await open("commits", commits),
    replies: await open("replies", replies),
    fast: fast === undefined ? undefined : await open("fast", fast),
  };
}

/**
 * Whether a trusted subsystem that lost its state can be admitted under a new identity. Requires a hybrid
 * protocol without threshold signatures for commits, because only a dealer can make a threshold key.
 */
export function canReadmit(genesis: Genesis): boolean {
  return faultsOfGenesis(genesis).kind === "hybrid" && genesis.schemes.commits.kind !== "threshold";
}

/**
 * Throws {@link ConfigurationError} if the trusted subsystem `found` does not belong to this replica. The
 * subsystem must have the identity named in the genesis, unless the cluster can admit a new identity: other
 * replicas would reject its certificates.
 */
export function checkSubsystem(genesis: Genesis, self: ReplicaId, found: SubsystemDescription): void {
  const { cluster, configuration } = preambleOf(genesis);
  if (found.preamble.cluster === cluster && found.preamble.configuration !== configuration) {
    throw new ConfigurationError(
      `the trusted signer is in epoch ${found.preamble.configuration}, and the rest of this replica's folder in epoch ` +
        `${configuration}: the folder is partly an old copy. Put back the newest files, or replace this replica`,
    );
  }
  const expected = present(genesis.replicas[self], "the genesis lists this replica").signer;
  const own = canReadmit(genesis) ? found.bootEpoch : expected.bootEpoch;
  const isExpected = found.bootEpoch === expected.bootEpoch;
  const differences = [
    found.preamble.cluster !== cluster ? "cluster" : "",
    found.replica !== self ? "replica" : "",
    found.bootEpoch !== own ? "boot epoch" : "",
    found.instances < instanceCountOf(genesis) ? "number of instances" : "",
    isExpected && toHex(found.identityKey) !== expected.identityKey ? "identity key" : "",
    isExpected && toHex(found.shareKey) !== shareKeysOf(genesis.schemes.commits)[self] ? "share key" : "",
  ].filter((difference) => difference !== "");
  if (differences.length === 0) return;
  throw new ConfigurationError(
    `the trusted signer is not that of replica ${self} in the genesis (${differences.join(", ")}): ` +
      "give the replica the signer/ directory from the same `destiny init`",
  );
}

/**
 * Checks like {@link checkSubsystem}, but also accepts a signer of an earlier epoch that will pass that check
 * once it has advanced.
 */
export function checkOwnSigner(genesis: Genesis, self: ReplicaId, found: SubsystemDescription): void {
  if (found.preamble.configuration >= (genesis.epoch ?? 0)) return checkSubsystem(genesis, self, found);
  const owner = genesis.replicas.find((replica) => replica.signer.bootEpoch === found.bootEpoch);
  checkSubsystem(genesis, self, withBinding(found, bindingOf(genesis, owner?.id ?? self)));
}

/**
 * Advances a signer of an earlier epoch to this epoch, and checks the signer like {@link checkSubsystem}. The
 * check is also made before advancing, because a signer of another replica or cluster could not be moved
 * back.
 */
export async function bindSubsystem(
  genesis: Genesis,
  self: ReplicaId,
  signer: Pick<TrustedSubsystem, "description" | "advance">,
): Promise<void> {
  const binding = bindingOf(genesis, self);
  checkOwnSigner(genesis, self, signer.description);
  if (signer.description.preamble.configuration === binding.epoch) return;
  await signer.advance(binding);
  checkSubsystem(genesis, self, signer.description);
}

function bindingOf(genesis: Genesis, replica: ReplicaId): Binding {
  return { epoch: genesis.epoch ?? 0, replica, instances: instanceCountOf(genesis) };
}
