import type { ReplicaId } from "@destiny/core/kernel/ids";
import { type ClientId, clientIdOf, sessionOf } from "@destiny/core/wire/clients/client-id";
import type { ExpectedCaller } from "@destiny/core/wire/clients/expected-caller";
import { PREDECESSOR_DISTANCE_MAX, Request } from "@destiny/core/wire/clients/request";
import type { ResultBudget } from "@destiny/core/wire/clients/result-budget";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { toDigest } from "@destiny/core/wire/reader";
import { assignStatement, type Preamble, requestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Ed25519Key } from "@destiny/crypto/signatures/ed25519";
import type { Timestamps } from "./timestamps.ts";

/**
 * Signs a request. `key` must be the key that `fields.client` names, and `preamble` the one that lasts
 * through all epochs.
 */
export function signRequest(
  fields: Parameters<typeof Request.create>[0],
  key: Ed25519Key,
  preamble: Preamble,
): Request {
  return Request.create(fields, digestOf, (digest) => key.sign(requestStatement(preamble, digest)));
}

/** Signs a client's requests and assignment requests, with strictly increasing timestamps and nonces. */
export class RequestSigner {
  readonly client: ClientId;
  readonly #preamble: Preamble;
  readonly #key: Ed25519Key;
  readonly timestamps: Timestamps;
  /** Set for a user's session. Is asked for each request, because certificates are renewed. */
  expected: (() => ExpectedCaller) | undefined;

  /** The session keeps a connection's requests apart from others of its key. Only simulated clients have none. */
  constructor(preamble: Preamble, key: Ed25519Key, timestamps: Timestamps, session?: Uint8Array) {
    const identity = toDigest(key.publicKey);
    this.client = session === undefined ? identity : clientIdOf(identity, session);
    this.#preamble = preamble;
    this.#key = key;
    this.timestamps = timestamps;
  }

  request(operations: readonly Uint8Array[], budget?: ResultBudget): Request {
    const fields = {
      client: this.client,
      timestamp: this.timestamps.next(),
      operations,
      budget,
      expected: this.expected?.(),
    };
    return signRequest(fields, this.#key, this.#preamble);
  }

  /** Signs a request that names a predecessor. Returns null if the predecessor is too old to be named. */
  requestAfter(
    predecessor: number,
    operations: readonly Uint8Array[],
    budget?: ResultBudget,
  ): Request | null {
    const timestamp = this.timestamps.next();
    if (timestamp - predecessor > PREDECESSOR_DISTANCE_MAX) return null;
    return signRequest(
      { client: this.client, timestamp, predecessor, operations, budget, expected: this.expected?.() },
      this.#key,
      this.#preamble,
    );
  }

  /** Signs a request to assign this client to `coordinator` (DQBFT 3.2.6). */
  assign(coordinator: ReplicaId): AssignRequest {
    const nonce = this.timestamps.next();
    const signature = this.#key.sign(
      assignStatement(this.#preamble, coordinator, nonce, sessionOf(this.client)),
    );
    return new AssignRequest({ client: this.client, coordinator, nonce, signature });
  }
}
