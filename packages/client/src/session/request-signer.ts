import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { AssignRequest } from "@destiny/core/wire/messages";
import { toDigest } from "@destiny/core/wire/reader";
import { PREDECESSOR_DISTANCE_MAX, Request } from "@destiny/core/wire/request";
import { assignStatement, type Preamble, requestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Ed25519Key } from "@destiny/crypto/signatures/ed25519";
import type { Timestamps } from "./timestamps.ts";

/** Signs a request. `key` must be the key that `fields.client` names, and `preamble` the one that lasts through all epochs. */
export function signRequest(
  fields: Parameters<typeof Request.create>[0],
  key: Ed25519Key,
  preamble: Preamble,
): Request {
  return Request.create(fields, digestOf, (digest) => key.sign(requestStatement(preamble, digest)));
}

/** Signs a client's requests and assignment requests, with strictly increasing timestamps and nonces. */
export class RequestSigner {
  /** The client's public key, which identifies the client. */
  readonly client: Digest;
  readonly #preamble: Preamble;
  readonly #key: Ed25519Key;
  readonly timestamps: Timestamps;

  constructor(preamble: Preamble, key: Ed25519Key, timestamps: Timestamps) {
    this.client = toDigest(key.publicKey);
    this.#preamble = preamble;
    this.#key = key;
    this.timestamps = timestamps;
  }

  request(operations: readonly Uint8Array[]): Request {
    const fields = { client: this.client, timestamp: this.timestamps.next(), operations };
    return signRequest(fields, this.#key, this.#preamble);
  }

  /** Signs a request that names a predecessor. Returns null if the predecessor is too old to be named. */
  requestAfter(predecessor: number, operations: readonly Uint8Array[]): Request | null {
    const timestamp = this.timestamps.next();
    if (timestamp - predecessor > PREDECESSOR_DISTANCE_MAX) return null;
    return signRequest(
      { client: this.client, timestamp, predecessor, operations },
      this.#key,
      this.#preamble,
    );
  }

  /** Signs a request to assign this client to `coordinator` (DQBFT 3.2.6). */
  assign(coordinator: ReplicaId): AssignRequest {
    const nonce = this.timestamps.next();
    const signature = this.#key.sign(assignStatement(this.#preamble, coordinator, nonce));
    return new AssignRequest({ client: this.client, coordinator, nonce, signature });
  }
}
