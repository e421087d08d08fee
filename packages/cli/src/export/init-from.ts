import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { FILES } from "@destiny/node/configuration/replica-files";
import { describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { parametersOf } from "@destiny/node/genesis/genesis";
import { type RestoredCluster, type RestoreOptions, restoreCluster } from "@destiny/operator/export/restore";
import { restoreWarningsOf } from "@destiny/operator/export/restored-keys";
import type { ClusterPlan, InitialCluster } from "@destiny/operator/init/init-cluster";
import { UsageError } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { formatPairs, note, printLine } from "../output/print.ts";
import { factsOfExport, rowsOfExport, withProgress } from "./describe-export.ts";

/** The options of `init` for a cluster that begins with an export. */
export interface FromOptions {
  readonly from: string;
  /** The `client.json` of the exported cluster. */
  readonly cluster?: string | undefined;
  readonly access?: string | undefined;
  readonly json?: true | undefined;
}

/**
 * Makes the cluster of `init --from`, and says what it begins with. `restored` is for the output of `--json`.
 */
export async function initFrom(
  plan: ClusterPlan,
  options: FromOptions,
): Promise<InitialCluster & { readonly restored: object }> {
  const origin = readExportedCluster(options.cluster);
  const made = await withProgress("restoring", (told) =>
    restoreCluster({
      file: options.from,
      ...origin,
      plan,
      signal: interruption(),
      ...told,
    }),
  );
  if (options.json === undefined) describe(made, options);
  const warnings = restoreWarningsOf(made.from, made.genesis);
  for (const warning of warnings) note(`warning: ${warning}`);
  const { from, ...initial } = made;
  const { featureLevel } = parametersOf(made.genesis);
  return {
    ...initial,
    restored: { ...factsOfExport(from), featureLevel, warnings },
  };
}

/** Reads what `--cluster` names. A restore needs it, because anybody can write an export. */
export function readExportedCluster(
  named: string | undefined,
): Pick<RestoreOptions, "cluster" | "clusterFolder"> {
  if (named === undefined)
    throw new UsageError(
      "a restore checks that the export is of your cluster: add --cluster with that cluster's newest client.json, or with the folder of one of its replicas",
    );
  const path = resolve(named);
  if (existsSync(join(path, FILES.settings)))
    return { cluster: describeEpochs(readEpochs(path)), clusterFolder: path };
  const inFolder = join(path, CLUSTER_FILES.client);
  const file = existsSync(inFolder) ? inFolder : path;
  const cluster = readClusterFile(file, "name the client.json of the cluster that was exported");
  return { cluster, clusterFolder: dirname(file) };
}

function describe({ from, genesis }: RestoredCluster, options: FromOptions): void {
  const level = describeLevel(parametersOf(from.genesis).featureLevel, parametersOf(genesis).featureLevel);
  printLine(`Restored from ${options.from}:`);
  printLine(
    formatPairs([
      ...rowsOfExport({ ...from, genesis: { ...from.genesis, service: genesis.service } }),
      ["origin", `the cluster that ${options.cluster} describes`],
      ["feature level", level],
    ]),
  );
  printLine("The new cluster has a new identity and new keys: give its client.json to all clients.");
  if (parametersOf(genesis).featureLevel < NEWEST_FEATURE_LEVEL)
    printLine(
      "The service keeps the limits of work and the globals that its version had. destiny upgrade raises the level, and says first what that changes.",
    );
  if (genesis.access !== undefined && options.access === undefined)
    printLine("The access rules name the same clients as before, and not the new client.key.");
}

function describeLevel(before: number, now: number): string {
  return now > before ? `raised from ${before} to ${now}` : `${now}`;
}
