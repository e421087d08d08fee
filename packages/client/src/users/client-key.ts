import type { Digest } from "@destiny/core/kernel/ids";
import { toDigest } from "@destiny/core/wire/reader";
import { type Ed25519Key, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import type { ExternalKey } from "../keys/external-key.ts";
import type { CertifiedUser } from "./certified-user.ts";

/** The key of a client. One that was made from a seed signs at once, and never fails. */
export type ClientKey = ((Ed25519Key & { readonly isExternal?: false }) | ExternalKey) & {
  /** Present if the key acts for a user. */
  user?: CertifiedUser | undefined;
};

/** The key for code that cannot wait. An external key leaves the signatures blank, to be filled in later. */
export function immediateKeyOf(key: ClientKey): Ed25519Key {
  return key.isExternal ? { publicKey: key.publicKey, sign: () => new Uint8Array(SIGNATURE_BYTES) } : key;
}

/** The caller that a service sees: a certified key's user, and otherwise the key. */
export function callerOf(key: ClientKey): Digest {
  return key.user?.id ?? toDigest(key.publicKey);
}
