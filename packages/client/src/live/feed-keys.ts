import { randomBytes } from "node:crypto";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { feedNameOf, type KeyAgreement, type Mac, offerDigest } from "@destiny/core/wire/clients/feed-keys";
import { encodeFeedRequest, type FeedOffer } from "@destiny/core/wire/clients/live-messages";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { vouchStatement } from "@destiny/core/wire/statement";
import { AGREEMENT_SECRET_BYTES, keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { Sources } from "../calls/session-options.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { expectedCallerOf } from "../links/client-identity.ts";
import type { ClientKey } from "../users/client-key.ts";

/** The client's side of one feed's key. */
export interface Handshake {
  readonly request: Uint8Array;
  /** Null if the offered key is unusable. The key is verified if this member of this epoch has signed it. */
  accept(offer: FeedOffer): { readonly mac: Mac; readonly isVerified: boolean } | null;
}

/** Agrees with replicas on the keys of a client's feeds. */
export class FeedKeys {
  readonly #key: ClientKey;
  readonly #sources: Sources;
  #agreement: KeyAgreement | undefined;
  #feedCount = 0;

  constructor(key: ClientKey, sources: Sources = { randomBytes }) {
    this.#key = key;
    this.#sources = sources;
  }

  begin(cluster: ClusterDescription, replica: ReplicaId): Handshake {
    this.#agreement ??= keyAgreementOf(this.#sources.randomBytes(AGREEMENT_SECRET_BYTES));
    const own = this.#agreement;
    this.#feedCount += 1;
    const expected = expectedCallerOf(this.#key);
    const request = encodeFeedRequest({ publicKey: own.publicKey, number: this.#feedCount, expected });
    const accept: Handshake["accept"] = (offer) => {
      const name = feedNameOf(request, offer.serial, digestOf);
      const mac = own.macWith(offer.publicKey, toDigest(this.#key.publicKey), name);
      return mac && { mac, isVerified: this.#isSigned(offer, cluster, replica) };
    };
    return { request, accept };
  }

  #isSigned({ publicKey, signature }: FeedOffer, cluster: ClusterDescription, replica: ReplicaId): boolean {
    const hostKey = cluster.hostKeys?.[replica];
    if (hostKey === undefined || signature.length === 0) return false;
    const { verify = openEd25519().verify } = this.#sources;
    const message = vouchStatement(cluster, offerDigest(publicKey, digestOf));
    return verify({ publicKey: fromHex(hostKey), message, signature });
  }
}
