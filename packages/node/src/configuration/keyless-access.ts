import { isLoopback } from "@destiny/system/network/loopback";
import type { ReplicaSettings } from "./replica-settings.ts";

/** What it means that a replica's gateway does more than relay. */
export const KEYLESS_ACCESS =
  "whoever can use a replica's gateway needs no key of their own, and reads and writes with the gateway's key";

/**
 * A warning if the gateway lends its key to pages or to other machines, and the operator has not chosen that.
 * A token does not keep out the users of a page, because the page has it.
 */
export function keylessAccessWarning(
  settings: Pick<ReplicaSettings, "listen" | "origins" | "hostNames" | "tokenFile" | "relayOnly">,
): string | undefined {
  const { listen, origins, hostNames = [], tokenFile, relayOnly } = settings;
  if (listen.http === null || relayOnly !== undefined) return undefined;
  const isExposed = !isLoopback(listen.http.host) || hostNames.length > 0;
  if (origins.length === 0 && (!isExposed || tokenFile !== undefined)) return undefined;
  return `${KEYLESS_ACCESS}: set "relayOnly" in replica.json to true, or to false if you intend that`;
}
