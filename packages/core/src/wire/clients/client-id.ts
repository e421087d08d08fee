import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { DecodeError, type Reader } from "../reader.ts";
import type { Writer } from "../writer.ts";

/**
 * The sender of one sequence of requests, with one byte in each character: a public key, which is the
 * client's identity, followed by the random id of a client session. In the requests of hosts, and in some
 * receipts, the key stands alone (docs/design.md#sessions).
 */
export type ClientId = string;

/** The length of a session's id. */
export const SESSION_BYTES = 16;

/**
 * In place of a key that stands alone, these bytes announce a session. Nobody can find the secret of a key
 * that begins with them.
 */
const SESSION_MARK = "\xffclient session\xff";
/** The session that stands for none. It lets a forged key that begins with the mark be encoded too. */
const NO_SESSION = "\0".repeat(SESSION_BYTES);
/** The session under which the client table stores the floor of an identity. No request may name it. */
export const EVICTED_SESSIONS: string = "\xff".repeat(SESSION_BYTES);

/** The first bytes of a plain key's session. Replicas of 0.9.0 serve such a session only after a signed hello. */
export const SIGNING_PREFIX = "\xa7sig";

/** The first bytes of a certified key's session. Its requests never execute as those of a plain key. */
export const USER_PREFIX = "\xa7usr";

/**
 * These bytes follow the prefix in the session of a client that can verify joined results. The libraries of 0.9.0
 * draw them at random, and its replicas ignore them.
 */
export const JOINING_MARK = "\xa7one";

/** Whether the results of the client's bundles may be hashed as one. */
export function takesJoinedResults(client: ClientId): boolean {
  return client.startsWith(JOINING_MARK, DIGEST_BYTES + SIGNING_PREFIX.length);
}

/** Whether the session acts for a user. */
export function isUserSession(client: ClientId): boolean {
  return client.startsWith(USER_PREFIX, DIGEST_BYTES);
}

/** Whether the id names a client session. */
export function hasSession(client: ClientId): boolean {
  return client.length > DIGEST_BYTES;
}

/** The public key that signs the client's requests. */
export function identityOf(client: ClientId): Digest {
  return client.slice(0, DIGEST_BYTES);
}

/** The bytes of the client's session; none for a client without a session. */
export function sessionOf(client: ClientId): Uint8Array {
  const session = new Uint8Array(client.length - DIGEST_BYTES);
  for (let i = 0; i < session.length; i += 1) session[i] = client.charCodeAt(DIGEST_BYTES + i);
  return session;
}

/** The id of a session of this identity. Throws {@link DecodeError} if the bytes cannot name a session. */
export function clientIdOf(identity: Digest, session: Uint8Array): ClientId {
  const name: string = Reflect.apply(String.fromCharCode, null, session);
  if (name.length !== SESSION_BYTES || name === NO_SESSION || name === EVICTED_SESSIONS)
    throw new DecodeError("an invalid client session");
  return identity + name;
}

/** Writes a client's id: 32 bytes for a key, and 64 for a session. */
export function writeClient(out: Writer, client: ClientId): Writer {
  if (client.length === DIGEST_BYTES && !client.startsWith(SESSION_MARK)) return out.digest(client);
  return out.digests([
    SESSION_MARK + (client.slice(DIGEST_BYTES) || NO_SESSION),
    client.slice(0, DIGEST_BYTES),
  ]);
}

/** Reads what {@link writeClient} has written. Throws {@link DecodeError}. */
export function readClient(input: Reader): ClientId {
  const first = input.digest();
  if (!first.startsWith(SESSION_MARK)) return first;
  const session = first.slice(SESSION_MARK.length);
  const identity = input.digest();
  if (session !== NO_SESSION) return identity + session;
  if (!identity.startsWith(SESSION_MARK)) throw new DecodeError("an invalid client session");
  return identity;
}
