import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { StatusReport } from "@destiny/node/observability/status-report";

/**
 * Warns if the replicas have dropped the start of the history, and no follower has read up to the part that they keep.
 * `firstSlot` is the first slot that the cluster has recorded.
 */
export function historyWarningsOf(
  genesis: Genesis,
  firstSlot: number,
  reports: readonly Pick<StatusReport, "disk">[],
): string[] {
  const logs = reports.flatMap(({ disk }) => disk?.history ?? []);
  // A page needs f + 1 replicas, and one that does not answer may have every slot.
  const unknown = Array.from({ length: genesis.replicas.length - logs.length }, () => firstSlot);
  const starts = [...unknown, ...logs.map((log) => log.firstSlot)].sort((one, other) => one - other);
  const kept = starts[faultsOfGenesis(genesis).oneCorrect - 1] ?? firstSlot;
  if (kept <= firstSlot || logs.some(({ isFollowed }) => isFollowed)) return [];
  return [
    `The replicas have dropped the history before slot ${kept}, and no follower reads the rest. Unless a follower has saved those commands, nobody can audit them. To save the later ones, run destiny follow --from oldest.`,
  ];
}
