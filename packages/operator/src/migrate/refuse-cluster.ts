import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { versionLevelOf } from "@destiny/core/parameters";
import { hasStore, refuseOlderFolder } from "@destiny/node/configuration/older-folder";
import { parametersOf } from "@destiny/node/genesis/genesis";
import { refuseOlderData, versionIn } from "@destiny/node/genesis/older-data";
import { ClusterMachines } from "../local/cluster-machines.ts";
import { memberFolders, programOfReplicas } from "./members.ts";
import { readProgramFacts } from "./program-facts.ts";

/**
 * Throws `OlderDataError` if a cluster's folder needs the bridge, and writes nothing. A program that cannot be loaded
 * passes, so that the replicas report why.
 */
export async function refuseOlderCluster(directory: string, given: string | undefined): Promise<void> {
  const machines = new ClusterMachines(directory);
  const epoch = machines.current();
  refuseOlderData(directory, { epoch });
  const folders = memberFolders(machines);
  const program = given ?? programOfReplicas(folders);
  if (program !== undefined && versionLevelOf(parametersOf(epoch)) < NEWEST_FEATURE_LEVEL) {
    const { versions } = await readProgramFacts(program).catch(() => ({ versions: [] }));
    refuseOlderData(directory, { epoch, version: versionIn(epoch, versions) });
  }
  for (const folder of folders.filter(hasStore)) await refuseOlderFolder(folder);
}
