import type { Reader } from "../reader.ts";
import type { Writer } from "../writer.ts";

const KEY_BYTES_MAX = 512;

/** The identity and public keys that a new trusted subsystem presents to the cluster for readmission. */
export interface SubsystemIdentity {
  /**
   * Chosen at random together with the keys. Replica id and boot epoch form an identity, which is never
   * reused (hybster.md 10.1).
   */
  readonly bootEpoch: number;
  /** The level of the subsystem's isolation from its host, as the subsystem itself reports it. */
  readonly tier: number;
  /** The public key that verifies the subsystem's individual certificates. */
  readonly identityKey: Uint8Array;
  /** The public key that verifies the subsystem's shares, in the encoding of the cluster's scheme. */
  readonly shareKey: Uint8Array;
  /** Proof of possession of the secret share key. Empty unless the scheme aggregates shares. */
  readonly shareProof: Uint8Array;
  /** A signature by the identity key over all fields above. */
  readonly attestation: Uint8Array;
}

/** Writes an identity as part of a readmission or of a roster. */
export function writeIdentity(identity: SubsystemIdentity, out: Writer): void {
  const { bootEpoch, tier, identityKey, shareKey, shareProof, attestation } = identity;
  out.u48(bootEpoch).u8(tier).bytes(identityKey).bytes(shareKey).bytes(shareProof).bytes(attestation);
}

/** Reads what {@link writeIdentity} wrote. Throws {@link DecodeError}. */
export function readIdentity(input: Reader): SubsystemIdentity {
  const bootEpoch = input.u48();
  const tier = input.u8();
  const key = (): Uint8Array => input.bytes(KEY_BYTES_MAX).slice();
  return {
    bootEpoch,
    tier,
    identityKey: key(),
    shareKey: key(),
    shareProof: key(),
    attestation: key(),
  };
}
