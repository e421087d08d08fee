import { join, resolve } from "node:path";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { removalOf } from "@destiny/node/configuration/removal";
import {
  configurationIn,
  FILES,
  loadReplicaConfiguration,
  type ReplicaConfiguration,
} from "@destiny/node/configuration/replica-configuration";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { isThere } from "@destiny/system/files/read-text";

/**
 * The replica in a replica's folder, or the newest epoch's members in a cluster's folder, by member number.
 * May be empty.
 */
export function replicasIn(folder: string): readonly ReplicaConfiguration[] {
  const directory = resolve(folder);
  if (isThere(join(directory, FILES.settings))) return [loadReplicaConfiguration(directory)];
  if (!isThere(join(directory, CLUSTER_FILES.genesis))) return [];
  const found = machineFolders(directory).flatMap((each) => formerOrPresentMember(each) ?? []);
  const [newest] = found.map(({ epochs }) => epochs).sort((one, other) => other.length - one.length);
  const isMember = ({ self }: ReplicaConfiguration): boolean =>
    newest?.at(-1)?.replicas.some(({ hostKey }) => hostKey === self.hostKey) === true;
  return found.filter(isMember).sort((one, other) => one.member - other.member);
}

function formerOrPresentMember(folder: string): ReplicaConfiguration | null {
  if (removalOf(folder) !== null) return null;
  const isNewMachine = readSettings(join(folder, FILES.settings)).id === undefined;
  return isNewMachine ? configurationIn(folder, readEpochs(folder)) : loadReplicaConfiguration(folder);
}
