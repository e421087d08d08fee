import { randomBytes } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex } from "@destiny/core/wire/hex";
import type { SignerCryptography } from "@destiny/signer/cryptography";
import type { BlsBackend } from "../bls/backend.ts";
import { drawShareSecret, openShareSigner, possessionProofOf, shareKeyOf } from "../certificates/keys.ts";
import { digestOf } from "../hash/sha256.ts";
import { openEd25519 } from "../signatures/ed25519.ts";

/**
 * A signer's algorithms for all schemes, from the fastest libraries that are installed. `close` closes the
 * back end.
 */
export function signerCryptographyOf(backend: BlsBackend): SignerCryptography {
  return {
    hash: digestOf,
    openIdentity: (seed) => openEd25519().keyFromSeed(fromHex(seed)),
    openShareKey(scheme, secret) {
      const publicKey = shareKeyOf(backend, scheme, secret);
      if (publicKey === undefined)
        throw new ConfigurationError("the share secret is out of range: deal keys anew");
      const proof = possessionProofOf(backend, scheme, secret);
      return { signer: openShareSigner(backend, scheme, secret), publicKey, proof };
    },
    drawShareSecret: (scheme) => drawShareSecret(backend, scheme, randomBytes),
    close: () => backend.close(),
  };
}
