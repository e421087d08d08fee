import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readJson } from "@destiny/system/files/read-json";
import {
  type ClusterDescription,
  ClusterDescriptionError,
  parseClusterDescription,
} from "./cluster-description.ts";

/**
 * Reads a cluster's description from its `client.json`. Throws a {@link ConfigurationError} that names the
 * file and the defect. `remedy` is the advice that the error gives if the file is missing.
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
