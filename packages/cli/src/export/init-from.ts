import { dirname, resolve } from "node:path";
import { readClusterFile } from "@destiny/client/cluster-file";
import { parametersOf } from "@destiny/node/genesis/genesis";
import { type RestoredCluster, type RestoreOptions, restoreCluster } from "@destiny/operator/export/restore";
import { restoredKeyWarnings } from "@destiny/operator/export/restored-keys";
import type { ClusterPlan, InitialCluster } from "@destiny/operator/init/init-cluster";
import { shellWord } from "../output/command-name.ts";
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
  if (made.from.genesis.replicas.some(({ signer }) => signer.external))
    note(
      "warning: the exported cluster had external signers, and the new one has none. To have them again, found it with destiny assemble --from.",
    );
  const warnings = restoredKeyWarnings(made.from, made.genesis);
  for (const warning of warnings) note(`warning: ${warning}`);
  const { from, ...initial } = made;
  const { featureLevel } = parametersOf(made.genesis);
  return {
    ...initial,
    restored: { ...factsOfExport(from), checked: origin.cluster !== undefined, featureLevel, warnings },
  };
}

/** Reads the file of `--cluster`. */
export function readExportedCluster(
  path: string | undefined,
): Pick<RestoreOptions, "cluster" | "clusterFolder"> {
  if (path === undefined) return {};
  const cluster = readClusterFile(resolve(path), "name the client.json of the cluster that was exported");
  return { cluster, clusterFolder: dirname(resolve(path)) };
}

/** Says whether the export was checked to come from the cluster that the user means. */
export function describeOrigin({ from, cluster }: FromOptions): string {
  if (cluster !== undefined) return `the cluster that ${cluster} describes`;
  const check = `destiny verify ${shellWord(from)} --connect OLD/client.json`;
  return `NOT checked: anybody can write such a file. Compare the identity above with "cluster" in the old client.json, or run ${check}`;
}

function describe({ from, genesis }: RestoredCluster, options: FromOptions): void {
  const origin = describeOrigin(options);
  const level = describeLevel(parametersOf(from.genesis).featureLevel, parametersOf(genesis).featureLevel);
  printLine(`Restored from ${options.from}:`);
  printLine(
    formatPairs([
      ...rowsOfExport({ ...from, genesis: { ...from.genesis, service: genesis.service } }),
      ["origin", origin],
      ["feature level", level],
    ]),
  );
  printLine("The new cluster has a new identity and new keys: give its client.json to all clients.");
  if (genesis.access !== undefined && options.access === undefined)
    printLine("The access rules name the same clients as before, and not the new client.key.");
}

function describeLevel(before: number, now: number): string {
  return now > before ? `raised from ${before} to ${now}` : `${now}`;
}
