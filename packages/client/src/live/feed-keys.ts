import { randomBytes } from "node:crypto";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import {
  AGREEMENT_KEY_BYTES,
  type KeyAgreement,
  offerDigest,
} from "@destiny/core/wire/clients/push-messages";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { vouchStatement } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { AGREEMENT_SECRET_BYTES, keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { Sources } from "../calls/session-options.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { expectedCallerOf } from "../links/client-identity.ts";
import type { ClientKey } from "../users/client-key.ts";
import type { FeedKey } from "./hint-feed.ts";

/** Names a client's feeds, and agrees with their replicas on the keys that authenticate pushes. */
export class FeedKeys {
  readonly #key: ClientKey;
  readonly #sources: Sources;
  #agreement: KeyAgreement | undefined;
  #feedCount = 0;

  constructor(key: ClientKey, sources: Sources = { randomBytes }) {
    this.#key = key;
    this.#sources = sources;
  }

  /** No other feed has this name, so a gateway cannot move requests or pushes from one feed to another. */
  nextName(): Digest {
    this.#feedCount += 1;
    return digestOf(new Writer(64).raw(this.#own.publicKey).u48(this.#feedCount).finish());
  }

  /** Null unless this member of this epoch has signed the offer. */
  agree(offer: Uint8Array, cluster: ClusterDescription, replica: ReplicaId, feed: Digest): FeedKey | null {
    const hostKey = cluster.hostKeys?.[replica];
    if (hostKey === undefined || offer.length <= AGREEMENT_KEY_BYTES) return null;
    const expected = expectedCallerOf(this.#key);
    const { verify = openEd25519().verify } = this.#sources;
    const offered = offer.subarray(0, AGREEMENT_KEY_BYTES);
    const message = vouchStatement(cluster, offerDigest(offered, digestOf));
    if (!verify({ publicKey: fromHex(hostKey), message, signature: offer.subarray(AGREEMENT_KEY_BYTES) }))
      return null;
    const mac = this.#own.macWith(offered, toDigest(this.#key.publicKey), feed);
    return mac && { publicKey: this.#own.publicKey, mac, expected };
  }

  get #own(): KeyAgreement {
    this.#agreement ??= keyAgreementOf(this.#sources.randomBytes(AGREEMENT_SECRET_BYTES));
    return this.#agreement;
  }
}
