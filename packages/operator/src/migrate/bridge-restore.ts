// Lets the bridge restore an export with the settings that a restore of this version keeps.
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import type { Bridge } from "../bridge/bridge.ts";
import { type InheritedPlan, inheritedPlan } from "../export/inherited-plan.ts";
import { openExport, type RestoreOptions } from "../export/restore.ts";
import {
  decidedEpoch,
  describeDoubt,
  doubtAboutKeys,
  type RestoreDecisions,
} from "../export/restore-decisions.ts";

/** What the operator says about the restore of an export. */
export interface BridgeRestore extends Pick<RestoreOptions, "cluster" | "clusterFolder"> {
  readonly chosen: Pick<RestoreDecisions, "keepKeys" | "administrators">;
  /** The options of the bridge's `init` that name the old cluster and the ports. */
  readonly initOptions: readonly string[];
}

interface Restoring extends BridgeRestore, Pick<RestoreOptions, "file" | "log" | "signal"> {
  readonly program: string | undefined;
  readonly directory: string;
}

/** Makes a cluster of the export in `directory`. Throws {@link ConfigurationError}. */
export async function restoreWithBridge(bridge: Bridge, restoring: Restoring): Promise<void> {
  const { file, program, directory, chosen, initOptions, log, signal } = restoring;
  const { from } = await openExport(restoring);
  const doubt = doubtAboutKeys(from.genesis, from.later);
  // The bridge has no option that leaves out an auditor or an issuer.
  if (doubt !== undefined && !chosen.keepKeys)
    throw new ConfigurationError(`${describeDoubt(doubt)}, and remove those keys from the migrated cluster`);
  const decided = decidedEpoch(from.genesis, from.later, chosen);
  const plan = inheritedPlan(from.epochs.with(-1, decided), { ...chosen, program });
  const args = ["init", "--from", file, "--dir", directory, "--json", ...optionsFor(plan), ...initOptions];
  const { status, stderr } = await bridge.run(args, signal);
  if (status !== 0)
    throw new ConfigurationError(`the bridge cannot restore ${file}: ${stderr.replace(/^destiny: /m, "")}`);

  const made = readGenesis(join(directory, CLUSTER_FILES.genesis));
  for (const line of stderr.split("\n")) if (line.startsWith("warning")) log(`  ${line}`);
  const lost = lostParameters(from.genesis, made);
  if (lost.length > 0) log(`  the bridge has set these parameters to its defaults: ${lost.join(", ")}`);
}

function optionsFor(plan: InheritedPlan): string[] {
  const { protocol, replicas, parameters, schemes, history, administrators, program, pinProgram } = plan;
  const values = {
    protocol,
    replicas,
    slow: parameters?.slowReplicas,
    replies: parameters?.replies,
    certificates: schemes?.commits === schemes?.replies ? schemes?.commits : "bls",
    history: history?.readers,
    admins: administrators?.keys.join(),
    threshold: administrators?.threshold,
    program,
  };
  return [
    ...Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [`--${name}`, `${value}`],
    ),
    ...(pinProgram && program ? ["--pin-program"] : []),
    "--relay-only",
  ];
}

function lostParameters({ parameters: before }: Genesis, { parameters: after }: Genesis): string[] {
  const now = new Map(Object.entries(after));
  return Object.entries(before)
    .filter(
      ([name, value]) =>
        !/Level$|^treeFrom$|^retention$/.test(name) && !isDeepStrictEqual(value, now.get(name)),
    )
    .map(([name, value]) => `${name} (was ${JSON.stringify(value)})`);
}
