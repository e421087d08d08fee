import { join, resolve } from "node:path";
import { gatewayAccessOf } from "@destiny/node/configuration/gateway-access";
import { FILES } from "@destiny/node/configuration/replica-files";
import { type ReplicaSettings, readSettings } from "@destiny/node/configuration/replica-settings";
import { urlOf } from "@destiny/operator/local/fetch-status";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { curlWith } from "../gateway/curl-line.ts";
import { UsageError } from "../output/failure.ts";

interface LocalGateway {
  readonly url: string;
  readonly folder: string;
  readonly settings: ReplicaSettings;
}

interface GatewayOptions {
  readonly origin?: readonly string[];
  readonly relayOnly?: boolean;
  readonly http?: number;
}

/** For each gateway on this machine that executes plain requests, its address and a `curl` command that it accepts. */
export function curlTargetsOf(cluster: LocalCluster): { readonly url: string; readonly curl: string }[] {
  return gatewaysOf(cluster)
    .filter(({ settings }) => gatewayAccessOf(settings) !== "nobody")
    .map(({ url, folder, settings: { tokenFile } }) => ({
      url,
      curl: curlWith(tokenFile && resolve(folder, tokenFile)),
    }));
}

/** Throws {@link UsageError} if the options ask for other gateways than an existing cluster has. */
export function checkSameGateways(
  cluster: LocalCluster,
  { origin = [], relayOnly, http }: GatewayOptions,
): void {
  const exists = `the cluster in ${cluster.directory} exists already`;
  for (const { settings } of gatewaysOf(cluster)) {
    if (!origin.every((site) => settings.origins.includes(site)))
      throw new UsageError(
        `${exists}, so --origin cannot change it: list sites as "origins" in each replica.json`,
      );
    if (relayOnly !== undefined && relayOnly !== settings.relayOnly)
      throw new UsageError(
        `${exists}, so no option changes its gateways: set "relayOnly" in each replica.json`,
      );
    if (http !== undefined && relayOnly === undefined && gatewayAccessOf(settings) === "nobody")
      throw new UsageError(
        `${exists}, and its gateways only relay: leave --http out, or replace "relayOnly" with "tokenFile" in each replica.json`,
      );
  }
}

function gatewaysOf({ genesis, machines }: LocalCluster): LocalGateway[] {
  return genesis.replicas.flatMap((replica) => {
    const folder = machines.folderOf(replica);
    if (folder === undefined || replica.http === null) return [];
    return { url: urlOf(replica.http), folder, settings: readSettings(join(folder, FILES.settings)) };
  });
}
