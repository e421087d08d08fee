import { randomBytes } from "node:crypto";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import {
  type ClientId,
  clientIdOf,
  JOINING_MARK,
  SESSION_BYTES,
  SIGNING_PREFIX,
  USER_PREFIX,
} from "@destiny/core/wire/clients/client-id";
import type { ExpectedCaller } from "@destiny/core/wire/clients/expected-caller";
import { toDigest } from "@destiny/core/wire/reader";
import { type ClientKey, callerOf } from "../users/client-key.ts";

/**
 * Generates the id of a client session. Two of its bytes select the session's first coordinator
 * (`defaultCoordinatorOf`): the given replica, or the default coordinator of the given key. Its prefix tells
 * replicas whether the key acts for a user, and that this library verifies joined results.
 */
export function drawSession(
  first: ReplicaId | Digest,
  draw: (length: number) => Uint8Array = randomBytes,
  isOfUser = false,
): Uint8Array {
  const session = Uint8Array.from(draw(SESSION_BYTES));
  const selector =
    typeof first === "number" ? [first >> 8, first] : [first.charCodeAt(29), first.charCodeAt(30)];
  session.set(selector, SESSION_BYTES - 3);
  const prefix = (isOfUser ? USER_PREFIX : SIGNING_PREFIX) + JOINING_MARK;
  session.set(Array.from(prefix, (byte) => byte.charCodeAt(0)));
  return session;
}

/**
 * The id for a connection that sends no requests. It has a session, as replicas limit
 * the connections of one id.
 */
export function drawClientId({ publicKey, user }: ClientKey, first?: ReplicaId): ClientId {
  const identity = toDigest(publicKey);
  return clientIdOf(identity, drawSession(first ?? identity, randomBytes, user !== undefined));
}

/** What the key's calls state as their caller. */
export function expectedCallerOf(key: ClientKey): ExpectedCaller {
  return { caller: callerOf(key), issuedAt: key.user?.registration.certificate.issuedAt ?? 0 };
}
