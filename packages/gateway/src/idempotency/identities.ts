import { readFileSync } from "node:fs";
import { saltOf } from "@destiny/client/idempotency-key";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { Shape } from "@destiny/core/kernel/json-shape";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { toHex } from "@destiny/core/wire/hex";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { replaceFile } from "@destiny/system/files/replace-file";

/** What finds the idempotency keys that were used under one signing key. It cannot sign. */
export interface KeyOwner {
  /** The public key, in hexadecimal. */
  readonly identity: string;
  /** A secret that is part of the digest of each idempotency key, in hexadecimal. */
  readonly salt: string;
  /** Where a journal of idempotency keys may lie (`key-journal.ts`). */
  readonly journal: string;
}

/** `replacedAt` is in milliseconds since 1970, and 0 for the present owner. */
type NotedOwner = KeyOwner & { readonly replacedAt: number };

/** The owner for a signing key. All gateways with that key get the same identity and salt. */
export function ownerOf(seed: Uint8Array, journal: string): KeyOwner {
  return { identity: toHex(openEd25519().publicKeyFromSeed(seed)), salt: saltOf(seed), journal };
}

/**
 * Notes a gateway's present owner in a file, and returns the earlier owners whose idempotency keys may still
 * be kept, newest first. A file that cannot be used is reported to `warn`, because the gateway can serve
 * without it.
 */
export function noteOwner(
  path: string,
  owner: KeyOwner,
  now: number,
  warn: (message: string) => void,
): KeyOwner[] {
  let former: NotedOwner[] = [];
  try {
    const noted = readOwners(path);
    former = noted
      .filter(({ identity }) => identity !== owner.identity)
      .map((each) => ({ ...each, replacedAt: each.replacedAt || now }))
      .filter(({ replacedAt }) => now - replacedAt < KEY_LIMITS.keepSecondsMax * 1_000);
    const owners = [{ ...owner, replacedAt: 0 }, ...former.slice(0, KEY_LIMITS.formerMax)];
    if (JSON.stringify(owners) !== JSON.stringify(noted))
      replaceFile(path, JSON.stringify({ owners }), 0o600);
  } catch (error) {
    warn(
      `${path} cannot be used (${(error as Error).message}): after a change of the gateway's key, a repeated Idempotency-Key ` +
        "executes again, unless --former-key names the old key",
    );
  }
  return former;
}

function readOwners(path: string): NotedOwner[] {
  try {
    const shape = new Shape("the file", JSON.parse(readFileSync(path, "utf8")));
    return shape.list("owners", 1 + KEY_LIMITS.formerMax).map((each) => ({
      identity: each.hex("identity", DIGEST_BYTES),
      salt: each.hex("salt", DIGEST_BYTES),
      journal: each.text("journal"),
      replacedAt: each.integer("replacedAt", 0, Number.MAX_SAFE_INTEGER),
    }));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return [];
    // The parser's message would quote the file, which has secrets.
    throw new ConfigurationError(code ?? "it is damaged, so delete it");
  }
}
