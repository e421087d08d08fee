import type { Genesis } from "@destiny/node/genesis/genesis";
import type { RestoredExport } from "@destiny/operator/export/restore";

/** What a restore knows of an export of `genesis`, if the `later` epochs are all that have followed. */
export function exportOf(
  genesis: Genesis,
  ...later: Genesis[]
): Pick<RestoredExport, "genesis" | "epochs" | "later"> {
  const newest = (genesis.epoch ?? 0) + later.length;
  return {
    genesis,
    epochs: [genesis],
    later: { epochs: later, knownUntil: newest, newest, absent: [], hasReplicaRecord: true },
  };
}
