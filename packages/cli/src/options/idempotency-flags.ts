import { dirname, resolve } from "node:path";
import { AGE_MILLIS_MAX } from "@destiny/client/idempotency-key";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { HostPort } from "@destiny/node/genesis/genesis";
import type { StandaloneOptions } from "@destiny/node/process/gateway/standalone-gateway";
import { Option } from "commander";
import { repeated, whole } from "./options.ts";

/** The flags of `destiny gateway` on which its idempotency keys depend. */
export interface IdempotencyFlags {
  readonly key: string;
  readonly listen: HostPort;
  readonly formerKey?: readonly string[];
  readonly idempotencyAge?: number;
}

/** The options of `destiny gateway` for idempotency keys. */
export function idempotencyOptions(): Option[] {
  return [
    new Option(
      "--idempotency-age <seconds>",
      "how long an idempotency key is kept (default: a day where there is room, and at least an hour)",
    ).argParser(whole(1, AGE_MILLIS_MAX / 1_000)),
    new Option(
      "--former-key <file>",
      "a key that --key has replaced, so that requests made under that key do not execute again; may be repeated",
    ).argParser(repeated),
  ];
}

/** Reads the keys that the flags name. */
export function idempotencyOf(flags: IdempotencyFlags): StandaloneOptions["idempotency"] {
  const { key, formerKey = [], idempotencyAge } = flags;
  const ownerAt = (path: string) => ownerOf(readClientKey(path), resolve(`${path}.idempotency`));
  return {
    owner: ownerAt(key),
    former: formerKey.map(ownerAt),
    identitiesFile: identitiesFileOf(flags),
    ageMillis: idempotencyAge && idempotencyAge * 1_000,
  };
}

/**
 * Callers know a gateway by its address, so the address tells a gateway with a new key from another gateway
 * in the same folder.
 */
function identitiesFileOf({ key, listen }: IdempotencyFlags): string {
  if (listen.port === 0) return resolve(`${key}.identities`);
  return resolve(dirname(key), `gateway-${listen.host.replaceAll(/[^\w.]/g, "_")}-${listen.port}.identities`);
}
