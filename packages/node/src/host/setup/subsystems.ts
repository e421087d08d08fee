import type { Identities } from "@destiny/core/replica/state/members/membership";
import type { ReadmissionCheck } from "@destiny/core/wire/check";
import { fromHex } from "@destiny/core/wire/hex";
import type { GenesisMember } from "@destiny/core/wire/members/readmission";
import type { SubsystemIdentity } from "@destiny/core/wire/members/subsystem-identity";
import { toDigest } from "@destiny/core/wire/reader";
import type { Preamble } from "@destiny/core/wire/statement";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import type { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { isAdmissibleKey, shareKeysOf } from "@destiny/crypto/certificates/keys";
import { isSoundPoint, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { verifyAttestation } from "@destiny/signer/attestation";
import { TIERS } from "@destiny/signer/connection/protocol";
import type { TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import { type Genesis, instanceCountOf, preambleOf } from "../../genesis/genesis.ts";
import { canReadmit } from "../../genesis/open-schemes.ts";

/**
 * The empty nonce of attestations. They need none against replay, because a readmission names the identity
 * that it replaces and is signed by the host.
 */
const NO_NONCE: Uint8Array = new Uint8Array(0);

/** The replicas of a genesis as the core knows them. */
export function membersOf(genesis: Genesis): readonly GenesisMember[] {
  const shareKeys = shareKeysOf(genesis.schemes.commits);
  return genesis.replicas.map(({ id, hostKey, signer }) => ({
    hostKey: toDigest(fromHex(hostKey)),
    bootEpoch: signer.bootEpoch,
    identityKey: fromHex(signer.identityKey),
    shareKey: fromHex(shareKeys[id] ?? ""),
    isExternal: signer.external,
  }));
}

/**
 * The identities for executing commands without a signer. Execution does not read `own`, which only says when
 * to ask for readmission.
 */
export function identitiesWithoutSigner(genesis: Genesis): Identities | undefined {
  const none = new Uint8Array(0);
  const keys = { identityKey: none, shareKey: none, shareProof: none, attestation: none };
  return canReadmit(genesis)
    ? { genesis: membersOf(genesis), own: { bootEpoch: 0, tier: 0, ...keys } }
    : undefined;
}

/** The attested identity of our own trusted subsystem, in the form needed for a readmission. */
export async function introduce(subsystem: TrustedSubsystem): Promise<SubsystemIdentity> {
  const { description, signature: attestation } = await subsystem.attest(NO_NONCE);
  const { bootEpoch, identityKey, shareKey, shareProof } = description;
  return { bootEpoch, tier: TIERS.indexOf(description.tier), identityKey, shareKey, shareProof, attestation };
}

/** Builds the check of a new subsystem's attestation and keys. For malformed input it resolves to false. */
export function readmissionVerifier(
  genesis: Genesis,
  cryptography: { readonly backend: BlsBackend; readonly queue: CheckQueue },
): (check: ReadmissionCheck) => Promise<boolean> {
  const preamble: Preamble = preambleOf(genesis);
  const ed25519 = openEd25519();
  const { kind } = genesis.schemes.commits;
  return async ({ replica, subsystem }) => {
    const { bootEpoch, identityKey, shareKey, shareProof, attestation: signature } = subsystem;
    const tier = TIERS[subsystem.tier];
    // The tier must be external exactly if the description marks the signer as external. Versions without
    // external signers refuse these tiers, so in a cluster without the mark all versions come to the same
    // verdict.
    const isExternal = genesis.replicas[replica]?.signer.external === true;
    if (isExternal !== (tier === "T2" || tier === "T3")) return false;
    if (tier === undefined || identityKey.length !== 32 || !isSoundPoint(identityKey)) return false;
    const keys = { identityKey, shareKey, shareProof };
    const description = { tier, preamble, replica, bootEpoch, instances: instanceCountOf(genesis), ...keys };
    if (!verifyAttestation({ description, signature }, NO_NONCE, ed25519)) return false;
    return isAdmissibleKey(cryptography, kind, keys);
  };
}
