import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readJson } from "@destiny/system/files/read-json";
import {
  type ClusterDescription,
  ClusterDescriptionError,
  parseClusterDescription,
} from "./cluster-description.ts";

/**
 * The description of a cluster in its `client.json`. Throws {@link ConfigurationError} that names the file and what is wrong in it;
 * `remedy` says what to do if there is no such file.
 */
export function readClusterFile(path: string, remedy: string): ClusterDescription {
  const json = readJson(path, remedy);
  try {
    return parseClusterDescription(json);
  } catch (error) {
    if (!(error instanceof ClusterDescriptionError)) throw error;
    throw new ConfigurationError(
      `${path} does not describe a cluster: ${error.message}. Copy the cluster's client.json again`,
    );
  }
}
