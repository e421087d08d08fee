import {
  type ClusterDescription,
  ClusterDescriptionError,
  parseClusterDescription,
} from "@destiny/client/cluster-description";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import { isPrivateUrl } from "@destiny/system/network/private-url";
import { DestinyError } from "./errors.ts";

/** The description that a text or an object has. Throws a {@link DestinyError} that calls it by `name`. */
export function parseCluster(source: string | object, name: string): ClusterDescription {
  if (typeof source === "object" && "faults" in source && source.faults instanceof FaultModel) {
    return source as ClusterDescription;
  }
  try {
    return parseClusterDescription(typeof source === "string" ? parseExactly(source) : source);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof ClusterDescriptionError)) throw error;
    const message = `${name} does not describe a cluster: ${error.message}. Copy the cluster's client.json again`;
    throw new DestinyError("BAD_CONFIGURATION", message, { cause: error });
  }
}

function parseExactly(text: string): unknown {
  const value: unknown = JSON.parse(text);
  const loss = findJsonLoss(text);
  if (loss !== undefined) throw new SyntaxError(`it ${loss.cause}`);
  return value;
}

/** The description at an address. It is all that a client trusts, so nobody on the way may change it. */
export async function fetchCluster(url: URL): Promise<ClusterDescription> {
  checkPrivate(url);
  try {
    const response = await fetch(url);
    if (response.redirected) checkPrivate(new URL(response.url));
    if (response.ok) return parseCluster(await response.text(), url.href);
    throw new DestinyError("BAD_CONFIGURATION", `${url} answers with status ${response.status}`);
  } catch (error) {
    if (error instanceof DestinyError) throw error;
    throw new DestinyError("UNREACHABLE", `${url} cannot be fetched: is its server running?`, {
      cause: error,
    });
  }
}

function checkPrivate(url: URL): void {
  if (isPrivateUrl(url)) return;
  throw new DestinyError(
    "BAD_CONFIGURATION",
    `${url} could be changed on its way, and a client trusts what it says: use https, or copy the file`,
  );
}
