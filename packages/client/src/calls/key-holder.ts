import type { Digest } from "@destiny/core/kernel/ids";
import {
  decodeKeyHolder,
  encodeUserOperation,
  type KeyHolder,
} from "@destiny/core/wire/clients/user-operations";
import type { Client } from "./client.ts";
import type { SubmitOptions } from "./connect-options.ts";
import { resultOf } from "./operation-result.ts";

/**
 * Who holds the client's key, or a certified key of its organisation. The question is ordered, so the answer
 * includes every earlier revocation, and the client knows the newest epoch afterwards. Rejects like
 * `Client.submit`, and with `UserRefusedError` if the key is not valid.
 */
export async function holderOf(
  client: Client,
  key: Digest = client.id,
  options?: SubmitOptions,
): Promise<KeyHolder> {
  const [outcome] = (await client.submit(encodeUserOperation({ type: "identify", key }), options)).outcomes;
  return decodeKeyHolder(resultOf(outcome));
}
