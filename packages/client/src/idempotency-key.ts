// The library and the gateways derive the same record from one signing key and one idempotency key.
import { createHmac } from "node:crypto";
import type { Digest } from "@destiny/core/kernel/ids";
import { type Level, rulesOf } from "@destiny/core/kernel/rules";
import type { Keeping } from "@destiny/core/replica/state/idempotency/key-groups";
import { KEY_DIGEST_BYTES } from "@destiny/core/replica/state/idempotency/keyed-command";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { sha256 } from "@destiny/crypto/hash/sha256";

/** The most characters of an idempotency key. */
export const KEY_LENGTH_MAX = 255;
/** The least time for which an idempotency key is kept, unless its caller asks for another time. */
export const DEFAULT_AGE_MILLIS = 3_600_000;
/** The longest time that a caller may ask for. */
export const AGE_MILLIS_MAX = 604_800_000;
/**
 * A caller whose clock is behind needs a second attempt, and a third if the agreed time was old and has just
 * advanced.
 */
export const ATTEMPTS_MAX = 3;

/**
 * How long the cluster is to keep a key: for the age that the caller has chosen, or else for an hour, and for a day
 * where there is room. A repeat that is sent at the end of the age may be ordered `validMillis` later.
 */
export function keepingOf(ageMillis: number | undefined, validMillis: number, cluster: Level): Keeping {
  const seconds = Math.ceil(((ageMillis ?? DEFAULT_AGE_MILLIS) + validMillis) / 1_000);
  return {
    keepSeconds: Math.min(seconds, KEY_LIMITS.keepSecondsMax),
    staysAsSpare: ageMillis === undefined && rulesOf(cluster).spareKeys,
  };
}

/** The idempotency key that a text names; undefined if it names none. */
export function parseIdempotencyKey(given: string): string | undefined {
  // The IETF's draft puts the key in double quotes, and most clients do not.
  const key = given.replace(/^"(.*)"$/, "$1");
  return key.length <= KEY_LENGTH_MAX && /^[\x20-\x7e]+$/.test(key) ? key : undefined;
}

/** The secret that is part of the digest of each idempotency key of this signing key. */
export function saltOf(seed: Uint8Array): string {
  return toHex(createHmac("sha256", seed).update(encodeUtf8("destiny idempotency keys")).digest());
}

/**
 * The salt of a caller without a seed: a user, or a key with a signing function. It is no secret. A signature
 * cannot serve as one, because some signers randomise their signatures.
 */
export function saltOfCaller(caller: Digest): string {
  return toHex(caller);
}

/** What the replicas get of an idempotency key. `step` counts the commands of one HTTP request. */
export function digestOfKey(salt: string, key: string, step = 0): Uint8Array {
  return sha256(encodeUtf8(`${salt} ${step} ${key}`)).subarray(0, KEY_DIGEST_BYTES);
}
