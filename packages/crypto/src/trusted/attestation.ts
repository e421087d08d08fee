import { PROTOCOL_VERSION, Purpose } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { type Ed25519, type Ed25519Key, openEd25519 } from "../signatures/ed25519.ts";
import { encodeDescription } from "./protocol.ts";
import type { Attestation, SubsystemDescription } from "./subsystem.ts";

/** The bytes that an attestation signs: a dedicated purpose tag, the nonce and the description. */
function attestationStatement(description: SubsystemDescription, nonce: Uint8Array): Uint8Array {
  const { cluster, configuration } = description.preamble;
  const out = new Writer().u8(PROTOCOL_VERSION).u8(Purpose.Attestation).digest(cluster).u32(configuration);
  return out.bytes(nonce).bytes(encodeDescription(description)).finish();
}

/** Signs a description together with a nonce. */
export function attest(
  description: SubsystemDescription,
  nonce: Uint8Array,
  identity: IdentitySigner,
): Attestation {
  return { description, signature: identity.sign(attestationStatement(description, nonce)) };
}

/** Whether the holder of the described identity key signed this description with this nonce. Never throws. */
export function verifyAttestation(attestation: Attestation, nonce: Uint8Array, ed25519: Ed25519): boolean {
  const { description, signature } = attestation;
  const message = attestationStatement(description, nonce);
  return ed25519.verify({ publicKey: description.identityKey, message, signature });
}

/** Signs in the name of one trusted subsystem. Deterministic, as Ed25519 is: equal bytes give equal signatures. */
export interface IdentitySigner {
  sign(bytes: Uint8Array): Uint8Array;
}

/** Derives the identity key pair from a seed of 32 bytes in hex. */
export function openIdentity(seed: string): Ed25519Key {
  return openEd25519().keyFromSeed(Buffer.from(seed, "hex"));
}
