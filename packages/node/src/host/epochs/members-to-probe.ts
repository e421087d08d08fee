import { isDeepStrictEqual } from "node:util";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { isClientChange } from "../../genesis/client-policy.ts";
import type { Genesis, GenesisReplica } from "../../genesis/genesis.ts";

/**
 * Those of the `others` required members that a machine must reach at their next addresses before it is
 * ready, or the reason why the machine cannot be ready yet. A change of clients must not wait for a member
 * that is down or faulty. It needs links to a quorum, and must keep every link, so the linked members are
 * probed whose addresses differ from those that the machine uses now.
 */
export function membersToProbe(
  present: Genesis,
  next: Genesis,
  others: readonly GenesisReplica[],
  isLinked: (position: ReplicaId) => boolean,
): readonly GenesisReplica[] | string {
  if (!isClientChange(present, next)) return others;
  const linked = others.filter(({ id }) => isLinked(id));
  const needed = faultsOfGenesis(next).available - 1;
  if (linked.length < needed)
    return `it reaches ${linked.length} of the other required members, and needs ${needed}`;
  return linked.filter(({ id, mesh, client }) => {
    const now = present.replicas[id];
    return !isDeepStrictEqual([mesh, client], [now?.mesh, now?.client]);
  });
}
