import { X509Certificate } from "node:crypto";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { type SignerCard, signSignerCard } from "./card.ts";
import { drawTlsIdentity, fingerprintOfCertificate, type TlsIdentity } from "./connection/tls-identity.ts";
import type { SignerCryptography } from "./cryptography.ts";
import { drawSecrets, type SignerKey, type SignerSecrets } from "./folder/signer-directory.ts";

/** All secrets of an external signer. */
export interface ExternalKeys {
  readonly secrets: SignerSecrets;
  readonly tls: TlsIdentity;
}

/**
 * What `bind` fixes for ever: the cluster and the host, both by a digest in hex, and the signer's position in
 * epoch 0.
 */
export interface HostBinding extends Pick<SignerKey, "replica" | "instances"> {
  readonly cluster: string;
  readonly hostCertificate: string;
}

/** Generates the keys of a new external signer, and signs their card. Writes nothing. */
export function drawExternalKeys(
  { tier, address, scheme }: Pick<SignerCard, "tier" | "address" | "scheme">,
  cryptography: SignerCryptography,
): ExternalKeys & { readonly card: SignerCard } {
  const secrets = drawSecrets(scheme, cryptography);
  const tls = drawTlsIdentity();
  const identity = cryptography.openIdentity(secrets.identitySeed);
  const share = cryptography.openShareKey(scheme, secrets.shareSecret);
  const certificate = fingerprintOfCertificate(new X509Certificate(tls.cert));
  const keys = { identityKey: toHex(identity.publicKey), shareKey: toHex(share.publicKey) };
  const { bootEpoch } = secrets;
  const card = signSignerCard(
    { format: 1, tier, address, certificate, scheme, bootEpoch, ...keys },
    identity,
    share,
  );
  return { secrets, tls, card };
}

/** The key of a signer with these secrets and this binding. */
export function boundKey(secrets: SignerSecrets, { cluster, replica, instances }: HostBinding): SignerKey {
  const preamble = { cluster: toDigest(fromHex(cluster)), configuration: 0 };
  return { preamble, replica, instances, ...secrets };
}
