import { quoted } from "@destiny/core/service/storage/entries";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { HttpError } from "@destiny/gateway/http/http-error";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { mayReadAll } from "../genesis/access-rules.ts";
import { isHistoryClosed } from "../genesis/history-readers.ts";

/**
 * Returns the key if the gateway may ask for its proof, and otherwise throws an {@link HttpError}. The
 * gateway must be allowed to read all keys, because a proof contains the key's whole page, with other keys on
 * it. A page can also hold other clients' results, so a closed history allows no proof.
 */
export function provableKey({ genesis, self }: ReplicaConfiguration, key: Uint8Array): Uint8Array {
  if (isHistoryClosed(genesis)) {
    const message =
      "The cluster's history is closed, and a proof could show other clients' data. Ask for the receipt of a query.";
    throw new HttpError(403, "access-denied", message);
  }
  if (mayReadAll(genesis, self.gatewayKey)) return key;
  throw new HttpError(
    403,
    "access-denied",
    `A proof of the key ${quoted(decodeUtf8(key))} would show other keys, and the access rules do not let this gateway read the prefix "".`,
  );
}
