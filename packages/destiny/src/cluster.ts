import { statSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { DestinyError, toDestinyError } from "./errors.ts";
import { fetchCluster, parseCluster } from "./parse-cluster.ts";

const START = "npx destiny up --dir cluster, with --program FILE for your own service";
/** Such as localhost:7001, which other databases take. */
const ADDRESS = /^[\w.-]+:\d+$/;

/**
 * Which cluster: the path or URL of its `client.json`, its folder, or what that file holds. If absent, what
 * the environment variable DESTINY_CONNECT or DESTINY_DIR names.
 */
export type ClusterSource = string | URL | object;

/**
 * The description that a source leads to. Throws a {@link DestinyError} that says what is wrong with which.
 */
export async function describeCluster(
  source: ClusterSource = fromEnvironment(),
): Promise<ClusterDescription> {
  const place = placeOf(source);
  if (typeof place === "string") return readDescription(place);
  return place instanceof URL ? fetchCluster(place) : parseCluster(place, "the object");
}

/** The path of the source's `client.json`, if that is a file on this machine. */
export function fileOf(source: ClusterSource = fromEnvironment()): string | undefined {
  const place = placeOf(source);
  return typeof place === "string" ? resolve(place) : undefined;
}

/** The path of a `client.json` on this machine, the URL of one elsewhere, or its content. */
function placeOf(source: ClusterSource): ClusterSource {
  if (typeof source !== "string" && !(source instanceof URL)) return source;
  const url = toUrl(source);
  if (url !== undefined && url.protocol !== "file:") return url;
  const path = url === undefined ? String(source) : fileURLToPath(url);
  return isFolder(path) ? join(path, CLUSTER_FILES.client) : path;
}

function fromEnvironment(): string {
  const { DESTINY_CONNECT: file, DESTINY_DIR: folder } = process.env;
  const found = file || folder;
  if (found) return found;
  throw new DestinyError(
    "NO_CLUSTER",
    'which cluster? Pass the path of its client.json, as in connect("cluster/client.json"), or set DESTINY_CONNECT. ' +
      `To start one here: ${START}`,
  );
}

function toUrl(source: string | URL): URL | undefined {
  if (source instanceof URL) return source;
  return /^(file|https?):/i.test(source) ? new URL(source) : undefined;
}

function readDescription(path: string): ClusterDescription {
  const advice = ADDRESS.test(path)
    ? "an address is not enough, since a client also needs the cluster's keys: name its client.json"
    : `name the client.json of a cluster, or start one here: ${START}`;
  try {
    return readClusterFile(path, advice);
  } catch (error) {
    throw toDestinyError(error);
  }
}

/** What cannot be looked at is read next, which says why not. */
function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
